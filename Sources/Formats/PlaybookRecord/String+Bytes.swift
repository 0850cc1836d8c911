extension String {
    /// The text with each occurrence of the bytes of `old` replaced. Use it to escape and to redact.
    ///
    /// `replacing` compares characters. It misses a quote that a combining mark follows, and the line feed of `\r\n`,
    /// but the program that reads the text does not.
    package func replacingBytes(of old: String, with new: String) -> String {
        guard let first = old.utf8.first, utf8.contains(first) else { return self }
        return String(decoding: Array(utf8).replacing(Array(old.utf8), with: Array(new.utf8)), as: UTF8.self)
    }
}
