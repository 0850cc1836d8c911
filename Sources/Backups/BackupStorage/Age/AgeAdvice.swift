import PlaybookRecord

/// A kind of key that only the program age can use. The messages say how.
package enum ForeignKey: Sendable, Equatable {
    case passphrase, ssh, postQuantum, plugin

    /// The kind for which a stanza of a header is; nil for ours, and for those that hold no key.
    init?(stanza type: Substring) {
        // The implementation in Rust adds a random stanza, to keep readers tolerant.
        guard type != "X25519", type != AgeHeader.noteType, !type.hasSuffix("-grease") else { return nil }
        switch type {
        case "scrypt": self = .passphrase
        case "ssh-ed25519", "ssh-rsa": self = .ssh
        case "mlkem768x25519": self = .postQuantum
        default: self = .plugin
        }
    }

    /// The kind of the secret key that begins in this line of a key file.
    init?(secret line: String) {
        switch line.uppercased() {
        case let line where line.hasPrefix("AGE-SECRET-KEY-PQ-1"): self = .postQuantum
        case let line where line.hasPrefix("AGE-PLUGIN-"): self = .plugin
        case let line where line.hasPrefix("-----BEGIN ") && line.hasSuffix(" PRIVATE KEY-----"): self = .ssh
        default: return nil
        }
    }

    /// The kind of a public key.
    init?(recipient text: String) {
        switch text {
        case _ where text.hasPrefix("ssh-"): self = .ssh
        case _ where text.hasPrefix("age1pq1"): self = .postQuantum
        // A text with the length of our keys is one of them, with 1 in place of l.
        case _ where text.count != 62 && text.contains(/^age1[a-z0-9-]+1[a-z0-9]{6,}$/): self = .plugin
        default: return nil
        }
    }

    var words: String {
        switch self {
        case .passphrase: "a passphrase"
        case .ssh: "an SSH key"
        case .postQuantum: "a post-quantum key"
        case .plugin: "a plugin key"
        }
    }

    fileprivate var program: String {
        switch self {
        case .passphrase, .ssh: "age"
        case .postQuantum: "age 1.3 or newer"
        case .plugin: "age and the plugin"
        }
    }

    /// How to decrypt a backup; it may contain secrets, so only its owner may read the result.
    func advice(decrypting backup: BackupAddress?, with keyFile: String = "KEY_FILE") -> String {
        var start = "decrypt"
        var file = "BACKUP"
        if case .file(let path)? = backup { file = CommandWords.quoted(path) }
        if case .object? = backup { start = "download and decrypt" }
        let key = self == .passphrase ? "" : " -i \(CommandWords.quoted(keyFile))"
        return "\(start) the backup with \(program), and give this command the new file:\n"
            + "(umask 077; age -d\(key) -o decrypted \(file))"
    }
}

extension AgeRecipient {
    /// Why `text` cannot be encrypted for, and what to do; nil if it can.
    package static func problem(with text: String) -> (message: String, help: String)? {
        guard AgeRecipient(text) == nil else { return nil }
        if AgeSecrets.occur(in: text) || text.contains("PRIVATE KEY-----") {
            return (
                "this is a secret key, and encryption needs the public key",
                "keep the secret key away from this host; age-keygen -y KEY_FILE prints its public key"
            )
        }
        guard let kind = ForeignKey(recipient: text) else {
            return ("\"\(text)\" is not an age public key", "age-keygen prints it as age1…")
        }
        return (
            "only the age tool can encrypt for \(kind.words)",
            "use a key from age-keygen without options, or write a plain file and encrypt it with \(kind.program):\n"
                + "age -r 'PUBLIC_KEY' -o FILE.age FILE"
        )
    }
}

extension BackupAddress {
    /// Why a plain file must not have this name; nil if it may.
    package var objectionToPlainFile: String? {
        name.lowercased().hasSuffix(".age") ? "\(self) would not be encrypted, although its name ends in .age" : nil
    }
}
