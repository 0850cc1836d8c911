package import EtcdSnapshot

extension FollowedPlace.History {
    /// What is left of a file with changes.
    package enum Content: Sendable {
        case changes(ChangeSegment)
        /// The file is damaged, and moments can be restored again from the snapshot with this revision.
        case damaged(warning: String, nextSnapshot: Int64)
    }

    /// Reads a file for a search through the changes.
    ///
    /// - Throws: if it cannot be read, or if it is damaged and the newest moment needs it.
    package func read(_ segment: FollowedPlace.Segment, _ storage: BackupStorage) async throws(BackupProblem) -> Content
    {
        do throws(BackupProblem) { return .changes(try await storage.read(segment)) } catch {
            guard error.kind == .damaged, let next = snapshots.first(where: { $0.revision >= segment.last }) else {
                throw error
            }
            return .damaged(warning: "\(error.message); its changes are left out", nextSnapshot: next.revision)
        }
    }
}
