import FoundationEssentials
import Glibc
import SystemTools

/// A folder in `TMPDIR` for another program, which only this user can read. It is gone with this value. After a kill,
/// the next one deletes it.
package final class ScratchFolder: Sendable {
    package let path: String
    private let lock: Int32
    private static let prefix = "etcd-playbook-batch-"

    /// Nil if it cannot be created.
    package init?() {
        Self.sweep()
        let path = "\(UnnamedFile.folder)/\(Self.prefix)\(UInt64.random(in: 0 ... .max))"
        guard mkdir(path, 0o700) == 0, let lock = Self.lock(path) else { return nil }
        self.path = path
        self.lock = lock
    }

    deinit { Self.remove(path, lock) }

    private static func sweep() {
        for name in (try? namesInFolder(UnnamedFile.folder)) ?? [] where name.hasPrefix(prefix) {
            let path = "\(UnnamedFile.folder)/\(name)"
            if let lock = lock(path) { remove(path, lock) }
        }
    }

    /// Nil if the folder is in use, or of another user.
    private static func lock(_ path: String) -> Int32? {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        var facts = stat()
        if fstat(descriptor, &facts) == 0, facts.st_uid == geteuid(), StaleTemporaryFile.hold(descriptor, path) {
            return descriptor
        }
        close(descriptor)
        return nil
    }

    private static func remove(_ path: String, _ lock: Int32) {
        try? FileManager.default.removeItem(atPath: path)
        unlockAndClose(lock)
    }
}
