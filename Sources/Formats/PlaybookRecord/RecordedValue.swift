package import PlaybookLanguage
import Synchronization
import YAMLSyntax

/// A value in a report. Bytes from the cluster are omitted unless the step has `show-values`.
package enum RecordedValue: Sendable, Hashable {
    case bool(Bool)
    case integer(Int64)
    case number(Double)
    /// Bytes.
    case size(Int64)
    /// Seconds.
    case duration(Double)
    /// 80 for `80%`.
    case percent(Double)
    case text(String)
    /// A value that is not shown, by its length in bytes.
    case hidden(Int)
    case list([RecordedValue])
    case record([String: RecordedValue])

    package init(_ value: Value, showingValues: Bool) {
        self =
            switch value {
            case .bool(let value): .bool(value)
            case .integer(let value): .integer(value)
            case .number(let value): .number(value)
            case .size(let value): .size(value.bytes)
            case .duration(let value): .duration(Double(value.nanoseconds) / 1e9)
            case .percent(let value): .percent(value.percentage)
            case .string(let value): .text(value)
            case .bytes(let value): showingValues ? .text(KeyText(value).description) : .hidden(value.count)
            case .omitted(let count): .hidden(count)
            case .list(let items): .list(items.map { Self($0, showingValues: showingValues) })
            case .record(let fields): .record(fields.mapValues { Self($0, showingValues: showingValues) })
            }
    }
}

extension RecordedValue: Codable {
    /// Sizes, durations and percentages become plain numbers; a value that is not shown becomes `{"hidden_bytes": n}`.
    package func encode(to encoder: any Encoder) throws {
        let value = encoder.userInfo.textChange.map(changingTexts) ?? self
        guard let copied = encoder.userInfo.copiedValues else { return try value.json.put(into: encoder) }
        try copied.add(value).encode(to: encoder)
    }

    package init(from decoder: any Decoder) throws {
        if let copied = decoder.userInfo.copiedValues {
            self = try copied.value(at: try Int(from: decoder))
            return
        }
        let container = try decoder.singleValueContainer()
        if let value = try? container.decode(Bool.self) {
            self = .bool(value)
        } else if let value = try? container.decode(Int64.self) {
            self = .integer(value)
        } else if let value = try? container.decode(Double.self) {
            self = .number(value)
        } else if let value = try? container.decode(String.self) {
            self = .text(value)
        } else if let items = try? container.decode([RecordedValue].self) {
            self = .list(items)
        } else {
            let fields = try container.decode([String: RecordedValue].self)
            guard fields.count == 1, case .integer(let count)? = fields[Self.hiddenKey] else {
                self = .record(fields)
                return
            }
            self = .hidden(Int(clamping: count))
        }
    }

    private static let hiddenKey = "hidden_bytes"

    private func changingTexts(_ change: (String) -> String) -> RecordedValue {
        switch self {
        case .text(let text): .text(change(text))
        case .list(let items): .list(items.map { $0.changingTexts(change) })
        case .record(let fields):
            .record(
                Dictionary(
                    fields.sorted { $0.key < $1.key }.map { (change($0.key), $0.value.changingTexts(change)) },
                    uniquingKeysWith: { first, _ in first }))
        default: self
        }
    }

    private var json: JSONValue {
        switch self {
        case .bool(let value): .bool(value)
        case .integer(let value), .size(let value): .number(value.description)
        case .number(let value), .duration(let value), .percent(let value): JSONValue(value)
        case .text(let value): .string(value)
        case .hidden(let count): .object([(Self.hiddenKey, .number(count.description))])
        case .list(let items): Self.json(of: items)
        case .record(let fields): .object(fields.sorted { $0.key < $1.key }.map { ($0.key, $0.value.json) })
        }
    }

    /// Hidden values of the same length share their memory, because a list can have millions.
    private static func json(of items: [RecordedValue]) -> JSONValue {
        var hidden: [Int: JSONValue] = [:]
        return .array(
            items.map { item in
                guard case .hidden(let count) = item else { return item.json }
                if hidden[count] == nil { hidden[count] = item.json }
                return hidden[count] ?? item.json
            })
    }
}

