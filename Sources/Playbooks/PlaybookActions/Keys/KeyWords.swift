package import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Text for keys and values in effects and messages. Only the size of a value is shown.
package enum KeyWords {
    /// `5B`, `5B, lease 694d71ddacfda227`.
    static func size(_ pair: KeyValue) -> String {
        let size =
            pair.value == Placeholder.value ? "a value \(Placeholder.words)" : "\(ByteSize(Int64(pair.value.count)))"
        return adding(lease: pair.lease, to: size)
    }

    fileprivate static func adding(lease: Int64, to value: String) -> String {
        guard lease != 0 else { return value }
        return "\(value), lease \(Placeholder.isID(lease) ? Placeholder.words : LeaseID(lease).text)"
    }

    /// The text for a pair before and after a write. The two texts differ if the pairs do.
    static func change(from found: KeyValue?, to written: KeyValue) -> (before: String?, after: String) {
        guard let found else { return (nil, size(written)) }
        let before = size(found)
        let after = size(written)
        guard before == after, written.value != Placeholder.value else { return (before, after) }
        return (before, found.value == written.value ? "\(after), written again" : "\(after), another value")
    }

    /// A short value in quotes, for steps that may show values; nil if it is long or not text.
    static func shown(_ value: [UInt8]) -> String? {
        let text = "\(KeyText(value))"
        return value.count <= 60 && !text.hasPrefix("hex:") ? "\"\(text)\"" : nil
    }

    /// `key a`, `prefix /a/`, `every key`, `from b on`, `a up to b`.
    package static func range(_ range: KeyRange) -> String {
        let key = KeyText(range.key)
        if range.isSingleKey { return "key \(key)" }
        if range == .all { return "every key" }
        if range.isUnbounded { return range == .prefix(range.key) ? "prefix \(key)" : "from \(key) onwards" }
        return range == .prefix(range.key) ? "prefix \(key)" : "\(key) up to \(KeyText(range.rangeEnd))"
    }

    static func count(_ count: Int64) -> String { count == 1 ? "1 key" : "\(count) keys" }
}

extension KeyRangeArgument {
    /// The range for the client.
    var range: KeyRange {
        switch keys {
        case .key(let key): .key(key)
        case .prefix(let prefix): .prefix(prefix)
        case .from(let key): .fromKey(key)
        case .range(let key, let end): .range(key, end)
        case nil: .key([])
        }
    }
}

extension KeyRange {
    /// The change that deletes the range.
    var deletion: Change { isSingleKey ? .key(KeyText(key)) : .keys(KeyText(key), end: KeyText(rangeEnd)) }
}

extension Effect {
    /// The write of a value with a secret. It has neither the old nor the new value, nor their sizes or hashes.
    static func secretWrite(_ id: String, of written: KeyValue, replacing found: KeyValue?) -> Effect {
        var contents = Contents(replacing: found, with: [], lease: written.lease)
        contents.old = nil
        contents.new = nil
        contents.facts = []
        contents.isSecret = true
        return Effect(
            id, .key(KeyText(written.key)),
            before: found.map { KeyWords.adding(lease: $0.lease, to: "a hidden value") },
            after: KeyWords.adding(lease: written.lease, to: "a value with a secret"), contents: contents)
    }

    /// The same write with the paths that it changes, if its value is a JSON document. It also marks a template.
    func namingPaths(of content: KeyContent?, replacing found: KeyValue?) -> Effect {
        var effect = self
        effect.contents.isTemplate = content?.isTemplate == true
        guard let content, content.isDocument else { return effect }
        effect.contents.document = content.change(from: found.map(DocumentChange.OldValue.init) ?? .absent)
        if content.bytes == nil, effect.contents.document?.mayBeEqual != false, found != nil {
            effect.certainty = .may("it cannot be compared without its secret")
        }
        return effect
    }
}

extension KeyContent {
    /// Whether ``Effect/namingPaths(of:replacing:)`` needs it.
    var isDocumentOrTemplate: Bool { isDocument || isTemplate }

    /// Whether a plan that reads no secrets can compare nothing of it.
    var isOpaque: Bool { hasSecret && !isDocument }
}

extension DocumentChange.OldValue {
    /// A recorded state fills its values with a byte that no text has, and the model has a placeholder for some.
    fileprivate init(_ found: KeyValue) {
        let isFilled = !found.value.isEmpty && found.value.allSatisfy { $0 >= 0xFE }
        self = isFilled || found.value == Placeholder.value ? .unknown : .bytes(found.value)
    }
}

extension KeyValue {
    /// The pair for the model of a plan, if its value has a secret. Later steps can then neither show nor hash it.
    var withoutSecret: KeyValue { KeyValue(key: key, value: Placeholder.value, lease: lease) }
}

extension Prediction {
    /// Notes which new values come from an encrypted file.
    mutating func mark(_ decrypted: DecryptedKeys) {
        for index in effects.indices { effects[index].contents.decrypted = decrypted }
    }
}

extension Effect.Contents {
    /// For a change of one key.
    ///
    /// - Parameters:
    ///   - found: the current pair; nil if the key does not exist.
    ///   - value: the new value; nil for a deletion.
    ///   - lease: the new lease.
    init(replacing found: KeyValue?, with value: [UInt8]?, lease: Int64 = 0) {
        let numbers: [Int64] = [Int64(found?.value.count ?? 0), found?.lease ?? 0, Int64(value?.count ?? 0), lease]
        self.init(old: found?.value, new: value, oldRevision: found?.modRevision ?? 0, counts: numbers)
        if value != nil { terms = ["lease=\(Placeholder.isID(lease) ? "new" : String(lease, radix: 16))"] }
    }

    /// For a change whose facts are numbers.
    init(old: [UInt8]? = nil, new: [UInt8]? = nil, oldRevision: Int64? = nil, keys: ChangedKeys? = nil, counts: [Int64])
    {
        self.init(old: old, new: new, oldRevision: oldRevision, keys: keys, facts: counts.map { String($0) })
    }
}

/// Counts keys, and remembers the first ones.
struct KeyTally: Sendable, Equatable {
    private(set) var count: Int64 = 0
    private var first: [String] = []
    private let mostNamed: Int

    init(naming mostNamed: Int = 10) { self.mostNamed = mostNamed }

    mutating func add(_ key: [UInt8]) {
        count += 1
        if first.count < mostNamed { first.append("\(KeyText(key))") }
    }

    /// `2 keys: /a, /b`.
    var words: String { KeyWords.count(count) + (first.isEmpty ? "" : ": " + names) }

    /// `/a, /b`.
    var names: String { first.joined(separator: ", ") + (count > first.count ? ", and more" : "") }
}
