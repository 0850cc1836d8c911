import Synchronization
import SystemTools

/// The places of one command or step. Each is opened once, and only this type decides which one an address means.
package final class Places: Sendable {
    private let open: @Sendable (_ bucket: String) -> any Place
    private let environment: [String: String]
    private let buckets = Mutex<[String: any Place]>([:])

    /// - Parameter environment: the variables that the AWS tools and rclone read.
    package convenience init(_ choices: StoreChoices = StoreChoices(), environment: [String: String]) {
        self.init(environment: environment) { BucketPlace($0, choices, environment: environment) }
    }

    /// - Parameter open: gives the place for the name of a bucket.
    package init(environment: [String: String] = [:], open: @escaping @Sendable (_ bucket: String) -> any Place) {
        (self.environment, self.open) = (environment, open)
    }

    /// The place that has the file `address.name`.
    package func of(_ address: BackupAddress) -> any Place {
        if case .remote(let remote, _) = address { return RclonePlace(remote, environment: environment) }
        guard case .object(let bucket, _) = address else { return FolderPlace() }
        return buckets.withLock { buckets in
            let place = buckets[bucket] ?? open(bucket)
            buckets[bucket] = place
            return place
        }
    }

    /// The path with which this host opens a file; nil if it must be fetched.
    package func path(of address: BackupAddress) -> String? { of(address).path(of: address.name) }

    /// Nil if there is no such file.
    package func facts(of address: BackupAddress) async throws(BackupProblem) -> StoredFacts? {
        try await of(address).facts(of: address.name)
    }

    /// Throws if a file cannot be written there. Changes nothing.
    package func check(_ address: BackupAddress, replacing: Bool) async throws(BackupProblem) {
        try await of(address).check(address.name, replacing: replacing)
    }

    /// Deletes a file; one that does not exist is no error.
    package func delete(_ address: BackupAddress) async throws(BackupProblem) {
        try await of(address).delete(address.name)
    }

    /// All bytes of a small file, as they are stored.
    package func bytes(of address: BackupAddress) async throws(BackupProblem) -> [UInt8] {
        var bytes: [UInt8] = []
        try await of(address).read(address.name) { piece, _ in bytes += piece }
        return bytes
    }

    /// The free space in bytes; nil if unknown.
    package func room(for address: BackupAddress) async -> Int64? {
        guard let path = path(of: address) else { return nil }
        return await FileThread.shared.run { AtomicFile.room(for: path) }
    }

    /// Writes a file, which exists only if `fill` and this function succeed.
    ///
    /// - Parameter notes: what a snapshot says about itself where its content cannot be read.
    /// - Returns: the result of `fill`, and the size of the file.
    @discardableResult
    package func write<Value, Failure: BackupFailure>(
        _ address: BackupAddress, replacing: Bool, as encoding: BackupEncoding = BackupEncoding(),
        notes: BackupNotes? = nil, _ fill: (BackupWriter) async throws(Failure) -> Value
    ) async throws(Failure) -> (value: Value, bytes: Int64) {
        let writer = try await Failure.wrapping { () async throws(BackupProblem) in
            try await BackupWriter(address, in: of(address), replacing: replacing, encoding, notes)
        }
        do throws(Failure) {
            let value = try await fill(writer)
            return (value, try await Failure.wrapping { () async throws(BackupProblem) in try await writer.commit() })
        } catch {
            await writer.discard()
            throw error
        }
    }

    /// The same for bytes that are in memory; it replaces an existing file.
    package func write(
        _ bytes: [UInt8], to address: BackupAddress, as encoding: BackupEncoding = BackupEncoding()
    ) async throws(BackupProblem) {
        try await write(address, replacing: true, as: encoding) { writer async throws(BackupProblem) in
            try await writer.write(bytes)
        }
    }
}
