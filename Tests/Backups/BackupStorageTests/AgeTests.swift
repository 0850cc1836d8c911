import BackupStorage
import Testing

@Suite("Encryption in the format of age")
struct AgeTests {
    private static let secret = "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU"
    private static let recipient = "age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag"

    @Test("A file of age itself is read")
    func foreign() throws {
        // printf 'a backup' | age -r RECIPIENT
        let lines = [
            "age-encryption.org/v1", "-> X25519 aTbnCnLF3SOHVA0P41tTYBKuqbt+E+UXs3gqATujdm4",
            "1VwBAoxECUykjNwuU944zTT/+CJXnZ1BincBEZ1fl1E", "--- ttot3XxvsQyrToG90lmVJAWs9a63E4ErPpVF3PpkOzU", "",
        ]
        let payload: [UInt8] = [
            0xda, 0xfa, 0x11, 0x67, 0x98, 0x99, 0xbf, 0x9a, 0xf5, 0xaf, 0xb2, 0x48, 0x8f, 0xcb, 0xa8, 0x36, 0xb1, 0xea,
            0x76, 0x1e, 0xaf, 0xc5, 0x58, 0xe4, 0x3e, 0x73, 0x88, 0xd5, 0x43, 0x3a, 0x3a, 0x99, 0xa5, 0xd5, 0xcb, 0x1c,
            0x59, 0xc4, 0xff, 0xe1,
        ]
        let identities = try #require(AgeIdentity.all(in: "# created: today\n\(Self.secret)\n"))
        var decryption = AgeDecryption(with: identities)
        let content = try decryption.add(Array(lines.joined(separator: "\n").utf8) + payload)
        #expect(try content + decryption.finish() == Array("a backup".utf8))
    }

    @Test(
        "What was encrypted is read again, in pieces of any size", arguments: [0, 1, 65_535, 65_536, 65_537, 140_000])
    func roundTrip(size: Int) throws {
        let content = (0..<size).map { UInt8(truncatingIfNeeded: $0 &* 31) }
        let encrypted = try Self.encrypted(content, pieces: 50_000)
        #expect(try Self.decrypted(encrypted, pieces: 999) == content)
    }

    @Test("A changed byte, a missing end and another key are noticed")
    func damage() throws {
        let encrypted = try Self.encrypted([UInt8](repeating: 1, count: 150_000), pieces: 150_000)
        for place in [40, 200, 400, 100_000, encrypted.count - 1] {
            var changed = encrypted
            changed[place] ^= 1
            #expect(throws: AgeProblem.self, "byte \(place)") { try Self.decrypted(changed, pieces: 70_000) }
        }
        // At the end of a piece, too.
        let header = encrypted.count - 150_000 - 3 * 16
        for length in [0, 100, header + 65_552, header + 2 * 65_552, encrypted.count - 1] {
            #expect(throws: AgeProblem.self, "\(length) bytes") {
                try Self.decrypted(Array(encrypted.prefix(length)), pieces: 70_000)
            }
        }
        var decryption = AgeDecryption(with: [])
        #expect(throws: AgeProblem.wrongKey) { try decryption.add(encrypted) }
    }

    @Test("Notes can be read without a key, and a typing error in a key is noticed")
    func notes() throws {
        let encrypted = try Self.encrypted([1], pieces: 1)
        #expect(try AgeHeader(encrypted)?.notes == ["a=1", "b=2"])
        #expect(AgeRecipient(String(Self.recipient.dropLast()) + "h") == nil)
        #expect(AgeRecipient(Self.secret) == nil && AgeIdentity(Self.recipient) == nil)
        #expect(AgeIdentity.all(in: "something else") == nil)
    }

    private static func encrypted(_ content: [UInt8], pieces: Int) throws -> [UInt8] {
        let recipient = try #require(AgeRecipient(recipient))
        var encryption = try #require(AgeEncryption(for: [recipient], notes: ["a=1", "b=2"]))
        var result: [UInt8] = []
        for start in stride(from: 0, to: content.count, by: pieces) {
            result += encryption.add(Array(content[start..<min(start + pieces, content.count)]))
        }
        return result + encryption.finish()
    }

    private static func decrypted(_ bytes: [UInt8], pieces: Int) throws -> [UInt8] {
        var decryption = AgeDecryption(with: [try #require(AgeIdentity(secret))])
        var result: [UInt8] = []
        for start in stride(from: 0, to: bytes.count, by: pieces) {
            result += try decryption.add(Array(bytes[start..<min(start + pieces, bytes.count)]))
        }
        return try result + decryption.finish()
    }
}
