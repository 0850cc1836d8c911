package import EtcdSnapshot
import PlaybookRecord
import SystemTools

/// What is in a folder, or below a name in a bucket.
package struct BackupFolder: Sendable {
    /// The snapshots that no follower has written, in the order of their names.
    package var backups: [BackupAddress]
    /// Nil if no follower has written there.
    package var followed: FollowedPlace?
}

extension Places {
    /// Says what an address is, for every command and action. A slash at its end makes no difference.
    ///
    /// - Returns: nil if it is one file or the data folder of a member, or if nothing is there.
    package func folder(at address: BackupAddress) async throws(BackupProblem) -> BackupFolder? {
        if let path = path(of: address) {
            return isFolder(path) && !EtcdDatabase.isDataFolder(path) ? try await content(of: address) : nil
        }
        // An object can have the name of a folder, too. Then the slash decides.
        let single = address.withoutSlash
        guard single == address, !address.name.isEmpty else {
            let folder = try await content(of: address)
            guard folder.isEmpty, !address.name.isEmpty else { return folder }
            return (try? await facts(of: single)) == nil ? folder : nil
        }
        do throws(BackupProblem) { if try await facts(of: single) != nil { return nil } } catch {
            // A policy can deny this name, and allow those below it.
            guard error.kind == .denied else { throw error }
        }
        do throws(BackupProblem) {
            let folder = try await content(of: address)
            return folder.isEmpty ? nil : folder
        } catch {
            guard error.kind == .denied else { throw error }
            return nil
        }
    }

    private func content(of address: BackupAddress) async throws(BackupProblem) -> BackupFolder {
        let files = try await FollowedPlace.files(in: address, self)
        let followed = FollowedPlace(address, files)
        let start = address.appending("").name.count
        let others = files.map { address.naming($0.name) }.filter { file in
            let name = file.name.dropFirst(start)
            // In a folder of this host, only followers have folders of their own.
            let isBelow = path(of: file) != nil && name.contains("/")
            return !isBelow && followed?.contains(file) != true && Self.mayBeBackup(name)
        }.sorted { $0.name < $1.name }
        let found = try await each(others) { file async throws(BackupProblem) in await self.isBackup(file) }
        return BackupFolder(backups: zip(others, found).filter(\.1).map(\.0), followed: followed)
    }

    /// Leaves out hidden files, exported keys, followed places further down, and what etcdctl, rclone or a script is still writing.
    private static func mayBeBackup(_ name: Substring) -> Bool {
        !name.hasPrefix(".") && !name.contains("/.") && ![".part", ".partial", ".tmp"].contains(where: name.hasSuffix)
            && !name.contains(/\/(log|snapshots)\/[0-9]{19}-[^\/]*$/)
            && !name.contains(/\.(json|ya?ml)(\.(zst|age))*$/)
    }

    /// A snapshot can have any name. A file with the name of one counts even if it is damaged.
    private func isBackup(_ file: BackupAddress) async -> Bool {
        if file.name.contains(/\.db(\.(zst|gz|zip|age))*$/) { return true }
        // A compressed one shows its first page only after a whole block.
        guard let start = try? await of(file).start(of: file.name, count: 256 << 10) else {
            return path(of: file) == nil
        }
        if AgeDecryption.recognizes(start) { return true }
        guard let copy = try? UnnamedFile(), (try? await copy.write(start)) != nil else { return true }
        return await FileThread.shared.run { withExtendedLifetime(copy) { EtcdDatabase.isSnapshot(copy.path) } }
    }

    /// What these backups are; their paths are their addresses. A file that cannot be read, and an object that this tool did
    /// not write, has no members, and is as old as its name or date says.
    package func identities(of backups: [BackupAddress]) async throws(BackupProblem) -> [BackupIdentity] {
        try await each(backups) { backup async throws(BackupProblem) in try await self.identity(of: backup) }
    }

    /// What one backup is.
    package func identity(of backup: BackupAddress) async throws(BackupProblem) -> BackupIdentity {
        let path = path(of: backup)
        if let path, let plain = await FileThread.shared.run({ try? BackupIdentity(path: path) }) { return plain }
        let facts = try await facts(of: backup)
        let header = path == nil ? nil : await ageHeader(of: backup)
        let notes = BackupNotes(facts?.metadata ?? [:]) ?? header.flatMap { BackupNotes(words: $0.notes) }
        let now = Timestamp.now()
        var identity = BackupIdentity(
            path: "\(backup)", members: notes?.members ?? [], revision: notes?.revision ?? 0,
            name: String(backup.name.split(separator: "/").last ?? ""), modified: (facts?.modified ?? now).milliseconds,
            now: now.milliseconds)
        identity.marks = notes?.marks ?? []
        return identity
    }

    /// The header of an encrypted file; nil for every other file.
    func ageHeader(of file: BackupAddress) async -> AgeHeader? {
        guard let start = try? await of(file).start(of: file.name, count: 64 << 10) else { return nil }
        return AgeHeader(ofFile: start)
    }

    /// Looks at some files at a time: each object needs a request of its own.
    private func each<Value: Sendable>(
        _ files: [BackupAddress], _ look: @escaping @Sendable (BackupAddress) async throws(BackupProblem) -> Value
    ) async throws(BackupProblem) -> [Value] {
        var found: [Value] = []
        for start in stride(from: 0, to: files.count, by: 8) {
            do {
                found += try await withThrowingTaskGroup(of: (Int, Value).self) { group in
                    for index in start..<min(start + 8, files.count) {
                        group.addTask { (index, try await look(files[index])) }
                    }
                    return try await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
                }
            } catch { throw error as? BackupProblem ?? BackupProblem(.cancelled, "reading the backups was cancelled") }
        }
        return found
    }
}

extension BackupFolder {
    /// Whether it has no backup of any kind.
    package var isEmpty: Bool { backups.isEmpty && followed == nil }
}
