import FoundationEssentials
import ProtobufFields

/// The readable fields of a JSON document, or of an object of Kubernetes in protobuf. Without a schema, most fields of the
/// latter have only numbers.
package struct ObjectFields: Sendable {
    /// The paths and their values, in a stable order.
    package private(set) var all: [(path: String, value: String)] = []
    /// The kind of a Kubernetes object.
    package private(set) var kind: String?
    /// Nil for protobuf.
    package private(set) var json: JSONTree?

    /// Nil for any other value.
    package init?(_ value: [UInt8]) {
        if !value.starts(with: KubernetesObject.protobufMark) {
            guard let first = value.first(where: { $0 > 0x20 }), "{[".utf8.contains(first),
                let tree = try? JSONDecoder().decode(JSONTree.self, from: Data(value))
            else { return nil }
            json = tree
            all = tree.leaves(at: [])
            kind = all.first { $0.path == "kind" }?.value.filter { $0 != "\"" }
            return
        }
        let envelope = Self.fields(Array(value.dropFirst(4)))
        guard let type = envelope?.first(where: { $0.number == 1 }).flatMap({ Self.fields($0.bytes) }),
            let body = envelope?.first(where: { $0.number == 2 }).flatMap({ Self.fields($0.bytes) })
        else { return nil }
        kind = type.first { $0.number == 2 }.map { String(decoding: $0.bytes, as: UTF8.self) }
        add(body, below: "", depth: 0)
    }

    private typealias Field = (number: UInt64, bytes: [UInt8])

    /// Integers are given as text. Nil if it is no message.
    private static func fields(_ message: [UInt8]) -> [Field]? {
        message.withUnsafeBytes { bytes in
            var reader = MessageFields(bytes)
            var found = [Field]()
            while let (number, value) = reader.next() {
                switch value {
                case .bytes(let bytes): found.append((number, Array(bytes)))
                case .integer(let integer): found.append((number, Array("\(Int64(bitPattern: integer))".utf8)))
                case .other: return nil
                }
            }
            return reader.isDamaged ? nil : found
        }
    }

    private mutating func add(_ fields: [Field], below parent: String, depth: Int) {
        let top =
            ["ConfigMap": ["2": "data", "3": "binaryData"], "Secret": ["2": "data", "3": "type"]][kind ?? ""] ?? [:]
        for (number, bytes) in fields where !bytes.isEmpty {
            let path = top["\(parent)\(number)"] ?? Self.names["\(parent)\(number)"] ?? "\(parent)\(number)"
            if path == "metadata.managedFields" { continue }
            let inner = depth < 20 && (bytes[0] < 0x20 || Self.text(bytes) == nil) ? Self.fields(bytes) : nil
            if Self.maps.contains(path), let name = inner?.first {
                all.append(("\(path).\(Self.shown(name.bytes))", Self.shown(inner?.dropFirst().first?.bytes ?? [])))
            } else if let inner {
                add(inner, below: path + ".", depth: depth + 1)
            } else {
                all.append((path, Self.shown(bytes)))
            }
        }
    }

    private static func text(_ bytes: [UInt8]) -> String? {
        bytes.contains { $0 < 0x20 && ![9, 10, 13].contains($0) } ? nil : String(validating: bytes, as: UTF8.self)
    }

    private static func shown(_ bytes: [UInt8]) -> String {
        text(bytes)
            ?? "\(bytes.count) bytes, checksum \(String(bytes.reduce(UInt32(0)) { $0 &* 16_777_619 &+ UInt32($1) }, radix: 16))"
    }

    private static let maps = ["data", "binaryData", "metadata.labels", "metadata.annotations"]
    private static let names = [
        "1": "metadata", "metadata.1": "metadata.name", "metadata.3": "metadata.namespace",
        "metadata.5": "metadata.uid",
        "metadata.7": "metadata.generation", "metadata.8": "metadata.creationTimestamp",
        "metadata.9": "metadata.deletionTimestamp",
        "metadata.11": "metadata.labels", "metadata.12": "metadata.annotations",
        "metadata.13": "metadata.ownerReferences",
        "metadata.14": "metadata.finalizers", "metadata.17": "metadata.managedFields",
    ]
}

/// A JSON document, for comparing it with another one.
package enum JSONTree: Sendable, Hashable, Decodable {
    /// The text of a value without parts. It is bytes, because Swift takes some different strings for equal.
    case leaf([UInt8])
    case object([String: JSONTree])
    case array([JSONTree])

    /// Stands for a part that is nested too deeply, or a number that is too large.
    package static let unread = "(not compared)"

    package init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if decoder.codingPath.count > 32 {
            self = .leaf(Array(Self.unread.utf8))
        } else if let text = try? value.decode(String.self) {
            self = .leaf(Array("\"\(text)\"".utf8))
        } else if let fields = try? value.decode([String: JSONTree].self) {
            self = fields.isEmpty ? .leaf(Array("{}".utf8)) : .object(fields)
        } else if let items = try? value.decode([JSONTree].self) {
            self = items.isEmpty ? .leaf(Array("[]".utf8)) : .array(items)
        } else {
            let text = (try? value.decode(Decimal.self))?.description ?? (try? value.decode(Bool.self))?.description
            self = .leaf(Array((text ?? (value.decodeNil() ? "null" : Self.unread)).utf8))
        }
    }

    /// Its values with their paths, in a stable order.
    package func leaves(at path: [String]) -> [(path: String, value: String)] {
        switch self {
        case .leaf(let text): [(path.joined(separator: "."), String(decoding: text, as: UTF8.self))]
        case .object(let fields): fields.sorted { $0.key < $1.key }.flatMap { $0.value.leaves(at: path + [$0.key]) }
        case .array(let items): items.enumerated().flatMap { $0.element.leaves(at: path + ["\($0.offset)"]) }
        }
    }
}
