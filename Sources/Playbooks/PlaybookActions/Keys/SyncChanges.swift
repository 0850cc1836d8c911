import ClusterBackup
import Digests
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// The changes that make the keys under a prefix equal to a file.
struct SyncChanges: Sendable {
    var difference = MirrorDifference(revision: 0)
    /// Each change; nil if there are too many to list, or to keep in memory.
    private(set) var writes: [MirrorWrite]? = []
    private var bytes = 0
    /// The numbers of changes by the start of their keys, up to the first slash after the prefix.
    private var parts: [[UInt8]: Part] = [:]
    /// The first deleted key that only continues the last name of the prefix, as `/config-old` does for `/config`.
    private var otherName: [UInt8]?
    /// The digests of what is written, and of the keys that are deleted.
    private var digests = (written: PairsDigest(), deleted: [UInt8]())
    private let prefix: [UInt8]
    private let showsValues: Bool
    /// The keys whose values are not shown even then.
    private let secretKeys: Set<[UInt8]>
    /// Those of them with named secrets, which no digest has either.
    var unhashedKeys: Set<[UInt8]> = []
    /// Whether the values of deleted keys are shown, too.
    var showsDeletedValues = false
    /// The templates and the JSON values with secrets, by their keys.
    var documents: [[UInt8]: KeyContent] = [:]
    var decrypted = DecryptedKeys.listed([])
    /// The leases of the file that the cluster does not have, and what the step does with their keys.
    var missingLeases: Set<Int64> = []
    var missingLease = MissingLease.fail

    private struct Part {
        var added = 0
        var changed = 0
        var deleted = 0
        var sum: Int { added + changed + deleted }
    }

    init(below prefix: [UInt8], showsValues: Bool, hiding secretKeys: Set<[UInt8]> = []) {
        self.prefix = prefix
        self.showsValues = showsValues
        self.secretKeys = secretKeys
    }

    /// Adds some changes, in the order of the keys.
    mutating func add(_ some: [MirrorWrite]) {
        for write in some {
            let rest = write.key.dropFirst(prefix.count)
            let name = rest.firstIndex(of: Self.slash).map { rest[...$0] } ?? []
            var part = parts[prefix + name, default: Part()]
            switch (write.found, write.value) {
            case (nil, _): part.added += 1
            case (_, nil): part.deleted += 1
            default: part.changed += 1
            }
            parts[prefix + name] = part
            if let value = write.value {
                digests.written.add(write.key, unhashedKeys.contains(write.key) ? [] : value)
            } else {
                digests.deleted = SHA256Hasher.hash(digests.deleted + write.key)
                if otherName == nil, prefix.contains(Self.slash), prefix.last != Self.slash, let next = rest.first,
                    next != Self.slash
                {
                    otherName = write.key
                }
            }
            bytes += write.bytes
            writes?.append(write)
        }
        if writes?.count ?? 0 > Self.mostListed || bytes > Self.mostBytes { writes = nil }
    }

    /// One effect for each change; if there are too many, one for all writes and one for all deletions.
    func effects(in range: KeyRange) -> [Effect] {
        if let writes { return writes.map { effect($0).namingPaths(of: documents[$0.key], replacing: $0.found) } }
        var effects: [Effect] = []
        if difference.writes > 0 {
            var written = difference.written
            for index in written.entries.indices where unhashedKeys.contains(written.entries[index].key) {
                written.entries[index].value = nil
            }
            effects.append(
                Effect(
                    Self.writing, .keysWritten(KeyText(range.key), end: KeyText(range.rangeEnd)),
                    before: difference.replaced == 0
                        ? nil : "\(KeyWords.count(difference.replaced)) with another value",
                    after: KeyWords.count(difference.writes), value: digests.written.value,
                    contents: .init(
                        oldRevision: difference.newestReplaced, keys: written,
                        counts: [difference.replaced, difference.writes])))
        }
        if difference.surplus > 0 {
            effects.append(
                Effect(
                    Self.deleting, range.deletion, before: KeyWords.count(difference.surplus),
                    value: ValueDigest(digests.deleted),
                    contents: .init(
                        oldRevision: difference.newestSurplus, keys: difference.deleted, counts: [difference.surplus])))
        }
        return effects
    }

    func effect(_ write: MirrorWrite) -> Effect {
        let key = KeyText(write.key)
        guard let value = write.value else {
            return .deletion(of: write.found ?? KeyValue(key: write.key, value: []), showsValues: showsDeletedValues)
        }
        if unhashedKeys.contains(write.key) {
            return .secretWrite("put:\(key)", of: KeyValue(key: write.key, value: []), replacing: write.found)
        }
        var words = KeyWords.change(from: write.found, to: KeyValue(key: write.key, value: value, lease: write.lease))
        var contents = Effect.Contents(replacing: write.found, with: value, lease: write.lease)
        contents.isSecret = secretKeys.contains(write.key)
        if showsValues, !contents.isSecret, let after = KeyWords.shown(value) {
            let before = write.found.map { KeyWords.shown($0.value) }
            if before != .some(nil) { words = (before ?? nil, after) }
        }
        return Effect(
            "put:\(key)", .key(key), before: words.before, after: words.after, value: ValueDigest(of: value),
            contents: contents)
    }

    var notes: [StepNote] {
        var notes: [StepNote] = []
        if let otherName {
            notes.append(
                """
                the prefix \(KeyText(prefix)) also selects \(KeyText(otherName)); to select only the keys under that \
                path, write \(KeyText(prefix + [Self.slash]))
                """)
        }
        guard difference.writes + difference.surplus > Self.mostShown, parts.count > 1 else { return notes }
        let largest = parts.sorted { ($1.value.sum, $0.key.count) < ($0.value.sum, $1.key.count) }
        notes += largest.prefix(Self.mostParts).map { start, part in
            "\(KeyText(start)): \(part.added) added, \(part.changed) changed, \(part.deleted) deleted"
        }
        let rest = largest.dropFirst(Self.mostParts)
        if !rest.isEmpty {
            notes.append("\(rest.count) other prefixes: \(rest.reduce(0) { $0 + $1.value.sum }) changes")
        }
        return notes
    }

    static let writing = "write"
    static let deleting = "delete"
    private static let slash = UInt8(ascii: "/")
    private static let mostListed = 1_000
    private static let mostBytes = 64 << 20
    /// Reports list this number of changes.
    private static let mostShown = 50
    private static let mostParts = 20
}

extension Effect {
    /// The deletion of one of several keys. Unlike that of a single key in a step, it must be confirmed.
    static func deletion(of pair: KeyValue, showsValues: Bool = false) -> Effect {
        let key = KeyText(pair.key)
        return Effect(
            "delete:\(key)", .keys(key, end: KeyText(pair.key + [0])),
            before: (showsValues ? KeyWords.shown(pair.value) : nil) ?? KeyWords.size(pair),
            contents: .init(replacing: pair, with: nil))
    }
}

extension ValueDigest {
    fileprivate init(_ digest: [UInt8]) { self.init { digest.hexadecimal } }
}
