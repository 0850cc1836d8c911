import Digests

/// Encrypts a stream for public keys, in the format of age (age-encryption.org/v1).
package struct AgeEncryption {
    static let pieceBytes = 64 << 10
    static let version = "age-encryption.org/v1"

    private var pieces: AgePieces
    private var rest: [UInt8]
    /// What comes before the encrypted bytes.
    private var header: [UInt8]

    /// - Parameters:
    ///   - notes: words that everyone can read, and that age ignores; letters, digits and punctuation without spaces.
    /// - Returns: nil if libcrypto does not offer this encryption.
    package init?(for recipients: [AgeRecipient], notes: [String] = []) {
        let fileKey = Self.random(16)
        var text = "\(Self.version)\n"
        if !notes.isEmpty { text += "-> \(AgeHeader.noteType) \(notes.joined(separator: " "))\n\n" }
        for recipient in recipients {
            let secret = Self.random(32)
            guard let share = KeyAgreement.publicKey(of: secret),
                let common = KeyAgreement.common(secret, recipient.key),
                let wrapped = Sealing.seal(
                    fileKey[...], key: Self.wrappingKey(common, share, recipient.key), nonce: Self.noNonce)
            else { return nil }
            text += "-> X25519 \(share.unpaddedBase64)\n\(wrapped.unpaddedBase64)\n"
        }
        text += "---"
        let code = HMACSHA256.hash(Array(text.utf8), key: Self.derive(fileKey, salt: [], "header"))
        let nonce = Self.random(16)
        header = Array("\(text) \(code.unpaddedBase64)\n".utf8) + nonce
        pieces = AgePieces(key: Self.derive(fileKey, salt: nonce, "payload"))
        rest = []
    }

    /// Whether libcrypto has failed, so that a piece is missing.
    package var hasFailed: Bool { pieces.hasFailed }

    /// The encrypted form of these bytes, as far as it is complete.
    package mutating func add(_ bytes: [UInt8]) -> [UInt8] {
        var output = header
        header = []
        rest += bytes
        // The last piece is marked, so a full one waits until more bytes follow.
        var start = 0
        while rest.count - start > Self.pieceBytes {
            output += pieces.seal(rest[start..<(start + Self.pieceBytes)], isLast: false)
            start += Self.pieceBytes
        }
        rest.removeFirst(start)
        return output
    }

    /// The end of the encrypted form.
    package mutating func finish() -> [UInt8] {
        defer {
            header = []
            rest = []
        }
        return header + pieces.seal(rest[...], isLast: true)
    }

    static let noNonce = [UInt8](repeating: 0, count: 12)

    /// The key that encrypts the file's key for one recipient.
    static func wrappingKey(_ common: [UInt8], _ share: [UInt8], _ recipient: [UInt8]) -> [UInt8] {
        derive(common, salt: share + recipient, "\(version)/X25519")
    }

    /// HKDF with SHA-256 (RFC 5869), for 32 bytes.
    static func derive(_ secret: [UInt8], salt: [UInt8], _ purpose: String) -> [UInt8] {
        HMACSHA256.hash(Array(purpose.utf8) + [1], key: HMACSHA256.hash(secret, key: salt))
    }

    private static func random(_ count: Int) -> [UInt8] {
        var generator = SystemRandomNumberGenerator()
        return (0..<count).map { _ in UInt8.random(in: 0 ... .max, using: &generator) }
    }
}

/// The pieces of 64 KiB in which the content is encrypted.
struct AgePieces {
    let key: [UInt8]
    private var number: UInt64 = 0
    private(set) var hasFailed = false

    init(key: [UInt8]) { self.key = key }

    mutating func seal(_ bytes: ArraySlice<UInt8>, isLast: Bool) -> [UInt8] {
        let sealed = Sealing.seal(bytes, key: key, nonce: nextNonce(isLast: isLast))
        hasFailed = hasFailed || sealed == nil
        return sealed ?? []
    }

    /// Nil if a byte was changed, or a piece is missing.
    mutating func open(_ bytes: ArraySlice<UInt8>, isLast: Bool) -> [UInt8]? {
        Sealing.open(bytes, key: key, nonce: nextNonce(isLast: isLast))
    }

    private mutating func nextNonce(isLast: Bool) -> [UInt8] {
        defer { number += 1 }
        return [0, 0, 0] + (0..<8).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) } + [isLast ? 1 : 0]
    }
}