/// The values of a record that is encoded only to be decoded again. The JSON has their numbers, so they keep their types,
/// and a long list is neither written nor parsed.
final class CopiedValues: Sendable {
    private let values = Mutex<[any Sendable]>([])

    /// Returns the number of the value.
    func add(_ value: some Sendable) -> Int {
        values.withLock { values in
            values.append(value)
            return values.count - 1
        }
    }

    func value<Value>(at number: Int) throws -> Value {
        guard let value = values.withLock({ $0[number] }) as? Value else {
            throw DecodingError.typeMismatch(
                Value.self, .init(codingPath: [], debugDescription: "not the copied value"))
        }
        return value
    }
}

extension [CodingUserInfoKey: Any] {
    var copiedValues: CopiedValues? { CodingUserInfoKey.copy.flatMap { self[$0] as? CopiedValues } }
}

/// A value in a journal, with its type, so that it can be restored. Values that were read from the cluster are omitted
/// unless the step has `show-values`, and so are values that contain a secret.
///
/// It is not a ``RecordedValue``, because a resumed run needs the exact nanoseconds and bytes. The first line of a journal
/// may hold a saved plan with values of a report, so one decoder could not tell the two forms apart. A report shows a text
/// with a secret in part, and a journal must not store any of it.
package enum JournalValue: Sendable, Hashable {
    case bool(Bool)
    case integer(Int64)
    case number(Double)
    /// Bytes.
    case size(Int64)
    /// Nanoseconds.
    case duration(Int64)
    /// 80 for `80%`.
    case percent(Double)
    case text(String)
    case bytes([UInt8])
    /// A value that is not stored, by its length in bytes.
    case hidden(Int)
    case list([JournalValue])
    case record([String: JournalValue])

    package init(_ value: Value, showingValues: Bool) {
        self =
            switch value {
            case .bool(let value): .bool(value)
            case .integer(let value): .integer(value)
            case .number(let value): .number(value)
            case .size(let value): .size(value.bytes)
            case .duration(let value): .duration(value.nanoseconds)
            case .percent(let value): .percent(value.percentage)
            case .string(let value): .text(value)
            case .bytes(let value): showingValues ? .bytes(value) : .hidden(value.count)
            case .omitted(let count): .hidden(count)
            case .list(let items): .list(items.map { Self($0, showingValues: showingValues) })
            case .record(let fields): .record(fields.mapValues { Self($0, showingValues: showingValues) })
            }
    }

    /// The value itself; nil if a part of it is not stored.
    package var value: Value? {
        switch self {
        case .bool(let value): return .bool(value)
        case .integer(let value): return .integer(value)
        case .number(let value): return .number(value)
        case .size(let value): return .size(ByteSize(value))
        case .duration(let value): return .duration(PlaybookDuration(nanoseconds: value))
        case .percent(let value): return .percent(Percent(value))
        case .text(let value): return .string(value)
        case .bytes(let value): return .bytes(value)
        case .hidden: return nil
        case .list(let items):
            let values = items.compactMap(\.value)
            return values.count == items.count ? .list(values) : nil
        case .record(let fields):
            let values = fields.compactMapValues(\.value)
            return values.count == fields.count ? .record(values) : nil
        }
    }

    /// The value for reports.
    package var recorded: RecordedValue {
        switch self {
        case .bool(let value): .bool(value)
        case .integer(let value): .integer(value)
        case .number(let value): .number(value)
        case .size(let value): .size(value)
        case .duration(let value): .duration(Double(value) / 1e9)
        case .percent(let value): .percent(value)
        case .text(let value): .text(value)
        case .bytes(let value): .text(KeyText(value).description)
        case .hidden(let count): .hidden(count)
        case .list(let items): .list(items.map(\.recorded))
        case .record(let fields): .record(fields.mapValues(\.recorded))
        }
    }
}

