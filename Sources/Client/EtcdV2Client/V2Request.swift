import CurlHTTP
import EtcdClient
import FoundationEssentials

/// One request of the v2 API, without the server that it goes to.
struct V2Request: Sendable {
    /// What the request does, for messages, in the words of etcdctl.
    var label: String
    var method: HTTPMethod
    /// The path and query, encoded.
    var path: String
    var body: [UInt8] = []
    var contentType: String?
    /// The body as it may be shown; nil if it may be shown unchanged.
    var bodyWithoutSecrets: String?

    /// Whether it can change something. Such a request is never sent twice.
    var isChange: Bool { method != .get }
}

extension V2Request {
    /// A request about a key: parameters go into the query, or into a form if the method has a body.
    static func key(
        _ label: String, _ method: HTTPMethod, _ key: V2Path, _ parameters: [V2Parameter] = []
    ) -> V2Request {
        let text = parameters.map(\.encoded).joined(separator: "&")
        var request = V2Request(label: label, method: method, path: "/v2/keys\(key.encoded)")
        // etcd reads a form only from the body of PUT and POST.
        if method == .put || method == .post {
            request.body = Array(text.utf8)
            request.contentType = "application/x-www-form-urlencoded"
        } else if !text.isEmpty {
            request.path += "?\(text)"
        }
        return request
    }

    /// A request about members, users or roles, whose body is JSON.
    ///
    /// - Parameter shown: The same value without its secrets; nil if it has none.
    static func json(
        _ label: String, _ method: HTTPMethod, _ path: String, _ value: (any Encodable)? = nil,
        shown: (any Encodable)? = nil
    ) -> V2Request {
        var request = V2Request(label: label, method: method, path: path)
        if let value {
            request.body = encoded(value)
            request.contentType = "application/json"
        }
        request.bodyWithoutSecrets = shown.map { String(decoding: encoded($0), as: UTF8.self) }
        return request
    }

    private static func encoded(_ value: any Encodable) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // Strings, numbers and lists of them always have a form in JSON.
        return (try? encoder.encode(value)).map(Array.init) ?? []
    }
}

/// A parameter of a request about a key.
struct V2Parameter: Sendable {
    var name: String
    var value: String

    init(_ name: String, _ value: some CustomStringConvertible) {
        self.name = name
        self.value = value.description
    }

    var encoded: String { "\(name)=\(value.percentEncoded())" }
}

/// What a server answered to a request that it accepted.
struct V2Answer: Sendable {
    var request: V2Request
    var endpoint: EtcdEndpoint
    var head: HTTPResponseHead
    var body: [UInt8]

    /// The body as a value.
    ///
    /// - Throws: `protocolError` if it is something else. A change was applied then, because the server accepted it.
    func decoded<Value: Decodable>(_ type: Value.Type = Value.self) throws(EtcdError) -> Value {
        do { return try JSONDecoder().decode(Value.self, from: Data(body)) } catch {
            throw EtcdError(
                .protocolError, "the response does not come from the v2 API",
                outcome: request.isChange ? .unknown : .refused, method: request.label, endpoint: endpoint,
                endpoints: [endpoint], underlying: error)
        }
    }
}
