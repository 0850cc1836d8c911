import Digests
import FoundationEssentials

/// Why an encrypted file cannot be read.
package enum AgeProblem: Error, Sendable, Equatable {
    /// The file does not begin like one of age.
    case notEncrypted
    /// The header cannot be read, or a byte was changed, or the end is missing.
    case damaged
    /// It is encrypted for other keys.
    case wrongKey
    /// It is encrypted only for a kind of key that this program cannot use.
    case foreignKey(ForeignKey)
    /// This line of an armored file, counted from 1, is not as age writes it.
    case armor(line: Int)
}

/// Decrypts a stream in the format of age, binary or armored.
package struct AgeDecryption {
    private let identities: [AgeIdentity]
    private var armor: AgeArmor?
    private var isAtStart = true
    private var pieces: AgePieces?
    private var rest: [UInt8] = []
    private var isEmpty = true
    private static let sealedBytes = AgeEncryption.pieceBytes + Sealing.tagBytes

    package init(with identities: [AgeIdentity]) { self.identities = identities }

    /// Whether a file with these first bytes is encrypted.
    package static func recognizes(_ start: [UInt8]) -> Bool {
        start.starts(with: AgeEncryption.version.utf8) || AgeArmor.begins(start)
    }

    /// The content of these bytes, as far as it is complete.
    package mutating func add(_ bytes: [UInt8]) throws(AgeProblem) -> [UInt8] {
        if isAtStart, let first = bytes.first {
            isAtStart = false
            if first != AgeEncryption.version.utf8.first { armor = AgeArmor() }
        }
        rest += try armor?.add(bytes) ?? bytes
        guard try begin() else { return [] }
        var output: [UInt8] = []
        var start: Int = 0
        while rest.count - start > Self.sealedBytes {
            guard let piece = pieces?.open(rest[start..<(start + Self.sealedBytes)], isLast: false) else {
                throw .damaged
            }
            output += piece
            start += Self.sealedBytes
        }
        rest.removeFirst(start)
        isEmpty = isEmpty && output.isEmpty
        return output
    }

    /// The end of the content. Throws if the end of the file is missing.
    package mutating func finish() throws(AgeProblem) -> [UInt8] {
        try armor?.finish()
        guard try begin(), let last = pieces?.open(rest[...], isLast: true), !last.isEmpty || isEmpty else {
            throw .damaged
        }
        rest = []
        return last
    }

    /// Reads the header, once it is complete; returns whether it was read.
    private mutating func begin() throws(AgeProblem) -> Bool {
        guard pieces == nil else { return true }
        guard let header = try AgeHeader(rest), rest.count >= header.bytes + 16 else { return false }
        let key = try header.fileKey(identities)
        let nonce = Array(rest[header.bytes..<(header.bytes + 16)])
        pieces = AgePieces(key: AgeEncryption.derive(key, salt: nonce, "payload"))
        rest.removeFirst(header.bytes + 16)
        return true
    }
}

