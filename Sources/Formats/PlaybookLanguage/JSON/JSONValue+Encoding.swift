import YAMLSyntax

extension JSONValue {
    /// The JSON of `value`. A number that JSON cannot represent becomes null.
    ///
    /// - Parameter form: how strings are changed; nil for not at all.
    package init(encoding value: some Encodable, _ form: JSONForm? = nil) throws {
        self = try JSONSlot.encoded(value, form)
    }

    /// Makes this JSON the result of an encoder of `init(encoding:_:)`, which does not change its strings. For a long list,
    /// this is several times as fast as containers.
    package func put(into encoder: any Encoder) throws {
        guard let encoder = encoder as? JSONSlotEncoder else {
            throw EncodingError.invalidValue(self, .init(codingPath: [], debugDescription: "not JSONValue's encoder"))
        }
        encoder.slot.set(self)
    }
}

/// The destination of an encoded value; shared by the containers that fill it, but not by tasks.
private final class JSONSlot {
    /// A dictionary has no order, so its members are sorted by name.
    enum Kind { case value, array, object, dictionary }
    private var kind = Kind.object
    private var simple = JSONValue.null
    private var items: [JSONValue] = []
    private var members: [(name: String, value: JSONValue)] = []
    /// The items or members that containers have not filled yet, by index.
    private var open: [(index: Int, slot: JSONSlot)] = []
    let form: JSONForm?

    init(_ form: JSONForm?) { self.form = form }

    var value: JSONValue {
        switch kind {
        case .value: return simple
        case .array:
            for (index, slot) in open { items[index] = slot.value }
            return .array(items)
        case .object, .dictionary:
            for (index, slot) in open { members[index].value = slot.value }
            return .object(kind == .object ? members : members.sorted { $0.name < $1.name })
        }
    }

    var count: Int { items.count }

    func set(_ value: JSONValue) {
        kind = .value
        simple = value
    }

    func become(_ kind: Kind) { self.kind = kind }

    func append(_ value: JSONValue) { items.append(value) }

    func append() -> JSONSlot {
        let slot = JSONSlot(form)
        open.append((items.count, slot))
        items.append(.null)
        return slot
    }

    func put(_ name: String, _ value: JSONValue) { members.append((shown(name), value)) }

    func member(_ name: String) -> JSONSlot {
        let slot = JSONSlot(form)
        open.append((members.count, slot))
        members.append((shown(name), .null))
        return slot
    }

    /// The keys of a dictionary are strings from outside.
    private func shown(_ name: String) -> String { kind == .dictionary ? text(name) : name }

    func text(_ text: String) -> String { form.map { $0.changeText(text) } ?? text }

    static func encoded<Value: Encodable>(_ value: Value, _ form: JSONForm?) throws -> JSONValue {
        if let scalar = scalar(value) {
            guard let form, case .string(let text) = scalar else { return scalar }
            return .string(form.changeText(text))
        }
        let slot = JSONSlot(form?.inside(Value.self))
        try value.encode(to: JSONSlotEncoder(slot: slot))
        return slot.value
    }

    // Compare the type before casting, because a failed cast takes longer than encoding a number.
    private static func scalar<Value: Encodable>(_ value: Value) -> JSONValue? {
        if Value.self == String.self { return (value as? String).map { .string($0) } }
        if Value.self == Bool.self { return (value as? Bool).map { .bool($0) } }
        if Value.self == Int.self { return (value as? Int).map { .number($0.description) } }
        if Value.self == Int64.self { return (value as? Int64).map { .number($0.description) } }
        if Value.self == UInt64.self { return (value as? UInt64).map { .number($0.description) } }
        if Value.self == Int32.self { return (value as? Int32).map { .number($0.description) } }
        if Value.self == Double.self { return (value as? Double).map { JSONValue($0) } }
        return nil
    }
}

// Coding paths are not tracked, because encoding cannot fail because of a position.
private struct JSONSlotEncoder: Encoder {
    let slot: JSONSlot
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { slot.form?.userInfo ?? [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        // Declared keys never include this one, but a dictionary can have any.
        slot.become(Key(stringValue: "") == nil ? .object : .dictionary)
        return KeyedEncodingContainer(JSONObjectEncoder<Key>(slot: slot))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        slot.become(.array)
        return JSONArrayEncoder(slot: slot)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { JSONValueEncoder(slot: slot) }
}

private struct JSONObjectEncoder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let slot: JSONSlot
    var codingPath: [any CodingKey] { [] }

    func encodeNil(forKey key: Key) { slot.put(key.stringValue, .null) }

    func encode(_ value: String, forKey key: Key) { slot.put(key.stringValue, .string(slot.text(value))) }
    func encode(_ value: Bool, forKey key: Key) { slot.put(key.stringValue, .bool(value)) }
    func encode(_ value: Int, forKey key: Key) { slot.put(key.stringValue, .number(value.description)) }
    func encode(_ value: Int64, forKey key: Key) { slot.put(key.stringValue, .number(value.description)) }
    func encode(_ value: UInt64, forKey key: Key) { slot.put(key.stringValue, .number(value.description)) }
    func encode(_ value: Double, forKey key: Key) { slot.put(key.stringValue, JSONValue(value)) }

    func encode<Field: Encodable>(_ value: Field, forKey key: Key) throws {
        if Field.self == UnpublishedValue.self, slot.form?.userInfo.isCopy != true { return }
        slot.put(key.stringValue, try JSONSlot.encoded(value, slot.form))
    }

    func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key) -> KeyedEncodingContainer<
        Nested
    > {
        nested(key).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer { nested(key).unkeyedContainer() }

    func superEncoder() -> any Encoder { JSONSlotEncoder(slot: slot.member("super")) }

    func superEncoder(forKey key: Key) -> any Encoder { nested(key) }

    private func nested(_ key: Key) -> JSONSlotEncoder { JSONSlotEncoder(slot: slot.member(key.stringValue)) }
}

private struct JSONArrayEncoder: UnkeyedEncodingContainer {
    let slot: JSONSlot
    var codingPath: [any CodingKey] { [] }
    var count: Int { slot.count }

    func encodeNil() { slot.append(.null) }

    func encode(_ value: some Encodable) throws { slot.append(try JSONSlot.encoded(value, slot.form)) }

    func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
        superSlot().container(keyedBy: type)
    }

    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { superSlot().unkeyedContainer() }

    func superEncoder() -> any Encoder { superSlot() }

    private func superSlot() -> JSONSlotEncoder { JSONSlotEncoder(slot: slot.append()) }
}

private struct JSONValueEncoder: SingleValueEncodingContainer {
    let slot: JSONSlot
    var codingPath: [any CodingKey] { [] }

    func encodeNil() { slot.set(.null) }

    func encode(_ value: some Encodable) throws {
        // An integer uses only this container.
        slot.set(try (value as? any FixedWidthInteger).map { .number("\($0)") } ?? JSONSlot.encoded(value, slot.form))
    }

    func encode(_ value: String) { slot.set(.string(slot.text(value))) }
    func encode(_ value: Bool) { slot.set(.bool(value)) }
    func encode(_ value: Int64) { slot.set(.number(value.description)) }
    func encode(_ value: Double) { slot.set(JSONValue(value)) }
}
