import BackupStorage
import Driver

// An encrypted file, binary or armored, and a file with keys. The key is that of the stored files of the tests.

@main
struct FuzzAge: FuzzTarget {
    private static let identities =
        AgeIdentity.all(in: "AGE-SECRET-KEY-1AFRPQPXZHTL346J6RRHCG2HAWCR096VFVXT0E82FV095URZ3UCCS7LZ6GQ") ?? []

    static func look(at bytes: [UInt8]) {
        _ = AgeHeader(ofFile: bytes)?.notes
        let text = String(decoding: bytes, as: UTF8.self)
        _ = (AgeIdentity.all(in: text), AgeRecipient(text))
        // It must not matter how the file arrives.
        let middle = bytes.count / 2
        precondition(content(of: [bytes]) == content(of: [Array(bytes[..<middle]), Array(bytes[middle...])]))
    }

    private static func content(of pieces: [[UInt8]]) -> [UInt8]? {
        var decryption = AgeDecryption(with: identities)
        return try? pieces.flatMap { try decryption.add($0) } + decryption.finish()
    }
}
