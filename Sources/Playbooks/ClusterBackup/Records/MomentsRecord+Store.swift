package import BackupStorage
import EtcdSnapshot
package import PlaybookRecord

extension MomentsRecord {
    /// Lists the backups at an address.
    package init(_ source: BackupSource) async throws(BackupProblem) {
        let folder = try await source.folder()
        let stores = source.reader.stores
        if let note = folder?.noteOnAside { stores.warn(note) }
        var identities: [BackupIdentity] = []
        var numbers: [String: Int] = [:]
        var records: [StoredCluster]?
        if let folder {
            let found = try await FolderClusters(folder, at: source.address, source.reader)
            identities = found.backups.filter { !$0.isHistory }.map(\.identity) + found.furtherDown
            for (number, cluster) in found.clusters.enumerated() {
                for backup in cluster.backups { numbers[backup.identity.path] = number }
            }
            // Counting the keys of a backup without notes means reading it, which only a choice is worth.
            var counts = KeyCounts(stores, reading: found.isMixed ? 4 << 30 : 0)
            records = []
            for cluster in found.clusters { records?.append(await cluster.record(&counts)) }
        } else {
            identities = [try await stores.identity(of: source.address.withoutSlash)]
        }
        var backups: [Snapshot] = []
        for identity in identities {
            guard var backup = try await Snapshot(identity, stores) else {
                if folder != nil { continue }
                throw BackupProblem(
                    .missing, "\(source.name) does not exist",
                    advice: "specify the directory or the bucket with the backups")
            }
            backup.cluster = numbers[identity.path]
            backups.append(backup)
        }
        self.init(
            place: "\(source.address)",
            histories: folder?.followed?.histories.map { History($0, cluster: numbers["\($0.address)"]) } ?? [],
            backups: backups.sorted { ($0.taken, $0.revision) < ($1.taken, $1.revision) })
        clusters = records
    }
}

extension MomentsRecord.Snapshot {
    /// Nil if the file does not exist.
    fileprivate init?(_ identity: BackupIdentity, _ stores: BackupStores) async throws(BackupProblem) {
        let file = BackupAddress(identity.path)
        var facts = try await stores.of(file).size(of: file.name)
        if facts == nil, stores.path(of: file) != nil {
            facts = try await stores.facts(of: file.appending("member/snap/db"))
        }
        guard facts != nil || identity.owner.isKnown else { return nil }
        self.init(
            path: identity.path, taken: Timestamp(milliseconds: identity.taken), revision: identity.revision,
            bytes: facts?.bytes ?? 0)
    }
}

extension MomentsRecord.History {
    fileprivate init(_ history: History, cluster: Int?) {
        self.init(
            name: history.name,
            spans: history.spans.map { span in
                .init(
                    from: span.times.lowerBound, to: span.times.upperBound, firstRevision: span.revisions.lowerBound,
                    lastRevision: span.revisions.upperBound)
            },
            snapshots: history.snapshots.map {
                .init(path: "\($0.address)", taken: $0.time, revision: $0.revision, bytes: $0.bytes)
            },
            segments: history.segments.count, bytes: history.segments.reduce(0) { $0 + $1.bytes })
        gaps = history.gaps.map(MomentsRecord.Gap.init)
        self.cluster = cluster
    }
}
