import PlaybookRecord
import SystemTools

/// The names of the backups that differ from a new one only in the run's time stamp.
package struct BackupSeries: Sendable {
    let new: BackupAddress
    /// What all their names begin with, behind the folder.
    let prefix: String
    /// A folder, or the beginning of the names in a bucket, with its last slash.
    private let folder: String
    private let suffix: String

    /// Nil if the name has no time stamp such as `20261121T030405Z`.
    package init?(_ address: BackupAddress) {
        let parts = RcloneStore.parts(address.name)
        let name = String(parts.name)
        guard let stamp = Timestamp.stamp(in: name)?.range else { return nil }
        new = address
        folder = parts.folder
        prefix = String(name[..<stamp.lowerBound])
        suffix = String(name[stamp.upperBound...])
    }

    /// The bytes that ``sweep(_:)`` would free.
    package func sweepable(_ stores: BackupStores) async -> Int64 {
        guard let path = stores.path(of: new) else { return 0 }
        return await FileThread.shared.run { StaleTemporaryFile.space(in: parentFolder(of: path), where: isOne) }
    }

    /// Deletes the temporary files of such backups that dead processes have left.
    package func sweep(_ stores: BackupStores) async {
        guard let path = stores.path(of: new) else { return }
        await FileThread.shared.run { StaleTemporaryFile.sweep(parentFolder(of: path), where: isOne) }
    }

    /// The time in a name; nil if the name is not of this series.
    func time(in name: some StringProtocol) -> Timestamp? {
        guard name.hasPrefix(prefix), name.hasSuffix(suffix) else { return nil }
        return Timestamp(stamp: String(name).dropFirst(prefix.count).dropLast(suffix.count))
    }

    /// The newest file whose name differs from those of this series only in the endings that encryption and compression
    /// add; nil if there is none, or if it has the stamp of the new backup.
    func earlierEncryptedVariant(among files: [StoredFile]) -> StoredFile? {
        func stamp(of file: StoredFile) -> Timestamp? {
            [".age", ".zst.age"].filter(file.name.hasSuffix).compactMap { time(in: file.name.dropLast($0.count)) }.first
        }
        return files.last { stamp(of: $0) != nil }.flatMap { stamp(of: $0) == time(of: new) ? nil : $0 }
    }

    /// The time in the name of one of its backups.
    func time(of backup: BackupAddress) -> Timestamp {
        time(in: RcloneStore.parts(backup.name).name) ?? Timestamp(milliseconds: 0)
    }

    /// Whether a file is in the same folder, and has such a name.
    package func contains(_ file: BackupAddress) -> Bool {
        let name = String(RcloneStore.parts(file.name).name)
        return isOne(name) && address(of: name) == file
    }

    private func isOne(_ name: String) -> Bool { time(in: name) != nil }

    func address(of name: String) -> BackupAddress { new.naming(folder + name) }

    /// The files of the folder whose names begin like this, in the order of their names.
    func files(startingWith start: String, _ stores: BackupStores) async throws(BackupProblem) -> [StoredFile] {
        try await stores.of(new).list(folder + start) { _ in false }.files
            .map { StoredFile(name: String($0.name.dropFirst(folder.count)), bytes: $0.bytes) }
            .sorted { $0.name < $1.name }
    }
}
