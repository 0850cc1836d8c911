import EtcdSnapshot
package import PlaybookRecord

/// The histories of one life of a cluster, from its start to its restore or its loss. In them, a revision means one state.
package struct Lineage: Sendable {
    /// In the order in which they began.
    package var histories: [History]
    /// The id of the cluster; nil if no file that has it can be read.
    package var cluster: UInt64?
    /// The names of the histories whose own files show that ID.
    var identified: Set<String> = []
    /// How many keys etcd last counted; nil if that is not stored.
    var keys: Int64?

    package var began: Timestamp { histories[0].began }
    package var ended: Timestamp { histories.map(\.ended).max() ?? began }
    package var lastRevision: Int64 { histories.map(\.lastRevision).max() ?? 0 }

    /// The newest moment that can be restored; nil without a snapshot.
    package var newest: (history: History, span: History.Span)? {
        histories.compactMap { history in history.spans.last.map { (history, $0) } }
            .max {
                ($0.1.revisions.upperBound, $0.1.times.upperBound) < ($1.1.revisions.upperBound, $1.1.times.upperBound)
            }
    }

    /// Whether both were followed at the same time.
    package func overlaps(_ other: Lineage) -> Bool {
        began <= other.began ? other.began.adding(Self.handover) < ended : other.overlaps(self)
    }

    /// Whether a history that began later is of the same life. A restored cluster can have the id that it had.
    fileprivate func continues(in later: Lineage) -> Bool {
        if let cluster, let other = later.cluster, cluster != other { return false }
        if later.histories[0].firstRevision >= lastRevision { return true }
        if histories.contains(where: { $0.wasBeyond(later.histories[0].firstRevision, before: later.began) }) {
            return false
        }
        // A second `follow` process. If it lasts longer, it has no fewer revisions.
        return overlaps(later) && (later.lastRevision >= lastRevision || later.ended <= ended.adding(.seconds(60)))
    }

    /// Names have whole seconds, and a `follow` process begins its next history at once.
    private static let handover = Duration.seconds(1)
}

extension ContinuousBackupStore {
    /// The lives of clusters in this store, in the order in which they began. It reads the last file of each history.
    package func lineages(_ reader: BackupReader) async throws(BackupProblem) -> [Lineage] {
        var found: [Lineage] = []
        for history in histories.flatMap({ $0.lives(beside: histories) }).sorted(by: {
            ($0.began, $0.name) < ($1.began, $1.name)
        }) {
            var next = Lineage(histories: [history])
            for segment in history.segments.suffix(3).reversed() where next.cluster == nil {
                guard let content = try await reader.readIfWhole(segment) else { continue }
                next.cluster = content.cluster
                next.identified = [history.name]
                next.keys = content.counts.last?.keys
            }
            guard let index = found.lastIndex(where: { $0.continues(in: next) }) else {
                found.append(next)
                continue
            }
            if next.lastRevision >= found[index].lastRevision { found[index].keys = next.keys ?? found[index].keys }
            found[index].cluster = found[index].cluster ?? next.cluster
            found[index].identified.formUnion(next.identified)
            found[index].histories.append(history)
        }
        return found
    }
}

extension BackupReader {
    /// Reads a file that is only asked for advice; nil if something is wrong with this one file.
    func readIfWhole(_ segment: ContinuousBackupStore.Segment) async throws(BackupProblem) -> ChangeSegment? {
        do throws(BackupProblem) { return try await read(segment) } catch {
            guard error.isOfOneFile else { throw error }
            return nil
        }
    }
}
