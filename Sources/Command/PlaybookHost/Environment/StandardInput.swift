import Glibc

/// Reads standard input without a buffer, so that the rest remains for the next command of a script.
package enum StandardInput {
    /// The next line without its end; nil at the end of the input.
    package static func line() -> String? {
        var bytes: [UInt8] = []
        while let byte = next() {
            guard byte != UInt8(ascii: "\n") else {
                return String(decoding: bytes.last == UInt8(ascii: "\r") ? bytes.dropLast() : bytes, as: UTF8.self)
            }
            bytes.append(byte)
        }
        return bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self)
    }

    private static func next() -> UInt8? {
        var byte: UInt8 = 0
        while true {
            let count = read(STDIN_FILENO, &byte, 1)
            guard count < 0, errno == EINTR else { return count == 1 ? byte : nil }
        }
    }
}