extension JournalValue: Codable {
    private enum Key: String, CodingKey, CaseIterable {
        case bool, integer, number, size, duration, percent, text, bytes, hidden, list, record
        /// Long lists of texts, and of values that are not stored, without a name for each element.
        case texts, lengths
    }

    /// An object with one field, whose name is the type: `{"size": 4096}`. Bytes are encoded as base 64.
    ///
    /// A text that contains a secret is hidden completely, because a run cannot continue with a part of it.
    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Key.self)
        let change = encoder.userInfo.textChange
        func isClean(_ text: String) -> Bool { change.map { $0(text) == text } ?? true }
        switch self {
        case .text(let text) where !isClean(text): try object.encode(text.utf8.count, forKey: .hidden)
        case .bytes(let bytes) where !isClean(String(decoding: bytes, as: UTF8.self)):
            try object.encode(bytes.count, forKey: .hidden)
        case .record(let fields) where !fields.keys.allSatisfy(isClean):
            try object.encode(fields.keys.reduce(0) { $0 + $1.utf8.count }, forKey: .hidden)
        case .bool(let value): try object.encode(value, forKey: .bool)
        case .integer(let value): try object.encode(value, forKey: .integer)
        case .number(let value): try object.encode(value, forKey: .number)
        case .size(let value): try object.encode(value, forKey: .size)
        case .duration(let value): try object.encode(value, forKey: .duration)
        case .percent(let value): try object.encode(value, forKey: .percent)
        case .text(let value): try object.encode(value, forKey: .text)
        case .bytes(let value): try object.encode(Exact(wrappedValue: Base64.encode(value)), forKey: .bytes)
        case .hidden(let count): try object.encode(count, forKey: .hidden)
        case .list(let items):
            let texts = items.count > Self.fewItems ? items.texts : nil
            if let texts, texts.allSatisfy(isClean) {
                try object.encode(texts, forKey: .texts)
            } else if let lengths = items.count > Self.fewItems ? items.lengths : nil {
                try object.encode(lengths, forKey: .lengths)
            } else {
                try object.encode(items, forKey: .list)
            }
        case .record(let fields): try object.encode(fields, forKey: .record)
        }
    }

    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: Key.self)
        switch object.allKeys.first {
        case .bool: self = .bool(try object.decode(Bool.self, forKey: .bool))
        case .integer: self = .integer(try object.decode(Int64.self, forKey: .integer))
        case .number: self = .number(try object.decode(Double.self, forKey: .number))
        case .size: self = .size(try object.decode(Int64.self, forKey: .size))
        case .duration: self = .duration(try object.decode(Int64.self, forKey: .duration))
        case .percent: self = .percent(try object.decode(Double.self, forKey: .percent))
        case .text: self = .text(try object.decode(String.self, forKey: .text))
        case .bytes: self = .bytes(Base64.decode(try object.decode(String.self, forKey: .bytes)) ?? [])
        case .hidden: self = .hidden(try object.decode(Int.self, forKey: .hidden))
        case .list: self = .list(try object.decode([JournalValue].self, forKey: .list))
        case .record: self = .record(try object.decode([String: JournalValue].self, forKey: .record))
        case .texts: self = .list(try object.decode([String].self, forKey: .texts).map(Self.text))
        case .lengths: self = .list(try object.decode([Int].self, forKey: .lengths).map(Self.hidden))
        case nil:
            throw DecodingError.dataCorrupted(
                .init(codingPath: decoder.codingPath, debugDescription: "a value without a type"))
        }
    }

    private static let fewItems = 100
}

extension [JournalValue] {
    /// The elements, if all are texts.
    fileprivate var texts: [String]? {
        var texts: [String] = []
        for item in self {
            guard case .text(let text) = item else { return nil }
            texts.append(text)
        }
        return texts
    }

    /// The lengths of the elements, if none is stored.
    fileprivate var lengths: [Int]? {
        var lengths: [Int] = []
        for item in self {
            guard case .hidden(let length) = item else { return nil }
            lengths.append(length)
        }
        return lengths
    }
}
