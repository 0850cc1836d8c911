import EtcdSnapshot
import PlaybookRecord
import SystemTools

/// A file of this host that may be a backup, and that the choice of a directory's newest backup leaves out.
package struct SkippedFile: Sendable {
    package let path: String
    /// Why, as a sentence without its subject.
    package let reason: String
    /// When it was written, as far as its name and its date tell, in milliseconds since 1970.
    package let taken: Int64

    /// False for a symlink that leads to no file.
    package private(set) var exists = true

    /// This call blocks.
    init(_ path: String, reason: String) {
        self.path = path
        self.reason = reason
        let now = Timestamp.now().milliseconds
        let modified = FileFacts(absolutePath(path)).map { Int64($0.modified) * 1000 } ?? now
        let name = BackupAddress.file(path).lastName
        taken =
            BackupIdentity(path: path, owner: BackupOwner(), revision: 0, name: name, modified: modified, now: now)
            .taken
    }

    /// Nil if the link skips nothing, as `latest.db` usually leads to a file that is listed anyway. This call blocks.
    init?(link: String) {
        if isRegularFile(link) {
            guard parentFolder(of: absolutePath(link)) != absolutePath(parentFolder(of: link)) else { return nil }
            self.init(link, reason: "is a symlink to another directory")
        } else {
            // The other disk may not be mounted. Without a time in its name, the link may have outlived any backup.
            guard BackupIdentity.hasTime(in: link) else { return nil }
            self.init(link, reason: "leads to no file")
            exists = false
        }
    }
}
