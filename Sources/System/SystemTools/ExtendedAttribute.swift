import CFileAttributes

/// A short text beside the content of a file. Some file systems have none, and most copies lose it, so it is only a cache.
package struct ExtendedAttribute: Sendable {
    private let name: String

    /// - Parameter name: with its namespace, such as `user.comment`.
    package init(_ name: String) { self.name = name }

    /// The attribute of a file; nil if it has none. This call blocks.
    package func read(from path: String) -> String? {
        var bytes = [UInt8](repeating: 0, count: 4096)
        let count = getxattr(path, name, &bytes, bytes.count)
        return count < 0 ? nil : String(decoding: bytes[..<count], as: UTF8.self)
    }

    /// Sets the attribute if the file system allows it. This call blocks.
    package func write(_ text: String, to path: String) {
        _ = setxattr(path, name, text, text.utf8.count, 0)
    }
}
