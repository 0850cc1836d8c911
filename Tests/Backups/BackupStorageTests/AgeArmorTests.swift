import BackupStorage
import EtcdSandbox
import EtcdSnapshot
import Foundation
import TestSupport
import Testing

@Suite("Armored files, and keys of other kinds")
struct AgeArmorTests {
    private static let secret = "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU"
    private static let recipient = "age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag"

    @Test("A file of age --armor is read")
    func foreign() throws {
        // printf 'a backup' | age --armor -r RECIPIENT
        let text = """
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBvU2tvYTdWTVU1NnE4UnRv
            SlQxQm4rV3g0ek14S0ozaGpqK25uMHIrTXdFClFlUU8yV2pUVDk3UmMvVExiemZ6
            bld2bE9BZWxObHBrc0VLZVIyM2NwNVEKLS0tIGVYMmZidHBvMG84VGVmTXhiNi9t
            cTE4cis0dlNkTXZweTY1U1FPcUV6U3cKMla4C9yJXV8+IIjx76VrJMWVA1GRGcrH
            GuMsRm9SSGZgQmMd4B6Maw==
            -----END AGE ENCRYPTED FILE-----
            """
        #expect(try Self.decrypted(text, pieces: 7) == Array("a backup".utf8))
    }

    @Test("Every length is read, with both line ends and in pieces of any size")
    func lengths() throws {
        var random = SeededGenerator(seed: 1)
        for size in Array(0...50) + [65_536, 140_000] {
            let content = random.bytes(size)
            let before = random.pick(["", "\n \t\n"], or: "")
            let after = random.pick(["", "\n", " \r\n\n"], or: "")
            let text = try before + Self.lines(content).joined(separator: random.once(in: 2) ? "\n" : "\r\n") + after
            #expect(try Self.decrypted(text, pieces: random.number(1...300)) == content, "\(size) bytes")
        }
    }

    @Test("No changed, added or missing character is accepted")
    func changes() throws {
        var random = SeededGenerator(seed: 2)
        for _ in 0..<300 {
            let good = try Self.lines(random.bytes(random.number(0...50))).joined(separator: "\n")
            var text = Array(good)
            // Half of the changes are near the padding.
            let place = random.number((random.once(in: 2) ? 1 : text.count - 40)...(text.count - 1))
            let other = random.pick(Array("AQgw/=- \n".filter { $0 != text[place] }), or: "A")
            switch random.number(0...2) {
            case 0: text[place] = other
            case 1: text.insert(other, at: place)
            default: text.remove(at: place)
            }
            #expect(throws: AgeProblem.self, "\(String(text))") { try Self.decrypted(String(text), pieces: 100) }
        }
    }

    @Test("An armored file is found, identified and fetched like a binary one; a broken line is named")
    func inFolder() async throws {
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        var lines = try Self.lines([1, 2, 3])
        try lines.joined(separator: "\n").write(toFile: folder.file("any-name"), atomically: true, encoding: .utf8)
        let places = BackupStores(environment: [:])
        let address = BackupAddress(folder.file("any-name"))
        #expect(try await places.folder(at: BackupAddress(folder.path))?.backups == [address])
        #expect(try await places.identity(of: address).revision == 17)
        let reader = try Self.reader("\u{FEFF}\(Self.secret)\r\nAGE-PLUGIN-YUBIKEY-1QQQQ\nanything\n")
        let local = try await reader.fetch(address)
        #expect(FileManager.default.contents(atPath: local.path) == Data([1, 2, 3]))

        lines[2] = " " + lines[2]
        try lines.joined(separator: "\n").write(toFile: folder.file("any-name"), atomically: true, encoding: .utf8)
        let error = await #expect(throws: BackupProblem.self) { try await reader.fetch(address) }
        #expect(error?.kind == .damaged && error?.message.contains("line 3") == true)
    }

    @Test(
        "A key file without a usable key says what it has, and what to do",
        arguments: [
            ("age-encryption.org/v1\n-> scrypt", "itself encrypted", "age -d -o plain.key 'my key'"),
            ("-----BEGIN AGE ENCRYPTED FILE-----\n", "itself encrypted", "age -d -o plain.key 'my key'"),
            ("-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA", "an SSH key", "age -d -i 'my key'"),
            ("# one\n\nAGE-SECRET-KEY-PQ-1QQQQ", "line 3 of my key has a post-quantum key", "age 1.3"),
            ("AGE-PLUGIN-YUBIKEY-1QQQQ", "a plugin", "age -d -i 'my key'"),
            (String(secret.dropLast()), "typo", "74 characters"), (recipient, "no age secret key", "age-keygen"),
        ])
    func keyFiles(text: String, message: String, advice: String) throws {
        let error = try #require(#expect(throws: BackupProblem.self) { try Self.reader(text) })
        #expect(error.message.contains(message) && error.advice.contains(advice), "\(error)")
    }

    @Test(
        "The header tells which other kind of key a file needs",
        arguments: [
            ("scrypt", AgeProblem.foreignKey(.passphrase)), ("ssh-rsa", .foreignKey(.ssh)),
            ("mlkem768x25519", .foreignKey(.postQuantum)), ("piv-p256", .foreignKey(.plugin)), ("x-grease", .wrongKey),
        ])
    func stanzas(type: String, problem: AgeProblem) {
        let file = "age-encryption.org/v1\n-> \(type) a\n\n--- AAAA\n0123456789abcdef"
        #expect(throws: problem) { try Self.decrypted(file, pieces: 100) }
    }

    @Test(
        "A recipient of another kind is named, and a secret key is not repeated",
        arguments: [
            ("# created: today\n\(secret)", "this is a secret key"), ("ssh-ed25519 AAAA", "an SSH key"),
            ("age1pq1qqqqqqqq", "post-quantum"), ("age1yubikey1qqqqqqqq", "plugin"),
            (recipient.replacing("l", with: "1"), "is not an age public key"),
        ])
    func recipients(text: String, message: String) throws {
        let problem = try #require(AgeRecipient.problem(with: text))
        #expect(problem.message.contains(message) && !problem.message.contains(Self.secret))
    }

    private static func reader(_ keys: String) throws(BackupProblem) -> BackupReader {
        try BackupReader(BackupStores(environment: [:]), keyFile: Array(keys.utf8), name: "my key", path: "my key")
    }

    /// The lines of an armored file with this content.
    private static func lines(_ content: [UInt8]) throws -> [String] {
        let recipient = try #require(AgeRecipient(recipient))
        var encryption = try #require(AgeEncryption(for: [recipient], notes: ["etcd-members=7", "etcd-revision=17"]))
        let digits = Data(encryption.add(content) + encryption.finish())
            .base64EncodedString(options: [.lineLength64Characters, .endLineWithLineFeed])
        return ["-----BEGIN AGE ENCRYPTED FILE-----"] + digits.split(separator: "\n").map(String.init)
            + ["-----END AGE ENCRYPTED FILE-----"]
    }

    private static func decrypted(_ text: String, pieces: Int) throws -> [UInt8] {
        var decryption = AgeDecryption(with: [try #require(AgeIdentity(secret))])
        var bytes: ArraySlice<UInt8> = Array(text.utf8)[...]
        var result: [UInt8] = []
        while !bytes.isEmpty {
            result += try decryption.add(Array(bytes.prefix(pieces)))
            bytes = bytes.dropFirst(pieces)
        }
        return try result + decryption.finish()
    }
}
