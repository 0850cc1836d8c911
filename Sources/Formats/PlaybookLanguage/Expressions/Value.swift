/// A value that an expression can have.
package enum Value: Sendable, Hashable {
    case bool(Bool)
    case integer(Int64)
    case number(Double)
    case size(ByteSize)
    case duration(PlaybookDuration)
    case percent(Percent)
    case string(String)
    case bytes([UInt8])
    /// Bytes of the cluster that no expression can use, by their number.
    case omitted(Int)
    case list([Value])
    case record([String: Value])
}

extension Value {
    package var type: ValueType {
        switch self {
        case .bool: .bool
        case .integer: .integer
        case .number: .number
        case .size: .size
        case .duration: .duration
        case .percent: .percent
        case .string: .string
        case .bytes, .omitted: .bytes
        case .list(let items): .list(items.first?.type ?? .anything)
        case .record(let fields): .record(RecordType(fields.mapValues { FieldType($0.type) }))
        }
    }

    /// The value in a sentence or a mixed text; nil for lists and records, which cannot be part of a text.
    package var text: String? {
        switch self {
        case .bool(let value): value ? "true" : "false"
        case .integer(let value): String(value)
        case .number(let value): Percent.decimal(value)
        case .size(let value): value.description
        case .duration(let value): value.description
        case .percent(let value): value.description
        case .string(let value): value
        case .bytes(let value): String(validating: value, as: UTF8.self)
        case .omitted, .list, .record: nil
        }
    }
}

/// The type of a value, for checking expressions and declaring outputs.
package indirect enum ValueType: Sendable, Hashable {
    case bool, integer, number, size, duration, percent, string, bytes
    case list(ValueType)
    case record(RecordType)
    /// An empty list literal, whose element type is unknown.
    case anything
}

/// The fields of a record, by name.
package struct RecordType: Sendable, Hashable {
    package var fields: [String: FieldType]

    package init(_ fields: [String: FieldType]) { self.fields = fields }
}

/// The declaration of a field.
package struct FieldType: Sendable, Hashable {
    package var type: ValueType
    /// Why a value may be missing although its name is valid; nil if it never is.
    package var mayBeMissing: String?
    /// The possible strings; nil for any.
    package var choices: [String]?
    /// Whether an item, or an input of a called playbook, gets its value from the cluster or from a step.
    var isFromRun = false

    package init(_ type: ValueType, mayBeMissing: String? = nil, choices: [String]? = nil) {
        self.type = type
        self.mayBeMissing = mayBeMissing
        self.choices = choices
    }
}

extension ValueType: CustomStringConvertible {
    package var description: String {
        switch self {
        case .bool: "boolean"
        case .integer: "integer"
        case .number: "number"
        case .size: "size"
        case .duration: "duration"
        case .percent: "percent"
        case .string: "string"
        case .bytes: "bytes"
        case .list(.anything): "list"
        case .list(let element): "list of \(element)"
        case .record: "record"
        case .anything: "anything"
        }
    }

    /// The type with its article, for a sentence: "an integer".
    package var inWords: String {
        switch self {
        case .integer: "an integer"
        case .bytes: "text or bytes"
        case .anything: description
        case .list(let element) where element != .anything: "a list of \(element.plural)"
        default: "a \(description)"
        }
    }

    private var plural: String {
        switch self {
        case .bytes, .anything: description
        case .list(let element) where element != .anything: "lists of \(element.plural)"
        default: "\(description)s"
        }
    }

    /// Whether a value of this type can be used as `wanted`.
    package func fits(_ wanted: ValueType) -> Bool {
        switch (self, wanted) {
        case (.anything, _), (_, .anything): true
        case (.integer, .number), (.string, .bytes): true
        case (.list(let own), .list(let other)): own.fits(other)
        case (.record, .record): true
        default: self == wanted
        }
    }
}