/// The lines before the encrypted bytes.
package struct AgeHeader {
    static let noteType = "etcd-playbook"
    private static let longest = 1 << 20

    private struct Stanza {
        var words: [Substring]
        var body: [UInt8]
    }

    /// Its length, with the line break at its end.
    let bytes: Int
    private var stanzas: [Stanza] = []
    private let signed: [UInt8]
    private let code: [UInt8]

    /// The words that ``AgeEncryption`` wrote for everyone. Only a decryption proves that they are unchanged.
    package var notes: [String] {
        stanzas.first { $0.words.first.map(String.init) == Self.noteType }?.words.dropFirst().map(String.init) ?? []
    }

    /// The header in the first bytes of a file, binary or armored; nil if they have none.
    package init?(ofFile start: [UInt8]) {
        var armor = AgeArmor()
        guard let header = try? AgeHeader(AgeArmor.begins(start) ? armor.add(start) : start) else { return nil }
        self = header
    }

    /// Nil if the header is incomplete.
    package init?(_ start: [UInt8]) throws(AgeProblem) {
        let first = Array("\(AgeEncryption.version)\n".utf8)
        guard start.starts(with: first.prefix(start.count)) else { throw .notEncrypted }
        var offset: Int = first.count
        var body: String = ""
        var words: [Substring]? = nil
        while true {
            guard offset < start.count, let end = start[offset...].firstIndex(of: 10) else {
                guard start.count < Self.longest else { throw .damaged }
                return nil
            }
            let line = String(decoding: start[offset..<end], as: UTF8.self)
            if let current = words {
                // The last line of a body has fewer than 64 characters.
                body += line
                if line.utf8.count < 64 {
                    guard let bytes = [UInt8](unpaddedBase64: body) else { throw .damaged }
                    stanzas.append(Stanza(words: current, body: bytes))
                    words = nil
                    body = ""
                }
            } else if line.hasPrefix("-> ") {
                words = line.dropFirst(3).split(separator: " ", omittingEmptySubsequences: false)
            } else {
                guard line.hasPrefix("--- "), let code = [UInt8](unpaddedBase64: String(line.dropFirst(4))) else {
                    throw .damaged
                }
                signed = Array(start[..<(offset + 3)])
                self.code = code
                bytes = end + 1
                return
            }
            offset = end + 1
        }
    }

    func fileKey(_ identities: [AgeIdentity]) throws(AgeProblem) -> [UInt8] {
        for stanza in stanzas where stanza.words.first == "X25519" {
            guard stanza.words.count == 2, let share = [UInt8](unpaddedBase64: String(stanza.words[1])),
                share.count == 32, stanza.body.count == 32
            else { throw .damaged }
            for identity in identities {
                guard let common = KeyAgreement.common(identity.secret, share) else { continue }
                let wrapping = AgeEncryption.wrappingKey(common, share, identity.publicKey)
                guard let key = Sealing.open(stanza.body[...], key: wrapping, nonce: AgeEncryption.noNonce) else {
                    continue
                }
                guard HMACSHA256.matches(code, signed, key: AgeEncryption.derive(key, salt: [], "header")) else {
                    throw .damaged
                }
                return key
            }
        }
        let types = stanzas.compactMap(\.words.first)
        let kinds = types.compactMap(ForeignKey.init(stanza:))
        // A stanza of an unknown type may hold no key at all.
        guard !types.contains("X25519"), let kind = kinds.first(where: { $0 != .plugin }) ?? kinds.first else {
            throw .wrongKey
        }
        throw .foreignKey(kind)
    }
}

extension [UInt8] {
    /// In base64 without `=` at its end, as age writes it.
    var unpaddedBase64: String { String(Data(self).base64EncodedString().prefix { $0 != "=" }) }

    /// Nil if the text is not exactly what ``unpaddedBase64`` gives for some bytes.
    init?(unpaddedBase64 text: String) {
        self = []
        guard append(unpaddedBase64: Array(text.utf8)[...]) else { return nil }
    }

    /// Adds the bytes that these digits stand for; false if ``unpaddedBase64`` never gives them.
    mutating func append(unpaddedBase64 digits: ArraySlice<UInt8>) -> Bool {
        let values = base64Values
        var bits = 0
        var count = 0
        for digit in digits {
            let value = values[Int(digit)]
            guard value >= 0 else { return false }
            bits = (bits << 6 | value) & 0x3FFF
            count += 6
            guard count >= 8 else { continue }
            count -= 8
            append(UInt8(truncatingIfNeeded: bits >> count))
        }
        return count < 6 && bits & (1 << count - 1) == 0
    }
}

/// The value of each byte as a digit of base64; -1 if it is none.
private let base64Values: [Int] = {
    let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    return (0...UInt8.max).map { digits.firstIndex(of: $0) ?? -1 }
}()
