import FoundationEssentials
import Glibc
import SystemTools

/// A new folder in `TMPDIR` (otherwise `/tmp`), which only its owner can read. It is deleted when this value is
/// released.
public final class TemporaryFolder: Sendable {
    /// The default prefix of the folders' names.
    public static let prefix = "etcd-sandbox"

    /// The folder's path, with links resolved and without a slash at the end.
    public let path: String

    /// Creates the folder; its name starts with `prefix`.
    public init(prefix: String = TemporaryFolder.prefix) throws(SandboxError) {
        let given = getenv("TMPDIR").map { String(cString: $0) } ?? ""
        let parent = given.isEmpty ? "/tmp" : given
        let template = strdup("\(parent)/\(prefix)-XXXXXX")
        defer { free(template) }
        guard let template, let made = mkdtemp(template) else {
            throw .system("no folder can be made in \(parent), where TMPDIR can name another", errno)
        }
        path = absolutePath(String(cString: made))
    }

    deinit { remove() }

    /// The path of a file in the folder.
    public func file(_ name: String) -> String { "\(path)/\(name)" }

    /// Deletes the folder with its contents.
    public func remove() { try? FileManager.default.removeItem(atPath: path) }
}

/// Marks a cluster's folder as in use, with a lock that the kernel releases when this process ends. A later cluster can
/// then delete the folders of killed processes.
package final class FolderClaim: Sendable {
    private static let fileName = "owner"
    private let descriptor: Int32

    /// Locks a file in the folder. The file gets its final name only once it is locked.
    package init(_ folder: TemporaryFolder) throws(SandboxError) {
        let (unlocked, locked) = (folder.file(Self.fileName + ".new"), folder.file(Self.fileName))
        descriptor = open(unlocked, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0, flock(descriptor, LOCK_EX | LOCK_NB) == 0, rename(unlocked, locked) == 0 else {
            throw .system("lock \(locked)", errno)
        }
    }

    deinit { unlockAndClose(descriptor) }

    /// Deletes the folders next to `folder` whose owners have ended.
    package static func sweep(beside folder: TemporaryFolder) {
        let parent = parentFolder(of: folder.path)
        let names = (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? []
        for name in names where name.hasPrefix(TemporaryFolder.prefix + "-") {
            let path = "\(parent)/\(name)"
            if isAbandoned(path) { try? FileManager.default.removeItem(atPath: path) }
        }
    }

    private static func isAbandoned(_ folder: String) -> Bool {
        let descriptor = open("\(folder)/\(fileName)", O_RDWR | O_CLOEXEC | O_NOFOLLOW)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return flock(descriptor, LOCK_EX | LOCK_NB) == 0
    }
}
