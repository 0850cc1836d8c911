import Digests

/// A public key of the age format, for example `age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p`.
package struct AgeRecipient: Sendable, Hashable {
    let key: [UInt8]

    /// Nil if the text is not a public key of this kind.
    package init?(_ text: String) {
        guard let key = Bech32.decode(text, prefix: "age"), key.count == 32 else { return nil }
        self.key = key
    }

    /// A short text that tells it from other keys.
    package var fingerprint: String { key.prefix(8).hexadecimal }
}

/// A secret key of the age format, for example from `age-keygen`.
package struct AgeIdentity: Sendable {
    let secret: [UInt8]
    let publicKey: [UInt8]

    /// Nil if the text is not a secret key of this kind.
    package init?(_ text: String) {
        guard let secret = Bech32.decode(text, prefix: "age-secret-key-"), secret.count == 32,
            let publicKey = KeyAgreement.publicKey(of: secret)
        else { return nil }
        self.secret = secret
        self.publicKey = publicKey
    }

    /// Its public key, as in `age1…`.
    package var recipient: String { Bech32.encode(publicKey, prefix: "age") }

    /// The keys of this kind in the text of a key file; nil if it has none.
    package static func all(in text: String) -> [AgeIdentity]? {
        let identities = AgeKeyFile(Array(text.utf8)).identities
        return identities.isEmpty ? nil : identities
    }
}

/// The text form of these keys (BIP 173), whose checksum finds typing errors.
enum Bech32 {
    private static let digits = Array("qpzry9x8gf2tvdw0s3jn54khce6mua7l".utf8)

    /// The bytes of a text; nil if it has another prefix, or a mistake.
    static func decode(_ text: String, prefix: String) -> [UInt8]? {
        guard text == text.lowercased() || text == text.uppercased() else { return nil }
        let text = text.lowercased()
        guard text.hasPrefix("\(prefix)1") else { return nil }
        let values = text.utf8.dropFirst(prefix.utf8.count + 1).map { digits.firstIndex(of: $0) }
        guard values.count > 6, !values.contains(nil) else { return nil }
        let numbers = values.compactMap(\.self)
        guard checksum(prefix, numbers) == 1 else { return nil }
        var bytes: [UInt8] = []
        var bits: Int = 0
        var count: Int = 0
        for number in numbers.dropLast(6) {
            bits = (bits << 5 | number) & 0xFFF
            count += 5
            guard count >= 8 else { continue }
            count -= 8
            bytes.append(UInt8(truncatingIfNeeded: bits >> count))
        }
        return count < 5 && bits & (1 << count - 1) == 0 ? bytes : nil
    }

    /// The text of some bytes.
    static func encode(_ bytes: [UInt8], prefix: String) -> String {
        let bits = bytes.flatMap { byte in (0..<8).map { Int(byte >> (7 - $0) & 1) } }
        let numbers = stride(from: 0, to: bits.count, by: 5).map { start in
            (start..<start + 5).reduce(0) { $0 << 1 | ($1 < bits.count ? bits[$1] : 0) }
        }
        let sum = checksum(prefix, numbers + [0, 0, 0, 0, 0, 0]) ^ 1
        let end = (0..<6).map { sum >> (5 * (5 - $0)) & 31 }
        return "\(prefix)1" + String(decoding: (numbers + end).map { digits[$0] }, as: UTF8.self)
    }

    private static func checksum(_ prefix: String, _ numbers: [Int]) -> Int {
        let start = prefix.utf8.map { Int($0 >> 5) } + [0] + prefix.utf8.map { Int($0 & 31) }
        return (start + numbers).reduce(1) { sum, value in
            let top = sum >> 25
            let next = (sum & 0x1FF_FFFF) << 5 ^ value
            let generators = [0x3B6A_57B2, 0x2650_8E6D, 0x1EA1_19FA, 0x3D42_33DD, 0x2A14_62B3]
            return generators.enumerated().reduce(next) { top >> $1.offset & 1 == 1 ? $0 ^ $1.element : $0 }
        }
    }
}
