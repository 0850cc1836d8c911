import EtcdSnapshot

/// The form in which new backups are stored.
package struct BackupEncoding: Sendable {
    package var compresses: Bool
    /// Those who can read them; if there are none, they are not encrypted.
    package var recipients: [AgeRecipient]

    package init(compresses: Bool = false, recipients: [AgeRecipient] = []) {
        (self.compresses, self.recipients) = (compresses, recipients)
    }

    /// Compression for a service: without libzstd, the files are larger.
    package static var canCompress: Bool { ZstdCompression() != nil }
}

/// Takes the bytes of a new backup, and compresses and encrypts them. Call one function after the other.
package actor BackupWriter {
    private let file: any UnfinishedFile
    private let compression: ZstdCompression?
    private var encryption: AgeEncryption?
    private var written: Int64 = 0

    init(
        _ address: BackupAddress, in place: any Place, replacing: Bool, _ encoding: BackupEncoding,
        _ notes: BackupNotes?
    ) async throws(BackupProblem) {
        compression = encoding.compresses ? ZstdCompression() : nil
        guard !encoding.compresses || compression != nil else {
            throw BackupProblem(
                .configuration, "libzstd.so.1 cannot be loaded, so \(address) cannot be compressed",
                advice: "install libzstd1, or do not compress")
        }
        if !encoding.recipients.isEmpty {
            encryption = AgeEncryption(for: encoding.recipients, notes: notes?.words ?? [])
            guard encryption != nil else {
                throw BackupProblem(
                    .configuration,
                    "libcrypto offers no X25519 or ChaCha20-Poly1305, so \(address) cannot be encrypted",
                    advice: "check that openssl.cnf activates the default provider")
            }
        }
        file = try await place.create(address.name, replacing: replacing, metadata: notes?.fields ?? [:])
    }

    /// Adds bytes.
    package func write(_ bytes: [UInt8]) async throws(BackupProblem) { try await send(bytes, ends: false) }

    /// Makes the backup visible. Returns its size.
    func commit() async throws(BackupProblem) -> Int64 {
        try await send([], ends: true)
        try await file.commit()
        return written
    }

    func discard() async { await file.discard() }

    private func send(_ content: [UInt8], ends: Bool) async throws(BackupProblem) {
        var bytes = content
        if let compression { bytes = try Self.expect(compression.add(bytes, ends: ends), "libzstd cannot compress") }
        if encryption != nil {
            bytes = encryption?.add(bytes) ?? []
            if ends { bytes += encryption?.finish() ?? [] }
            bytes = try Self.expect(encryption?.hasFailed == true ? nil : bytes, "libcrypto cannot encrypt")
        }
        guard !bytes.isEmpty else { return }
        written += Int64(bytes.count)
        try await file.write(bytes)
    }

    private static func expect(_ bytes: [UInt8]?, _ problem: String) throws(BackupProblem) -> [UInt8] {
        if let bytes { return bytes }
        throw BackupProblem(.place, "\(problem) the backup", advice: "free memory, and try again")
    }
}
