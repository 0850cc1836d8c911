/// Quotes one word for a POSIX shell. Every command that is printed, or sent to a host, is quoted here.
package enum ShellWord {
    /// The bytes as one word that the shell does not change. They are in quotes only if the shell requires it.
    ///
    /// A shell reads bytes. To Swift, an apostrophe with a combining mark is another character than an apostrophe, but
    /// it still ends the quotes.
    package static func quoted(bytes: some Collection<UInt8>) -> [UInt8] {
        if !bytes.isEmpty, bytes.allSatisfy(isPlain) { return Array(bytes) }
        var word = [apostrophe]
        for byte in bytes {
            if byte == apostrophe {
                word += #"'\''"#.utf8
            } else {
                word.append(byte)
            }
        }
        word.append(apostrophe)
        return word
    }

    /// The same for a text.
    package static func quoted(_ text: String) -> String { String(decoding: quoted(bytes: text.utf8), as: UTF8.self) }

    private static let apostrophe = UInt8(ascii: "'")

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "0"..."9", "A"..."Z", "a"..."z", "_", "-", ".", "/", ":", "=", "@", "%", "+", ",": true
        default: false
        }
    }
}
