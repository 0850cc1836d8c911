/// A field of a record that only the renderers read. JSON and journals omit it, but the redactor's copy keeps it.
@propertyWrapper
package struct Unpublished<Value: Sendable & Hashable & Codable>: Sendable, Hashable, Codable {
    package var wrappedValue: Value?

    package init(wrappedValue: Value? = nil) { self.wrappedValue = wrappedValue }
}

/// The value of such a field while it is encoded.
struct UnpublishedValue: Encodable {
    let value: any Encodable

    func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
}

// The synthesised coding uses these functions.
extension KeyedEncodingContainer {
    package mutating func encode<Value>(_ field: Unpublished<Value>, forKey key: Key) throws {
        if let value = field.wrappedValue { try encode(UnpublishedValue(value: value), forKey: key) }
    }
}

extension KeyedDecodingContainer {
    package func decode<Value>(_ type: Unpublished<Value>.Type, forKey key: Key) throws -> Unpublished<Value> {
        Unpublished(wrappedValue: try decodeIfPresent(Value.self, forKey: key))
    }
}
