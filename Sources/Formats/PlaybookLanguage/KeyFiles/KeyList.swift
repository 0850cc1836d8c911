import YAMLSyntax

/// Reads a list of mappings with `key`, `value` and perhaps `lease`, in one part or in several.
///
/// Items with `flags` come from `consul kv export`. Their values are in base64.
struct KeyList {
    private(set) var pairs = KeyPairs()
    /// Whether the first item has flags.
    private var isFromConsul: Bool?

    mutating func add(_ items: [Node]) throws(UnreadableKeys) {
        for item in items { pairs.append(try pair(item)) }
    }

    private mutating func pair(_ item: Node) throws(UnreadableKeys) -> KeyFile.Pair {
        guard let entries = item.entries else { throw UnreadableKeys("\(item.range.start): expected a mapping") }
        let hasFlags = item["flags"] != nil
        guard hasFlags == isFromConsul ?? hasFlags else { throw .mixedFlags(at: item) }
        isFromConsul = hasFlags
        let names = hasFlags ? Self.namesOfConsul : Self.names
        if let entry = entries.first(where: { !names.contains($0.key) }) {
            let allowed = hasFlags ? "key, flags, value, namespace and partition" : "key, value and lease"
            throw UnreadableKeys("\(entry.keyRange.start): unknown key \"\(entry.key)\"; allowed are \(allowed)")
        }
        guard let key = item["key"], let value = item["value"] else {
            throw UnreadableKeys("\(item.range.start): \(item["key"] == nil ? "key" : "value") is missing")
        }
        let pair = KeyFile.Pair(
            key: try KeyFile.bytes(key), value: hasFlags ? try Self.decoded(value) : try KeyFile.bytes(value),
            lease: try Self.lease(item["lease"]))
        guard !pair.key.isEmpty else { throw UnreadableKeys("\(key.range.start): the key must not be empty") }
        return pair
    }

    private static func lease(_ node: Node?) throws(UnreadableKeys) -> Int64 {
        guard let node else { return 0 }
        guard let lease = node.scalar.flatMap({ LeaseID(text: $0.text) }) else {
            throw UnreadableKeys("\(node.range.start): expected \(LeaseID.expected)")
        }
        return lease.id
    }

    /// Spaces and missing padding are refused, because much plain text would pass as base64 with them.
    private static func decoded(_ value: Node) throws(UnreadableKeys) -> [UInt8] {
        guard !value.isEmptyValue else { return [] }
        guard let text = value.scalar?.text, text.utf8.count.isMultiple(of: 4), !text.utf8.contains(0x20),
            let bytes = Base64.decode(text)
        else { throw .noBase64(at: value) }
        return bytes
    }

    private static let names = ["key", "value", "lease"]
    private static let namesOfConsul = ["key", "flags", "value", "namespace", "partition"]
}

extension UnreadableKeys {
    fileprivate static func mixedFlags(at item: Node) -> UnreadableKeys {
        UnreadableKeys(
            "\(item.range.start): only some items have flags, so the values can be text or base64, as Consul writes "
                + "them; give flags to all items, or to none")
    }

    fileprivate static func noBase64(at value: Node) -> UnreadableKeys {
        UnreadableKeys(
            "\(value.range.start): the item has flags, but its value is not base64, as Consul writes it; "
                + "encode the value, or remove flags from all items if the values are text")
    }
}
