import Digests
package import EtcdSnapshot
import SystemTools

/// What a backup says about itself where its content cannot be read: in the header of an encrypted file, in the
/// metadata of an object, and at the end of a compressed file.
package struct BackupNotes: Sendable, Equatable {
    /// The ids of the cluster's members.
    package var members: Set<UInt64>
    /// The revision that the backup contains at least.
    package var revision: Int64
    /// See `BackupIdentity.marks`.
    package var marks: Set<UInt64>
    /// How many keys without a lease the cluster had just before the snapshot; nil if they were not counted.
    package var permanentKeys: Int64?
    /// See `BackupIdentity.requested`.
    package var requested: Int64?

    package init(members: Set<UInt64>, revision: Int64, marks: Set<UInt64> = [], permanentKeys: Int64? = nil) {
        self.permanentKeys = permanentKeys
        self.marks = marks
        self.members = members
        self.revision = revision
    }

    /// Nil if they are not from ``fields``.
    init?(_ fields: [String: String]) {
        let members = fields["etcd-members"]?.split(separator: ",").map { UInt64($0, radix: 16) } ?? []
        guard !members.isEmpty, !members.contains(nil), let revision = fields["etcd-revision"].flatMap({ Int64($0) })
        else { return nil }
        self.init(
            members: Set(members.compactMap(\.self)), revision: revision,
            marks: Set(fields["etcd-marks"]?.split(separator: ",").compactMap { UInt64($0, radix: 16) } ?? []),
            permanentKeys: fields["etcd-permanent-keys"].flatMap { Int64($0) }.flatMap { $0 < 0 ? nil : $0 })
        requested = fields["etcd-requested"].flatMap { Int64($0) }.flatMap { $0 < 0 ? nil : $0 }
    }

    var fields: [String: String] {
        let lists = ["etcd-members": members, "etcd-marks": marks].filter { !$0.value.isEmpty }
        var fields = lists.mapValues { $0.sorted().map { String($0, radix: 16) }.joined(separator: ",") }
        fields["etcd-revision"] = "\(revision)"
        fields["etcd-permanent-keys"] = permanentKeys.map { "\($0)" }
        fields["etcd-requested"] = requested.map { "\($0)" }
        return fields
    }

    /// The same as words in a header.
    init?(words: [String]) {
        let pairs = words.compactMap { word in
            word.firstIndex(of: "=").map { (String(word[..<$0]), String(word[word.index(after: $0)...])) }
        }
        self.init(Dictionary(pairs, uniquingKeysWith: { first, _ in first }))
    }

    var words: [String] { fields.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" } }
}

/// A compressed snapshot ends with its notes, in a frame that zstd skips (RFC 8878, section 3.1.2). They have the checksum
/// of all bytes before them, so that a corrupt file has no notes, and does not take the place of a good backup.
extension BackupNotes {
    private static let magic: [UInt8] = [0x5E, 0x2A, 0x4D, 0x18]
    /// Version 2 has added `permanentKeys` and `requested`.
    private static let version = 2

    private static func heading(_ sum: CRC32C, version: Int = version) -> String {
        "etcd-playbook-notes=\(version) crc32c=\(sum.value) "
    }

    func frame(after sum: CRC32C) -> [UInt8] {
        let text = Array((Self.heading(sum) + words.joined(separator: " ") + "\n").utf8)
        return Self.magic + withUnsafeBytes(of: UInt32(text.count).littleEndian) { Array($0) } + text
    }

    /// Nil if the file does not end with such a frame; blocks.
    init?(endOf path: String) {
        let offset = max((FileFacts(path)?.bytes ?? 0) - 1024, 0)
        guard let file = try? OpenFile(path), let end = try? file.read(from: Int(offset), count: 1024), end.last == 10,
            let start = end.indices.last(where: { end[$0...].starts(with: Self.magic) })
        else { return nil }
        let text = String(decoding: end.dropFirst(start + 8).dropLast(), as: UTF8.self)
        var sum = CRC32C()
        let length = Int(offset) + start
        for store in stride(from: 0, to: length, by: 1 << 16) {
            guard let piece = try? file.read(from: store, count: min(1 << 16, length - store)) else { return nil }
            sum.update(piece)
        }
        guard (1...Self.version).contains(where: { text.hasPrefix(Self.heading(sum, version: $0)) }) else { return nil }
        self.init(words: text.split(separator: " ").map(String.init))
    }
}

/// A plain snapshot has no room for notes, so they are in an extended attribute, as long as the file keeps that.
extension BackupNotes {
    private static let attribute = ExtendedAttribute("user.etcd-playbook.notes")

    /// This call blocks.
    func attach(to path: String) {
        if let heading = Self.heading(of: path) {
            Self.attribute.write(heading + words.joined(separator: " "), to: path)
        }
    }

    /// Nil if the file has no such attribute; blocks.
    init?(attachedTo path: String) {
        guard let text = Self.attribute.read(from: path), let heading = Self.heading(of: path), text.hasPrefix(heading)
        else { return nil }
        self.init(words: text.split(separator: " ").map(String.init))
    }

    /// An attribute stays when its file is overwritten, so it names the file's last bytes, which are a checksum.
    private static func heading(of path: String) -> String? {
        guard let size = FileFacts(path)?.bytes, size >= 8,
            let end = try? OpenFile(path).read(from: Int(size) - 8, count: 8)
        else { return nil }
        return "etcd-playbook-notes=2 end=\(end.hexadecimal) "
    }
}

extension BackupIdentity {
    /// Adds what only the notes of a backup know.
    package mutating func complete(with notes: BackupNotes?) {
        permanentKeys = notes?.permanentKeys
        requested = notes?.requested
    }
}
