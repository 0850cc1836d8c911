import FoundationEssentials

extension EtcdClient {
    /// Reads one key, and decodes its value from JSON.
    ///
    /// ```swift
    /// let limits = try await client.get("limits/shop", json: Limits.self)
    /// ```
    ///
    /// - Returns: the value; `nil` if the key does not exist.
    /// - Throws: ``UndecodableValue`` if the value does not fit the type, and ``EtcdError`` if the call fails.
    public func get<Value: Decodable>(
        _ key: some EtcdBytes, json type: Value.Type, options: CallOptions = .default
    ) async throws -> Value? {
        guard let pair = try await get(key, options: options) else { return nil }
        do { return try JSONDecoder().decode(type, from: Data(pair.value)) } catch {
            throw UndecodableValue(key: pair.keyText, underlying: error)
        }
    }

    /// Writes a key, with a value that is encoded as JSON.
    ///
    /// - Parameters:
    ///   - key: The key to write.
    ///   - value: Its new value. The fields are sorted by name.
    ///   - lease: The lease that the key ends with; 0 for none.
    ///   - options: Time limit, endpoint and retries of the call.
    /// - Throws: `EncodingError` before anything is sent, and ``EtcdError`` if the call fails.
    @discardableResult
    public func put(
        _ key: some EtcdBytes, json value: some Encodable, lease: Int64 = 0, options: CallOptions = .default
    ) async throws -> PutResponse {
        try await put(key, encoded(value), lease: lease, options: options)
    }
}

extension Txn.Operation {
    /// Writes a key, with a value that is encoded as JSON.
    public static func put(_ key: some EtcdBytes, json value: some Encodable, lease: Int64 = 0) throws -> Self {
        .put(key, try encoded(value), lease: lease)
    }
}

private func encoded(_ value: some Encodable) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return [UInt8](try encoder.encode(value))
}

/// The value of a key does not fit the type that it is read as.
public struct UndecodableValue: Error, Sendable, CustomStringConvertible {
    /// The whole key.
    public let key: String
    /// The error of the decoder. It can quote the value, which may be a secret.
    public let underlying: any Error

    package init(key: String, underlying: any Error) {
        self.key = key
        self.underlying = underlying
    }

    /// The key and the faulty field, without the value.
    public var description: String { "the value of \"\(key)\" cannot be decoded\(cause); write a valid value" }

    private var cause: String {
        switch underlying as? DecodingError {
        case .keyNotFound(let field, let context): ": \(name(context.codingPath + [field])) is missing"
        case .valueNotFound(_, let context): ": \(name(context.codingPath)) is null"
        case .typeMismatch(let type, let context): ": \(name(context.codingPath)) is not of the type \(type)"
        case .dataCorrupted(let context) where !context.codingPath.isEmpty: ": \(name(context.codingPath)) is invalid"
        case .dataCorrupted: ": it is not valid JSON for its type"
        default: ""
        }
    }

    private func name(_ path: [any CodingKey]) -> String {
        path.isEmpty ? "it" : "the field \"\(path.map(\.stringValue).joined(separator: "."))\""
    }
}
