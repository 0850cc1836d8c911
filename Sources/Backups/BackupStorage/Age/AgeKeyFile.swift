import PlaybookRecord

/// A file with secret keys as `age-keygen` writes it: one on a line, between comments.
struct AgeKeyFile {
    private(set) var identities: [AgeIdentity] = []
    /// The first other line: its number, and its kind if it is a key. Its text is never shown.
    private var other: (line: Int, kind: ForeignKey?, isMistyped: Bool)?
    private let isEncrypted: Bool

    init(_ bytes: [UInt8]) {
        isEncrypted = AgeDecryption.recognizes(bytes)
        let lines = String(decoding: bytes, as: UTF8.self)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(Self.trimmed)
        for (number, line) in zip(1..., lines) where !line.isEmpty && !line.hasPrefix("#") {
            if let identity = AgeIdentity(line) {
                identities.append(identity)
            } else if other == nil {
                other = (number, ForeignKey(secret: line), AgeSecrets.occur(in: line))
            }
        }
    }

    /// Without white space, and without the byte-order mark that some editors add.
    private static func trimmed(_ line: Substring) -> String {
        let start = line.drop { $0.isWhitespace || $0 == "\u{FEFF}" }
        return start.lastIndex { !$0.isWhitespace }.map { String(start[...$0]) } ?? ""
    }

    /// Why a key of the file is not among ``identities``; nil if all are.
    ///
    /// - Parameters:
    ///   - name: what messages call the file.
    ///   - path: nil if the keys come from a variable or a command.
    func unusedKey(name: String, path: String?) -> BackupProblem? {
        let path = path ?? "KEY_FILE"
        if isEncrypted {
            return BackupProblem(
                .configuration, "\(name) is itself encrypted, and only the age tool can ask for its passphrase",
                advice: "decrypt the key file to plain.key, use plain.key instead, and delete plain.key afterwards:\n"
                    + "(umask 077; age -d -o plain.key \(CommandWords.quoted(path)))")
        }
        guard let other else { return nil }
        if let kind = other.kind {
            return BackupProblem(
                .configuration, "line \(other.line) of \(name) has \(kind.words), which only the age tool can use",
                advice: kind.advice(decrypting: nil, with: path))
        }
        guard other.isMistyped else { return nil }
        return BackupProblem(
            .configuration, "the secret key in line \(other.line) of \(name) has a typo",
            advice: "compare the key with the original; a secret key is 74 characters long and is on a line of its own")
    }
}
