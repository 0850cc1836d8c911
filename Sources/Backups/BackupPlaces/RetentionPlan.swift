package import PlaybookRecord
import SystemTools

/// What retention does with the earlier backups of a series when a new backup is taken.
package struct RetentionPlan: Sendable {
    /// An earlier backup that may be deleted before the new one exists, if there is no room for it otherwise.
    package struct Reserve: Sendable {
        package enum Reason: Sendable {
            /// Retention would not keep it even without the new backup.
            case surplus
            /// It is kept only because of a loss.
            case loss
            /// It is the oldest ordinary backup, and the backup from before the newest loss has taken its room.
            case displaced
            /// The same with `keep: 1`, where the oldest ordinary backup is also the newest.
            case displacedNewest
        }

        package var address: BackupAddress
        package var bytes: Int64
        package var reason: Reason
    }

    /// The backups that are deleted once the new one exists, the oldest first.
    package var files: [BackupSeries.Surplus] = []
    /// The backups that give way if room is short, in the order in which they do.
    package var reserves: [Reserve] = []
    /// The paths of the backups that only a loss keeps, the oldest first.
    package var keptForLosses: [String] = []
    /// The size of the last backup; nil if it was not looked at.
    package var lastBytes: Int64?
    /// Why files remain, apart from losses.
    package var remarks: [String]

    /// The path of the new backup.
    var new = ""
    /// The losses that a report names.
    var reported: [BackupLoss] = []
    /// The losses that have no marker yet.
    var unmarked: [(loss: BackupLoss, marker: BackupAddress)] = []
    /// The markers whose backups have gone, or are deleted now because their rule is off, and an earlier test upload.
    var leftovers: [BackupAddress] = []

    /// A plan that deletes nothing.
    package init(remarks: [String] = []) { self.remarks = remarks }

    /// What remains although retention does not ask for it, and why.
    package var notes: [StepNote] { notes(without: []) }

    /// The same if these backups give way.
    package func notes(without deleted: [Reserve]) -> [StepNote] {
        let gone = Set(deleted.map { "\($0.address)" })
        let losses = reported.filter { !gone.contains($0.before) }.map { loss in
            var loss = loss
            if let after = loss.after, gone.contains(after.path) { loss.after = nil }
            return loss
        }
        return remarks.asNotes + losses.map { $0.note(beside: new) }
    }

    /// The first reserves that together free so many bytes; nil if all of them are not enough.
    package func reserves(freeing bytes: Int64, _ places: Places) async -> [Reserve]? {
        var chosen: [Reserve] = []
        var missing = bytes
        for reserve in reserves where missing > 0 {
            let gain = await Self.gain(from: reserve, places)
            guard gain > 0 else { continue }
            chosen.append(reserve)
            missing -= gain
        }
        return missing > 0 ? nil : chosen
    }

    /// The bytes that deleting a file frees.
    private static func gain(from reserve: Reserve, _ places: Places) async -> Int64 {
        if let path = places.path(of: reserve.address) {
            return await FileThread.shared.run { FileFacts(path)?.ownSpace ?? 0 }
        }
        guard let facts = try? await places.facts(of: reserve.address) else { return 0 }
        return facts.isLocked || facts.isVersioned ? 0 : reserve.bytes
    }

    /// Writes the missing markers of losses, and deletes the hidden files that are no longer needed.
    ///
    /// - Returns: why a marker could not be written, by the path of the file that is now the only sign of its loss.
    package func markLosses(_ places: Places) async -> [String: BackupProblem] {
        // The next backup tries again.
        for file in leftovers { try? await places.delete(file) }
        var problems: [String: BackupProblem] = [:]
        for (loss, marker) in unmarked {
            do throws(BackupProblem) { try await places.write([], to: marker) } catch {
                problems[loss.after?.path ?? loss.before] = error
            }
        }
        return problems
    }
}
