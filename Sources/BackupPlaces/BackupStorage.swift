package import EtcdSnapshot
import Glibc
package import ObjectStorage
import SystemTools

/// How to reach stores, and which keys encrypt and decrypt backups.
package struct BackupStorage: Sendable {
    /// What a user or a playbook sets; nil for what the AWS tools would use.
    package struct Choices: Sendable, Equatable {
        package var endpoint: String?
        package var region: String?
        package var profile: String?
        package var authorities: String?
        package var keys: AccessKeys?
        /// Whether the role of this machine signs requests.
        package var usesInstanceRole = false

        package init() {}
    }

    package var choices = Choices()
    /// Those who can read new backups; if there are none, new backups are not encrypted.
    package var recipients: [AgeRecipient] = []
    /// The keys that can read encrypted backups.
    package var identities: [AgeIdentity] = []
    /// Whether new backups are compressed.
    package var compresses = false
    /// Which moment of a followed cluster is read; nil for the newest one.
    package var moment: Moment?
    /// The variables that the AWS tools read.
    package var environment: [String: String]

    package init(environment: [String: String]) { self.environment = environment }

    /// The bucket of this name.
    func bucket(_ name: String) async throws(BackupProblem) -> Bucket {
        do throws(StoreError) {
            let found = try AWSSettings(profile: choices.profile, environment: environment) { path in
                readFile(path, limit: 1 << 20)
            }
            var keys = choices.keys
            if choices.usesInstanceRole, keys == nil {
                keys = try await InstanceRole.keys(endpoint: environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"])
            }
            let endpoint = choices.endpoint ?? found.endpoint
            guard let keys = keys ?? found.keys else {
                throw StoreError(
                    .configuration, "there are no keys for the bucket \(name)",
                    advice: "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE")
            }
            guard let region = choices.region ?? found.region ?? (endpoint == nil ? nil : "us-east-1") else {
                throw StoreError(
                    .configuration, "the region of the bucket \(name) is not known", advice: "set AWS_REGION")
            }
            let settings = try BucketSettings(
                name: name, endpoint: endpoint, region: region, keys: keys,
                authorities: choices.authorities ?? found.authorities)
            return Bucket(settings)
        } catch { throw BackupProblem(error) }
    }

    /// The objects whose names begin with `prefix`.
    func objects(_ bucket: String, _ prefix: String) async throws(BackupProblem) -> [Bucket.Entry] {
        let bucket = try await self.bucket(bucket)
        do throws(StoreError) { return try await bucket.list(prefix) } catch { throw BackupProblem(error) }
    }

    /// The backups in a folder, or whose names in a bucket begin like this, in the order of their names. Files that are
    /// neither snapshots nor end in `.db` are left out, and so are exported keys and unfinished files.
    package func backups(in place: BackupAddress) async throws(BackupProblem) -> [BackupAddress] {
        switch place {
        case .file(let folder):
            do throws(FileProblem) {
                let names = try await FolderListing.files(in: folder, prefix: "", suffix: "").map(\.name)
                let start = folder.hasSuffix("/") ? folder : folder + "/"
                return await FileThread.shared.run {
                    // Hidden files are still being written.
                    names.filter { name in
                        !name.hasPrefix(".") && !Self.isUnfinished(name)
                            && (name.hasSuffix(".db") || EtcdDatabase.isSnapshot(start + name)
                                || LocalBackup.header(of: start + name) != nil)
                    }.sorted().map { .file(start + $0) }
                }
            } catch { throw BackupProblem(error) }
        case .object(let bucket, let prefix):
            // The rest can be snapshots of other tools, whose names end in anything.
            return try await objects(bucket, prefix).filter { !$0.name.contains(/\.(json|ya?ml)(\.|$)/) }
                .filter { !Self.isUnfinished($0.name) }.map { .object(bucket: bucket, name: $0.name) }
        }
    }

    /// Whether this is a name under which etcdctl, rclone or a script writes a file until it is complete.
    private static func isUnfinished(_ name: String) -> Bool {
        [".part", ".partial", ".tmp"].contains(where: name.hasSuffix)
    }

    /// The moment to read, if this is the place of a follower; nil if it is a snapshot or another file.
    package func moment(
        in address: BackupAddress
    ) async throws(BackupProblem) -> (place: FollowedPlace, moment: Moment)? {
        let mayBePlace =
            switch address {
            case .file(let path): isFolder(path) && !EtcdDatabase.isDataFolder(path)
            // An address of an object is also that of the objects below it.
            case .object(_, let name): moment != nil || name.isEmpty || name.hasSuffix("/")
            }
        if mayBePlace, let place = try await FollowedPlace(address, self) { return (place, moment ?? .newest) }
        guard moment != nil else { return nil }
        throw BackupProblem(
            .configuration, "\(address) is not the place of a followed cluster, so it has only one moment",
            advice: "name the place that etcd-playbook follow writes to, or omit the time and the revision")
    }

    /// What these backups are; their paths are their addresses. A file that cannot be read, and an object that this tool did
    /// not write, has no members, and is as old as its name or date says.
    package func identities(of backups: [BackupAddress]) async throws(BackupProblem) -> [BackupIdentity] {
        var found: [BackupIdentity] = []
        // Some at a time: each object needs a request of its own.
        for start in stride(from: 0, to: backups.count, by: 8) {
            let some = backups[start..<min(start + 8, backups.count)]
            do {
                found += try await withThrowingTaskGroup(of: BackupIdentity.self) { group in
                    for backup in some { group.addTask { try await identity(of: backup) } }
                    return try await group.reduce(into: []) { $0.append($1) }
                }
            } catch let error as BackupProblem { throw error } catch {
                throw BackupProblem(.cancelled, "reading the backups was cancelled")
            }
        }
        return found
    }

    /// What one backup is.
    package func identity(of backup: BackupAddress) async throws(BackupProblem) -> BackupIdentity {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        let now = Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
        let (notes, modified): (BackupNotes?, Int64?)
        switch backup {
        case .file(let path):
            if let plain = await FileThread.shared.run({ try? BackupIdentity(path: path) }) { return plain }
            notes = await FileThread.shared.run {
                LocalBackup.header(of: path).flatMap { BackupNotes(words: $0.notes) }
            }
            var facts = stat()
            modified = stat(path, &facts) == 0 ? Int64(facts.st_mtim.tv_sec) * 1000 : nil
        case .object(let name, let object):
            let bucket = try await bucket(name)
            do throws(StoreError) {
                let facts = try await bucket.facts(of: object)
                (notes, modified) = (BackupNotes(facts.metadata), facts.modified.map { Int64($0) * 1000 })
            } catch { throw BackupProblem(error) }
        }
        let name = "\(backup)".split(separator: "/").last.map(String.init) ?? ""
        return BackupIdentity(
            path: "\(backup)", members: notes?.members ?? [], revision: notes?.revision ?? 0, name: name,
            modified: modified ?? now, now: now)
    }

    /// Throws if a backup cannot be written there. Changes nothing.
    package func check(_ address: BackupAddress, replacing: Bool) async throws(BackupProblem) {
        switch address {
        case .file(let path):
            do throws(FileProblem) { try AtomicFile.checkCreatingFolder(path, replacing: replacing) } catch {
                throw BackupProblem(error)
            }
        case .object(let name, _):
            let bucket = try await bucket(name)
            do throws(StoreError) { try await bucket.check() } catch { throw BackupProblem(error) }
            guard !replacing, try await size(of: address) != nil else { return }
            throw BackupProblem(.place, "\(address) already exists and is not overwritten")
        }
    }

    /// The free space in bytes; nil if unknown.
    package func room(for address: BackupAddress) async -> Int64? {
        guard case .file(let path) = address else { return nil }
        return await FileThread.shared.run { AtomicFile.room(for: path) }
    }

    /// The size of a file or object; nil if it does not exist.
    package func size(of address: BackupAddress) async throws(BackupProblem) -> Int64? {
        switch address {
        case .file(let path):
            return await FileThread.shared.run {
                var facts = stat()
                return lstat(path, &facts) == 0 && facts.st_mode & S_IFMT == S_IFREG ? Int64(facts.st_size) : nil
            }
        case .object(let name, let object):
            let bucket = try await bucket(name)
            do throws(StoreError) { return try await bucket.facts(of: object).bytes } catch {
                guard error.kind == .missing else { throw BackupProblem(error) }
                return nil
            }
        }
    }

    /// Whether the store does not let an object be deleted yet.
    package func isLocked(_ address: BackupAddress) async throws(BackupProblem) -> Bool {
        guard case .object(let name, let object) = address else { return false }
        let bucket = try await bucket(name)
        do throws(StoreError) { return try await bucket.facts(of: object).isLocked } catch {
            throw BackupProblem(error)
        }
    }

    /// Deletes a backup; one that does not exist is no error.
    package func delete(_ address: BackupAddress) async throws(BackupProblem) {
        switch address {
        case .file(let path):
            do throws(FileProblem) { try await FolderListing.remove(path) } catch { throw BackupProblem(error) }
        case .object(let name, let object):
            let bucket = try await bucket(name)
            do throws(StoreError) { try await bucket.delete(object) } catch { throw BackupProblem(error) }
        }
    }
}
