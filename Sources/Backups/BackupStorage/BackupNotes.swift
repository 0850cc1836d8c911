import Digests
package import EtcdSnapshot
package import PlaybookRecord
import SystemTools

/// What a backup says about itself where its content cannot be read: in the header of an encrypted file, in the
/// metadata of an object, and at the end of a compressed file.
package struct BackupNotes: Sendable, Equatable {
    package var owner: BackupOwner
    /// The revision that the backup contains at least.
    package var revision: Int64
    /// How many keys without a lease the cluster had just before the snapshot; nil if they were not counted.
    package var permanentKeys: Int64?
    /// See `BackupIdentity.requested`.
    package var requested: Int64?
    /// The stamp of each other cluster's newest file in the series, so that the next run need not read every file to
    /// find these clusters. Nil if the run has not looked for them.
    package var otherClusters: [Timestamp]?

    package init(_ owner: BackupOwner, revision: Int64, permanentKeys: Int64? = nil) {
        self.owner = owner
        self.revision = revision
        self.permanentKeys = permanentKeys
    }

    /// Nil if they are not from ``fields``.
    init?(_ fields: [String: String]) {
        guard let owner = BackupOwner(fields: fields), let revision = fields["etcd-revision"].flatMap({ Int64($0) })
        else { return nil }
        self.init(
            owner, revision: revision,
            permanentKeys: fields["etcd-permanent-keys"].flatMap { Int64($0) }.flatMap { $0 < 0 ? nil : $0 })
        requested = fields["etcd-requested"].flatMap { Int64($0) }.flatMap { $0 < 0 ? nil : $0 }
        otherClusters = fields["etcd-others"]?.split(separator: ",").compactMap { Timestamp(stamp: $0) }
    }

    var fields: [String: String] {
        var fields = owner.fields
        fields["etcd-revision"] = "\(revision)"
        fields["etcd-permanent-keys"] = permanentKeys.map { "\($0)" }
        fields["etcd-requested"] = requested.map { "\($0)" }
        // An object has 2 KB for its metadata, and some stores drop an empty value.
        if let otherClusters, otherClusters.count <= 30 {
            fields["etcd-others"] = otherClusters.isEmpty ? "none" : otherClusters.map(\.stamp).joined(separator: ",")
        }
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
    /// Version 2 has added `permanentKeys` and `requested`, and version 3 the cluster ID, the context, the former
    /// members and `otherClusters`.
    private static let version = 3

    private static func heading(_ sum: CRC32C, version: Int = version) -> String {
        "etcd-playbook-notes=\(version) crc32c=\(sum.value) "
    }

    func frame(after sum: CRC32C) -> [UInt8] {
        let text = Array((Self.heading(sum) + words.joined(separator: " ") + "\n").utf8)
        return Self.magic + withUnsafeBytes(of: UInt32(text.count).littleEndian) { Array($0) } + text
    }

    /// Nil if the file does not end with such a frame; blocks.
    init?(endOf path: String) {
        let offset = max((FileFacts(path)?.bytes ?? 0) - 4096, 0)
        guard let file = try? OpenFile(path), let end = try? file.read(from: Int(offset), count: 4096), end.last == 10,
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
        guard let end = Self.end(of: path) else { return }
        Self.attribute.write("etcd-playbook-notes=\(Self.version) end=\(end) " + words.joined(separator: " "), to: path)
    }

    /// Nil if the file has no such attribute; blocks.
    init?(attachedTo path: String) {
        guard let text = Self.attribute.read(from: path), let end = Self.end(of: path),
            (2...Self.version).contains(where: { text.hasPrefix("etcd-playbook-notes=\($0) end=\(end) ") })
        else { return nil }
        self.init(words: text.split(separator: " ").map(String.init))
    }

    /// An attribute stays when its file is overwritten, so it names the file's last bytes, which are a checksum.
    private static func end(of path: String) -> String? {
        guard let size = FileFacts(path)?.bytes, size >= 8,
            let end = try? OpenFile(path).read(from: Int(size) - 8, count: 8)
        else { return nil }
        return end.hexadecimal
    }
}

extension BackupOwner {
    /// Nil if they are not from ``fields``.
    init?(fields: [String: String]) {
        func numbers(_ name: String) -> [UInt64?] {
            fields[name]?.split(separator: ",").map { UInt64($0, radix: 16) } ?? []
        }
        let members = numbers("etcd-members")
        self.init(
            cluster: fields["etcd-cluster"].flatMap { UInt64($0, radix: 16) }, members: Set(members.compactMap(\.self)),
            marks: Set(numbers("etcd-marks").compactMap(\.self)), context: fields["etcd-context"])
        formerMembers = numbers("etcd-former-members").compactMap(\.self)
        guard isKnown, !members.contains(nil) else { return nil }
    }

    /// As notes, adoptions and the records of retention store it.
    var fields: [String: String] {
        let lists = [
            "etcd-members": members.sorted(), "etcd-former-members": formerMembers, "etcd-marks": marks.sorted(),
        ]
        var fields = lists.filter { !$0.value.isEmpty }
            .mapValues { $0.map { String($0, radix: 16) }.joined(separator: ",") }
        fields["etcd-cluster"] = cluster.map { String($0, radix: 16) }
        fields["etcd-context"] = context
        return fields
    }
}

extension BackupIdentity {
    /// Adds what only the notes of a backup know.
    mutating func complete(with notes: BackupNotes?) {
        owner.cluster = notes?.owner.cluster
        owner.context = notes?.owner.context
        owner.formerMembers = notes?.owner.formerMembers ?? []
        // The database of etcd 3.5 can lack the client URLs, from which a mark is made.
        if let marks = notes?.owner.marks, !marks.isEmpty { owner.marks = marks }
        permanentKeys = notes?.permanentKeys
        requested = notes?.requested
    }
}
