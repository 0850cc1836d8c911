package import BackupStorage
import EtcdSnapshot
package import PlaybookRecord

extension UsageRecord {
    /// Finds out which keys fill a database.
    ///
    /// - Parameter largest: how many of the largest keys to name.
    package init(_ backup: OpenedBackup, of selection: KeySelection, largest: Int) async throws(BackupProblem) {
        let usage = try await backup.read(damage: .refuseDigest) {
            [isWanted = selection.filter] database throws(SnapshotError) in
            try database.usage(largest: largest, where: isWanted)
        }
        self.init(usage, source: backup.name)
    }

    private init(_ usage: DatabaseUsage, source: String) {
        self.init(
            source: source, size: usage.size, sizeAfterDefragmentation: usage.sizeAfterDefragmentation,
            sizeAfterCompaction: usage.sizeAfterCompaction, total: Share(usage.total),
            prefixes: usage.shares.map(Share.init),
            largest: usage.largest.map { LargeKey(key: KeyText($0.key), size: $0.size, version: $0.version) })
        guard let objects = usage.objects else { return }
        namespaces = objects.namespaces.prefix(Self.mostGroups).map(Group.init)
        kinds = objects.kinds.prefix(Self.mostGroups).map(Group.init)
        busiest = usage.busiest.map { BusyKey(key: KeyText($0.key), version: $0.version, writers: $0.writers) }
    }

    private static let mostGroups = 20
}

extension UsageRecord.Group {
    fileprivate init(_ share: DatabaseUsage.Share) {
        self.init(
            name: String(decoding: share.prefix, as: UTF8.self), keys: share.keys, revisions: share.revisions,
            live: share.live, history: share.history)
    }
}

extension UsageRecord.Share {
    fileprivate init(_ share: DatabaseUsage.Share) {
        self.init(
            prefix: KeyText(share.prefix), isRest: share.isRest, keys: share.keys, revisions: share.revisions,
            live: share.live, history: share.history)
    }
}
