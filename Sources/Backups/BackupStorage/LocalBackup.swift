import EtcdSnapshot
package import SystemTools

/// A backup as a file of this host that can be read in any order.
///
/// An object or an encrypted file is copied to a temporary file without a name, which is gone with this value.
package struct LocalBackup: Sendable {
    /// The path to read; not for people.
    package let path: String
    private let copy: UnnamedFile?
    /// Whether it is the decrypted copy of a file.
    package internal(set) var wasEncrypted = false

    /// A plain file.
    package init(path: String) {
        self.path = path
        copy = nil
    }

    package init(_ copy: UnnamedFile) {
        path = copy.path
        self.copy = copy
    }

    /// The same without its compression, for files that are no snapshots.
    package func decompressed() async throws(BackupProblem) -> LocalBackup {
        do throws(SnapshotError) {
            let descriptor = try await FileThread.shared.run { [path] () throws(SnapshotError) in
                try decompressedText(path)
            }
            return descriptor.map { LocalBackup(UnnamedFile(descriptor: $0)) } ?? self
        } catch {
            throw BackupProblem(.damaged, error.message, advice: error.advice)
        }
    }
}
