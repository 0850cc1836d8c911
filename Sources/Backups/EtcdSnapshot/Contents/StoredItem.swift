import ProtobufFields

/// An item of the bucket `key`: a change of one key. It is valid only during the call that it is passed to.
package struct StoredItem {
    /// The revision, which all changes of a transaction share.
    package var revision: Int64
    /// Which of the transaction's changes it is, counted from 0.
    var subRevision: Int64
    /// Whether the key was deleted.
    package var isDeletion: Bool
    package var key: UnsafeRawBufferPointer
    package var value = UnsafeRawBufferPointer(start: nil, count: 0)
    package var createRevision: Int64 = 0
    package var version: Int64 = 0
    package var lease: Int64 = 0
    /// How many bytes the item takes in the database, with its revision.
    var size: Int

    /// Nil if it is not what etcd writes.
    init?(_ item: BoltPage.Item) {
        guard let position = RevisionBytes(item.key) else { return nil }
        revision = position.revision
        subRevision = position.subRevision
        isDeletion = position.isDeletion
        size = item.bytes.count
        key = UnsafeRawBufferPointer(start: nil, count: 0)
        var fields = MessageFields(item.value)
        while let (number, field) = fields.next() {
            switch (number, field) {
            case (1, .bytes(let bytes)): key = bytes
            case (2, .integer(let number)): createRevision = Int64(bitPattern: number)
            case (4, .integer(let number)): version = Int64(bitPattern: number)
            case (5, .bytes(let bytes)): value = bytes
            case (6, .integer(let number)): lease = Int64(bitPattern: number)
            default: break
            }
        }
        guard !fields.isDamaged else { return nil }
    }
}

/// The key of an item in the bucket `key`: a revision, and whether it deleted something.
struct RevisionBytes {
    /// The revision, which all changes of a transaction share.
    var revision: Int64
    /// Which of the transaction's changes it is, counted from 0.
    var subRevision: Int64
    var isDeletion: Bool

    static let size = 17

    /// Nil if the bytes are not what etcd writes.
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count == Self.size || bytes.count == Self.size + 1, bytes[8] == UInt8(ascii: "_") else {
            return nil
        }
        isDeletion = bytes.count > Self.size
        guard !isDeletion || bytes[Self.size] == Self.deletion else { return nil }
        revision = Int64(bitPattern: bytes.bigInteger64(at: 0))
        subRevision = Int64(bitPattern: bytes.bigInteger64(at: 9))
        guard revision >= 0, subRevision >= 0 else { return nil }
    }

    /// What follows the bytes of a revision in which a key was deleted.
    static let deletion = UInt8(ascii: "t")

    /// The bytes of a revision's first change, or of a later one.
    static func bytes(_ revision: Int64, sub: Int64 = 0) -> [UInt8] {
        var writer = ByteWriter()
        writer.addBig64(UInt64(bitPattern: revision))
        writer.add(UInt8(ascii: "_"))
        writer.addBig64(UInt64(bitPattern: sub))
        return writer.bytes
    }
}

/// The revision up to which history was compacted, in the bucket `meta`.
enum CompactRevision {
    /// Set when a compaction begins; a server that starts completes it.
    static let scheduled = "scheduledCompactRev"
    /// Set when it has ended.
    static let finished = "finishedCompactRev"

    /// Nil if the item is about something else.
    static func read(_ item: BoltPage.Item) -> Int64? {
        guard item.key.elementsEqual(scheduled.utf8) || item.key.elementsEqual(finished.utf8) else { return nil }
        return RevisionBytes(item.value)?.revision
    }
}

/// A top-level bucket of a database.
struct DatabaseBucket {
    /// The buckets that this library reads.
    enum Kind: String, CaseIterable {
        case key, meta, cluster, members, alarm, auth, authUsers, authRoles, lease
        case membersRemoved = "members_removed"
    }

    let name: [UInt8]
    /// Where its tree is, or all of its items if they are few.
    let value: [UInt8]
    /// Nil for another bucket.
    let kind: Kind?

    init(name: [UInt8], value: [UInt8]) {
        self.name = name
        self.value = value
        kind = Kind(rawValue: String(decoding: name, as: UTF8.self))
    }

    var title: String { String(decoding: name, as: UTF8.self) }
}
