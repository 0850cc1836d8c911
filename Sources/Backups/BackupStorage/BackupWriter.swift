import Digests
import EtcdSnapshot

/// The form in which new backups are stored.
package struct BackupEncoding: Sendable {
    package var compresses: Bool
    /// Those who can read them; if there are none, they are not encrypted.
    package var recipients: [AgeRecipient]
    /// What the header of an encrypted file without notes says. It shows that this tool has encrypted the file.
    package var label: String?
    /// Whether the series is known to have only plain files. The metadata then says so, which spares the next run a
    /// request for each of them.
    package var continuesPlainSeries = false

    package init(compresses: Bool = false, recipients: [AgeRecipient] = []) {
        self.compresses = compresses
        self.recipients = recipients
    }

    /// The most space that the backup of a database of this size takes. One block is for its checksum and its notes.
    package func mostBytes(forDatabase bytes: Int64) -> Int64 {
        // zstd can add 1/256 to random data, and age adds 16 bytes to each 64 KiB.
        bytes + 4096 + (compresses ? bytes / 256 : 0) + (recipients.isEmpty ? 0 : bytes / 4096)
    }
}

/// Takes the bytes of a new backup, and compresses and encrypts them. Call one function after the other.
package actor BackupWriter {
    private let file: any UnfinishedFile
    private let compression: ZstdCompression?
    private var encryption: AgeEncryption?
    private let lastNotes: BackupNotes?
    private var checksum = CRC32C()
    private var written: Int64 = 0
    /// Nil if each write waits for the store.
    private let backlog: Backlog?
    /// Moves the backlog to the file, and ends when it is empty.
    private var sending: Task<Void, Never>?
    private var hasMore = false
    /// Why the store has not taken the file.
    private var failure: BackupProblem?

    init(
        _ address: BackupAddress, in store: any BackupStore, replacing: Bool, _ encoding: BackupEncoding,
        _ notes: BackupNotes?, spools: Bool
    ) async throws(BackupProblem) {
        backlog = spools ? Backlog() : nil
        // A local file has no metadata, and should not have to be decompressed to say what it is.
        let isLocal = store.path(of: address.name) != nil
        lastNotes = isLocal && encoding.compresses && encoding.recipients.isEmpty ? notes : nil
        compression = encoding.compresses ? ZstdCompression() : nil
        if !encoding.recipients.isEmpty {
            let words = notes?.words ?? [encoding.label].compactMap(\.self)
            encryption = AgeEncryption(for: encoding.recipients, notes: words)
            guard encryption != nil else {
                throw BackupProblem(
                    .configuration,
                    "libcrypto offers no X25519 or ChaCha20-Poly1305, so \(address) cannot be encrypted",
                    advice: "check that openssl.cnf activates the default provider")
            }
        }
        var metadata = notes?.fields ?? [:]
        if encoding.continuesPlainSeries { metadata[StoredFacts.plainSeriesField] = "1" }
        file = try await store.create(address.name, replacing: replacing, metadata: metadata)
    }

    /// Adds bytes.
    package func write(_ bytes: [UInt8]) async throws(BackupProblem) { try await send(bytes, ends: false) }

    /// Makes the backup visible. Returns its size.
    func commit() async throws(BackupProblem) -> Int64 {
        try await send([], ends: true)
        let sending = sending
        await withTaskCancellationHandler {
            await sending?.value
        } onCancel: {
            sending?.cancel()
        }
        try await attempt { () async throws(BackupProblem) in try await file.commit() }
        return written
    }

    func discard() async {
        sending?.cancel()
        await sending?.value
        await file.discard()
    }

    private func send(_ content: [UInt8], ends: Bool) async throws(BackupProblem) {
        var bytes = content
        if let compression { bytes = try Self.expect(compression.add(bytes, ends: ends), "libzstd cannot compress") }
        if let lastNotes {
            checksum.update(bytes)
            if ends { bytes += lastNotes.frame(after: checksum) }
        }
        if encryption != nil {
            bytes = encryption?.add(bytes) ?? []
            if ends { bytes += encryption?.finish() ?? [] }
            bytes = try Self.expect(encryption?.hasFailed == true ? nil : bytes, "libcrypto cannot encrypt")
        }
        guard !bytes.isEmpty else { return }
        written += Int64(bytes.count)
        guard let backlog else {
            return try await attempt { () async throws(BackupProblem) in try await file.write(bytes) }
        }
        while failure == nil, await !backlog.add(bytes) {
            do { try await Task.sleep(for: .milliseconds(5)) } catch { throw Self.cancelled }
        }
        if let failure { throw failure }
        hasMore = true
        sending = sending ?? Task { await drain(backlog) }
    }

    private func drain(_ backlog: Backlog) async {
        try? await attempt { () async throws(BackupProblem) in
            while hasMore {
                hasMore = false
                while let piece = try await backlog.take() {
                    guard !Task.isCancelled else { throw Self.cancelled }
                    try await file.write(piece)
                }
            }
            sending = nil
        }
    }

    /// After a failure, a piece is missing, so nothing more is tried.
    private func attempt(_ work: () async throws(BackupProblem) -> Void) async throws(BackupProblem) {
        if let failure { throw failure }
        do throws(BackupProblem) { try await work() } catch {
            failure = error
            throw error
        }
    }

    private static let cancelled = BackupProblem(.cancelled, "writing the backup was cancelled")

    private static func expect(_ bytes: [UInt8]?, _ problem: String) throws(BackupProblem) -> [UInt8] {
        if let bytes { return bytes }
        throw BackupProblem(.store, "\(problem) the backup", advice: "free memory, and try again")
    }
}
