import EtcdClient

/// The keys that the earlier steps of a plan write and delete. It lies over a base that has all other keys.
struct KeyOverlay: Sendable {
    struct Entry: Sendable {
        /// Nil if the key is deleted.
        var pair: KeyValue?
        /// Whether the base has the key, outside of the deleted ranges.
        var hidesBase: Bool
    }

    private var entries: [[UInt8]: Entry] = [:]
    private var deleted: [KeyRange] = []

    var isEmpty: Bool { entries.isEmpty && deleted.isEmpty }

    mutating func put(_ pair: KeyValue, replacing found: KeyValue?) {
        let inBase = isInDeletedRange(pair.key) ? nil : found
        let entry = entries[pair.key] ?? Entry(pair: inBase, hidesBase: inBase != nil)
        var pair = pair
        pair.createRevision = entry.pair?.createRevision ?? Placeholder.revision
        pair.modRevision = Placeholder.revision
        pair.version = (entry.pair?.version ?? 0) &+ 1
        entries[pair.key] = Entry(pair: pair, hidesBase: entry.hidesBase)
    }

    mutating func delete(_ range: KeyRange) {
        guard range.isSingleKey else {
            entries = entries.filter { !range.contains($0.key) }
            return deleted.append(range)
        }
        entries[range.key] = Entry(pair: nil, hidesBase: entries[range.key]?.hidesBase ?? !isInDeletedRange(range.key))
    }

    /// Whether the base's answer for this key does not count.
    func covers(_ key: [UInt8]) -> Bool { entries[key] != nil || isInDeletedRange(key) }

    /// The pair of a key that the overlay covers; nil if it is deleted.
    func pair(of key: [UInt8]) -> KeyValue? { entries[key]?.pair }

    func changes(_ range: KeyRange) -> Bool {
        guard !range.isSingleKey else { return covers(range.key) }
        return deleted.contains { $0.overlaps(range) } || entries.keys.contains { range.contains($0) }
    }

    func entries(in range: KeyRange) -> [Entry] {
        guard !range.isSingleKey else { return entries[range.key].map { [$0] } ?? [] }
        return entries.filter { range.contains($0.key) }.map(\.value)
    }

    /// The parts of a range that are not deleted as a whole, in their order.
    func remainder(of range: KeyRange) -> [KeyRange] {
        deleted.reduce([range]) { parts, gone in parts.flatMap { $0.without(gone) } }
    }

    private func isInDeletedRange(_ key: [UInt8]) -> Bool { deleted.contains { $0.contains(key) } }
}

extension KeyRange {
    /// The parts of this range that are outside of another one, in their order.
    func without(_ other: KeyRange) -> [KeyRange] {
        guard overlaps(other) else { return [self] }
        guard !isSingleKey else { return [] }
        let before = key.lexicographicallyPrecedes(other.key) ? [KeyRange(key: key, rangeEnd: other.key)] : []
        let next = other.isSingleKey ? other.key + [0] : other.rangeEnd
        return other.isUnbounded || !contains(next) ? before : before + [KeyRange(key: next, rangeEnd: rangeEnd)]
    }
}
