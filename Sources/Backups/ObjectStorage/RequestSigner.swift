import CurlHTTP
import Digests
import Glibc

/// What a store accepts as the proof of who sends a request.
package struct AccessKeys: Sendable, Equatable {
    package var id: String
    package var secret: String
    /// The token of keys that expire; nil for lasting ones.
    package var sessionToken: String?

    /// Drops a line break at the end of each part, as `echo` leaves it in a secret of Kubernetes.
    package init(id: String, secret: String, sessionToken: String? = nil) {
        self.id = id.withoutLineEnd
        self.secret = secret.withoutLineEnd
        self.sessionToken = sessionToken.flatMap { $0.isEmpty ? nil : $0.withoutLineEnd }
    }
}

/// Signs requests as Amazon S3 and STS expect it (Signature Version 4).
package struct RequestSigner: Sendable {
    package var keys: AccessKeys
    package var region: String
    private var service: String

    /// One request, with everything that its signature covers.
    package struct Request {
        package var method: String
        /// The path as it is sent: encoded once.
        package var path: String
        /// Names and values, not encoded.
        package var query: [(name: String, value: String)] = []
        /// Names in lower case; `host` and every `x-amz-…` must be among them.
        package var fields: [(name: String, value: String)] = []
        /// The SHA-256 of the body, in hexadecimal; `UNSIGNED-PAYLOAD` if the signature does not cover it.
        package var bodyDigest: String

        package init(
            method: String, path: String, query: [(name: String, value: String)] = [],
            fields: [(name: String, value: String)] = [], bodyDigest: String
        ) {
            self.method = method
            self.path = path
            self.query = query
            self.fields = fields
            self.bodyDigest = bodyDigest
        }
    }

    package init(keys: AccessKeys, region: String, service: String = "s3") {
        self.keys = keys
        self.region = region
        self.service = service
    }

    /// The value of the header `authorization`.
    ///
    /// - Parameter time: as in the header `x-amz-date`, for example `20130524T000000Z`.
    package func authorization(_ request: Request, at time: String) -> String {
        let fields = request.fields.sorted { $0.name < $1.name }
        let names = fields.map(\.name).joined(separator: ";")
        let lines = [
            request.method, request.path, Self.encodedQuery(request.query),
            fields.map { "\($0.name):\($0.value)\n" }.joined(), names, request.bodyDigest,
        ]
        let day = String(time.prefix(8))
        let scope = "\(day)/\(region)/\(service)/aws4_request"
        let digest = SHA256Hasher.hash(Array(lines.joined(separator: "\n").utf8)).hexadecimal
        let text = "AWS4-HMAC-SHA256\n\(time)\n\(scope)\n\(digest)"
        let key = [day, region, service, "aws4_request"].reduce(Array("AWS4\(keys.secret)".utf8)) { key, part in
            HMACSHA256.hash(Array(part.utf8), key: key)
        }
        let signature = HMACSHA256.hash(Array(text.utf8), key: key).hexadecimal
        return "AWS4-HMAC-SHA256 Credential=\(keys.id)/\(scope),SignedHeaders=\(names),Signature=\(signature)"
    }

    /// The query in the order and form that is signed, which is also how it is sent.
    static func encodedQuery(_ query: [(name: String, value: String)]) -> String {
        let encoded: [(String, String)] = query.map { ($0.name.percentEncoded(), $0.value.percentEncoded()) }
        return encoded.sorted(by: <).map { name, value in "\(name)=\(value)" }.joined(separator: "&")
    }

    /// A time as in the header `x-amz-date`.
    static func timestamp(_ seconds: Int) -> String {
        var time = time_t(seconds)
        var parts = tm()
        gmtime_r(&time, &parts)
        func padded(_ value: Int32, _ width: Int) -> String {
            let digits = String(value)
            return String(repeating: "0", count: max(0, width - digits.count)) + digits
        }
        return padded(parts.tm_year + 1900, 4) + padded(parts.tm_mon + 1, 2) + padded(parts.tm_mday, 2) + "T"
            + padded(parts.tm_hour, 2) + padded(parts.tm_min, 2) + padded(parts.tm_sec, 2) + "Z"
    }
}

extension String {
    /// Without line breaks at its end.
    var withoutLineEnd: String { lastIndex { !$0.isNewline }.map { String(self[...$0]) } ?? "" }
}
