import Digests
package import EtcdClient
import PlaybookLanguage
package import PlaybookRecord

/// The digests with which a saved plan is bound to keys, values and terms. They are part of its format.
enum ReviewDigest {
    /// The same as the ``ValueDigest`` of a single write.
    static func ofValue(_ value: [UInt8]) -> String { SHA256Hasher.hash(value).hexadecimal }

    static func of(_ term: String) -> String { of(Array(term.utf8), value: nil) }

    /// - Parameter value: the digest of the key's value; nil for any value.
    static func of(_ key: [UInt8], value: String?) -> String {
        Array(SHA256Hasher.hash(Array("\(value ?? "") ".utf8) + key).prefix(12)).hexadecimal
    }
}

extension ChangedKeys {
    /// Beyond this number of keys, a saved plan is bound to their source as a whole.
    static let mostBound = 10_000

    /// Whether a saved plan is being made or run.
    package var isBound: Bool { limit == Self.mostBound }

    /// Adds the change of one key.
    ///
    /// - Parameters:
    ///   - value: the new value; nil for a deletion, or if it was not read.
    ///   - found: the pair that is overwritten or deleted; nil if there is none.
    ///   - origin: the key of this cluster that is copied, and when it was written.
    ///   - expiry: when the key that is copied expires.
    ///   - isShown: false if not even `--show-values` shows the values.
    package mutating func add(
        _ key: [UInt8], value: [UInt8]? = nil, found: KeyValue?, origin: (key: [UInt8], revision: Int64)? = nil,
        expiry: Expiry? = nil, isShown: Bool = true
    ) {
        count += 1
        largestValue = max(largestValue, value?.count ?? 0)
        guard entries.count < limit else { return }
        let value = value == Placeholder.value ? nil : value
        var entry = Entry(
            key: key, value: isBound ? value.map(ReviewDigest.ofValue) : nil, oldRevision: found?.modRevision ?? 0)
        entry.origin = origin
        entry.expiry = expiry
        if isShown, entries.count < Self.mostShown, value != nil {
            entry.shown = (found?.value == Placeholder.value ? nil : found?.value, value)
        }
        entries.append(entry)
    }
}

extension ChangedKeys.Entry {
    var digest: String { ReviewDigest.of(key, value: value) }
    var digestOfKey: String { ReviewDigest.of(key, value: nil) }
}

extension ClusterReader {
    /// Collects the keys of an effect that may have very many. It keeps only as many as anyone will look at.
    package var changedKeys: ChangedKeys { ChangedKeys(limit: context.demand.mostChangedKeys) }

    /// The name that a key has in the saved plan, which was made with another `run.id` and `run.stamp`.
    package func reviewedName(_ key: [UInt8]) -> [UInt8] { context.review.approval?.names.reviewed(key) ?? key }
}

extension Effect {
    /// What is approved one by one: each of its keys if all are known, or else nil for the effect as a whole.
    ///
    /// - Parameter isBound: whether the digests of values are needed.
    func parts(isBound: Bool) -> [ChangedKeys.Entry?] {
        if let keys = contents.keys, keys.isBound, keys.entries.count == keys.count { return keys.entries }
        guard let key = change.singleKey else { return [nil] }
        let isKnown = isBound && contents.new != Placeholder.value
        return [ChangedKeys.Entry(key: key, value: isKnown ? value?.text : nil, oldRevision: contents.oldRevision ?? 0)]
    }

    /// What a saved plan of version 2 is bound to, beside the change itself and the values.
    var digestOfFacts: String {
        let facts = JSONValue.array([.bool(before == nil), .bool(after == nil)] + contents.facts.map(JSONValue.string))
        return ReviewDigest.ofValue(Array(facts.line.utf8))
    }
}

extension Change {
    /// The keys that it writes or deletes; nil for other changes.
    var keyRange: KeyRange? {
        switch self {
        case .key(let key): .key(key.bytes)
        case .keys(let key, let end), .keysWritten(let key, let end): .range(key.bytes, end.bytes)
        default: nil
        }
    }

    /// Its key, if it changes exactly one.
    var singleKey: [UInt8]? { keyRange.flatMap { $0.isSingleKey || $0.rangeEnd == $0.key + [0] ? $0.key : nil } }

    var isOfAccess: Bool { if case .auth = self { true } else { false } }
}
