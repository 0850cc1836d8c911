package import EtcdSnapshot
import PlaybookRecord
import SystemTools

/// Two backups of a cluster between which most keys have disappeared. Leased keys do not count, because they come and go.
package struct MassDeletion: Sendable {
    /// Both backups with their numbers of keys.
    package let words: String

    /// Whether more than half of the keys are gone: at least ten, or three if none is left.
    static func isOne(from before: Int64, to after: Int64) -> Bool {
        let lost = before - after
        return lost > after && lost >= (after == 0 ? 3 : 10)
    }

    /// Nil unless the numbers of keys show a mass deletion.
    package init?(from before: (path: String, keys: Int64), to after: (path: String, keys: Int64)) {
        guard Self.isOne(from: before.keys, to: after.keys) else { return nil }
        words =
            "\(before.path) has \(HumanValue.count(Int(before.keys), "key")) without a lease, and \(after.path) has \(after.keys)"
    }
}

/// Finds out how many keys without a lease backups have, and reads a database only if nothing has recorded that.
package struct KeyCounts {
    private let stores: BackupStores
    private var known: [String: Int64?] = [:]
    private var bytesLeft: Int64

    /// - Parameter mostBytes: no further database is read after files of this total size.
    package init(_ stores: BackupStores, reading mostBytes: Int64 = .max) {
        self.stores = stores
        bytesLeft = mostBytes
    }

    /// Nil if it is unknown, as for an encrypted or remote backup of another program.
    package mutating func count(in backup: BackupIdentity) async -> Int64? {
        if let count = backup.permanentKeys { return count }
        if let count = known[backup.path] { return count }
        guard let path = stores.path(of: BackupAddress(backup.path)), bytesLeft > 0 else { return nil }
        bytesLeft -= FileFacts(path)?.bytes ?? 0
        let count = await BlockingThread.run { try? EtcdDatabase(path: path).permanentKeys() }
        known[backup.path] = .some(count)
        return count
    }
}
