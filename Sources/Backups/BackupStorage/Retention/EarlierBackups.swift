import EtcdSnapshot
import PlaybookRecord

/// The files of a series, and whose backups they are. Each file can cost a request, so only the newest ones are read
/// until a decision needs the others.
package struct EarlierBackups: Sendable {
    let series: BackupSeries
    /// What the new backup says about itself.
    let cluster: BackupNotes
    let stores: BackupStores
    /// The files whose names are before that of the new backup, the oldest first.
    let files: [StoredFile]
    /// The other files, of a run that has overtaken this one, or of a wrong clock.
    let laterFiles: [StoredFile]
    /// If the series has no file yet, the newest one of an earlier run whose name has the added ending `.age`.
    /// `snapshot save` adds that ending itself, so a forgotten `encrypt-for` begins a new series.
    private let encryptedVariant: StoredFile?
    /// What the last of `files` are, in the same order.
    private(set) var found: [NotedBackup] = []

    /// So many backups without a number of keys are passed over to find a backup that has one.
    private static let mostUncounted = 8

    /// Lists the series, and reads back to the backup with which the cluster is compared. Changes nothing.
    package init(_ series: BackupSeries, of cluster: BackupNotes, _ stores: BackupStores) async throws(BackupProblem) {
        self.series = series
        self.cluster = cluster
        self.stores = stores
        let listed = try await series.files(startingWith: series.prefix, stores)
        let all = listed.filter { series.time(in: $0.name) != nil }
        encryptedVariant = all.isEmpty ? series.earlierEncryptedVariant(among: listed) : nil
        files = all.filter { series.address(of: $0.name).name < series.new.name }
        laterFiles = Array(all.dropFirst(files.count))
        while !isComplete, case let own = own(among: found), own.count <= Self.mostUncounted,
            own.allSatisfy({ $0.permanentKeys == nil })
        {
            try await read(more: max(8 * found.count, 1))
        }
    }

    /// Whether all earlier files were read.
    var isComplete: Bool { found.count == files.count }

    /// Reads the remaining files.
    package mutating func readAll() async throws(BackupProblem) { try await read(more: files.count) }

    /// Whether the names leave it open that the rules delete a file, after the new backup or for room.
    package func mayShrink(under retention: Retention) -> Bool {
        let times = files.reversed().compactMap { series.time(in: $0.name) }
        let all = [series.time(of: series.new)] + times
        return retention.kept(all).count < all.count || retention.fewest(of: times) < times.count
    }

    /// The newest backup of this cluster, if it is known to be encrypted.
    package func newestIfEncrypted() async -> BackupAddress? {
        let all = found + ((try? await identify(laterFiles + [encryptedVariant].compactMap(\.self))) ?? [])
        let newest = own(among: all).last.map(\.path)
        // A copy of an object loses its metadata, but the header of an encrypted file names the cluster too.
        if let copy = all.last(where: { $0.identity.members.isEmpty || $0.identity.path == newest }),
            copy.identity.members.isEmpty, case let address = BackupAddress(copy.identity.path),
            let notes = await stores.notesInHeader(of: address), !notes.members.isDisjoint(with: cluster.members)
        {
            return address
        }
        guard let address = (newest ?? predecessor(among: all)).map({ BackupAddress($0) }),
            let start = try? await stores.of(address).start(of: address.name, count: 1024)
        else { return nil }
        return AgeDecryption.recognizes(start) ? address : nil
    }

    /// The newest backup of members with the same marks as this cluster's, which a restore has given new IDs.
    private func predecessor(among backups: [NotedBackup]) -> String? {
        backups.map(\.identity).filter { !$0.marks.isDisjoint(with: cluster.marks) }.map(\.path).max()
    }

    /// The backups of this cluster, the oldest first.
    func own(among backups: [NotedBackup]) -> [BackupIdentity] {
        let fitting = backups.map(\.identity).filter {
            $0.marks.isEmpty || cluster.marks.isEmpty || !$0.marks.isDisjoint(with: cluster.marks)
                || $0.members.count > 1
        }
        let own = BackupIdentity.series(fitting).first { $0.contains { !$0.members.isDisjoint(with: cluster.members) } }
        return BackupIdentity.untanglingOverlaps((own ?? []).sorted { $0.path > $1.path }).reversed()
    }

    private mutating func read(more count: Int) async throws(BackupProblem) {
        found = try await identify(Array(files.dropLast(found.count).suffix(count))) + found
    }

    private func identify(_ files: [StoredFile]) async throws(BackupProblem) -> [NotedBackup] {
        try await stores.notedBackups(files, in: series.address(of: ""))
    }
}
