import CurlHTTP
import Digests
import FoundationEssentials
package import ObjectStorage
import Synchronization

/// An object store on loopback with one bucket, in memory. It refuses requests that are not signed correctly, and bodies
/// that differ from their digests.
package final class BucketServer: Sendable {
    package struct Object: Sendable {
        package var bytes: [UInt8]
        /// The fields `x-amz-meta-…` that it was written with.
        package var metadata: [HTTPPair]
    }
    package typealias HTTPPair = (name: String, value: String)

    /// One request.
    package struct Request: Sendable {
        package var method: String
        /// The path without the bucket, decoded.
        package var name: String
        package var query: [String: String]
        package var fields: [String: String]
        package var body: [UInt8]
    }

    private struct State {
        var objects: [String: Object] = [:]
        var uploads: [String: (name: String, metadata: [HTTPPair], parts: [Int: [UInt8]])] = [:]
        var requests: [Request] = []
    }

    private final class Store: Sendable {
        let state = Mutex(State())
    }

    package static let bucket = "backups"
    package static let region = "eu-test-1"
    package static let keys = AccessKeys(id: "testkey", secret: "testsecret")

    private let store = Store()
    private let server: RawServer

    /// - Parameter fault: the response to send instead, such as `503 Slow Down`; nil for the right one. An empty text
    ///   closes the connection.
    package init(fault: @escaping @Sendable (Request) -> String? = { _ in nil }) throws {
        let store = store
        server = try RawServer { connection in
            while let head = connection.readHead() {
                guard let request = Self.request(head, connection) else { return }
                store.state.withLock { $0.requests.append(request.0) }
                if let status = fault(request.0) {
                    guard !status.isEmpty else { return }
                    connection.write("HTTP/1.1 \(status)\r\nContent-Length: 0\r\n\r\n")
                    continue
                }
                let problem = Self.problem(request.0, signed: request.1)
                let answer = problem ?? store.state.withLock { Self.answer(request.0, &$0) }
                let fields = answer.fields.map { "\($0.name): \($0.value)\r\n" }.joined()
                connection.write(
                    "HTTP/1.1 \(answer.status)\r\n\(fields)Content-Length: \(answer.body.count)\r\n\r\n")
                if request.0.method != "HEAD" { connection.write(answer.body) }
            }
        }
    }

    package var url: String { "http://127.0.0.1:\(server.port)" }
    package var objects: [String: Object] { store.state.withLock { $0.objects } }
    package var requests: [Request] { store.state.withLock { $0.requests } }
    /// How many uploads have begun and neither ended nor been removed.
    package var openUploads: Int { store.state.withLock { $0.uploads.count } }

    /// The variables that lead the command to this store.
    package var environment: [String: String] {
        [
            "AWS_ACCESS_KEY_ID": Self.keys.id, "AWS_SECRET_ACCESS_KEY": Self.keys.secret, "AWS_REGION": Self.region,
            "AWS_ENDPOINT_URL_S3": url,
        ]
    }

    /// A client with the right keys.
    package func client() throws -> Bucket {
        Bucket(try BucketSettings(name: Self.bucket, endpoint: url, region: Self.region, keys: Self.keys))
    }

    package func put(_ name: String, _ bytes: [UInt8], metadata: [HTTPPair] = []) {
        store.state.withLock { $0.objects[name] = Object(bytes: bytes, metadata: metadata) }
    }

    // MARK: Requests

    private static func request(_ head: String, _ connection: RawConnection) -> (Request, RequestSigner.Request)? {
        let lines = head.split(separator: "\r\n")
        let words = lines[0].split(separator: " ")
        let fields = Dictionary(
            lines.dropFirst().compactMap { line in
                line.firstIndex(of: ":").map {
                    (line[..<$0].lowercased(), String(line[line.index(after: $0)...].drop { $0 == " " }))
                }
            }, uniquingKeysWith: { first, _ in first })
        guard let body = connection.read(exactly: fields["content-length"].flatMap { Int($0) } ?? 0) else { return nil }
        let parts = words[1].split(separator: "?", maxSplits: 1)
        let query = (parts.count > 1 ? parts[1].split(separator: "&") : []).map { pair in
            let sides = pair.split(separator: "=", omittingEmptySubsequences: false).map { $0.urlDecoded }
            return (name: sides[0], value: sides.count > 1 ? sides[1] : "")
        }
        let names = fields["authorization"]?.firstMatch(of: /SignedHeaders=([^,]*)/)?.output.1.split(separator: ";")
        let signed = RequestSigner.Request(
            method: String(words[0]), path: String(parts[0]), query: query,
            fields: (names ?? []).map { (String($0), fields[String($0)] ?? "") },
            bodyDigest: fields["x-amz-content-sha256"] ?? "")
        let name = parts[0].dropFirst("/\(bucket)/".count).urlDecoded
        return (
            Request(
                method: signed.method, name: name,
                query: Dictionary(query.map { ($0.name, $0.value) }, uniquingKeysWith: { $1 }), fields: fields,
                body: body), signed
        )
    }

    private typealias Answer = (status: String, fields: [HTTPPair], body: [UInt8])

    private static func error(_ status: String, _ code: String) -> Answer {
        (status, [], Array("<Error><Code>\(code)</Code><Message>as the test wants it</Message></Error>".utf8))
    }

    private static func problem(_ request: Request, signed: RequestSigner.Request) -> Answer? {
        let expected = RequestSigner(keys: keys, region: region).authorization(
            signed, at: request.fields["x-amz-date"] ?? "")
        guard request.fields["authorization"] == expected else {
            return error("403 Forbidden", "SignatureDoesNotMatch")
        }
        // As Ceph does for every request, and Amazon S3 for the end of an upload that is called a web form.
        if request.fields["content-type"] != nil, !signed.fields.contains(where: { $0.name == "content-type" }) {
            return error("403 Forbidden", "SignatureDoesNotMatch")
        }
        // As Google Cloud Storage does.
        if ["POST", "PUT"].contains(request.method), request.fields["content-length"] == nil {
            return error("411 Length Required", "MissingContentLength")
        }
        // The signature covers a body through one digest or the other.
        let coversDigest = signed.fields.contains { $0.name == "content-md5" }
        let isUnsigned = signed.bodyDigest == "UNSIGNED-PAYLOAD" && coversDigest
        guard isUnsigned || signed.bodyDigest == SHA256Hasher.hash(request.body).hexadecimal else {
            return error("400 Bad Request", "XAmzContentSHA256Mismatch")
        }
        let digest = request.fields["content-md5"]
        if !request.body.isEmpty, digest != Data(MD5.hash(request.body)).base64EncodedString() {
            return error("400 Bad Request", "BadDigest")
        }
        return signed.path.hasPrefix("/\(bucket)/") ? nil : error("404 Not Found", "NoSuchBucket")
    }

    private static func answer(_ request: Request, _ state: inout State) -> Answer {
        let metadata = request.fields.filter { $0.key.hasPrefix("x-amz-meta-") }.map { (name: $0.key, value: $0.value) }
        if let id = request.query["uploadId"] { return part(of: id, request, &state) }
        switch request.method {
        case "GET" where request.name.isEmpty: return list(request.query, state.objects)
        case "GET", "HEAD":
            guard let object = state.objects[request.name] else { return error("404 Not Found", "NoSuchKey") }
            let tag: HTTPPair = ("ETag", "\"\(MD5.hash(object.bytes).hexadecimal)\"")
            guard let range = request.fields["range"]?.firstMatch(of: /bytes=([0-9]+)-([0-9]*)/)?.output else {
                return ("200 OK", object.metadata + [tag], object.bytes)
            }
            let start = Int(range.1) ?? 0
            let end = min(Int(range.2) ?? .max, object.bytes.count - 1)
            guard start <= end else { return error("416 Range Not Satisfiable", "InvalidRange") }
            let place: HTTPPair = ("Content-Range", "bytes \(start)-\(end)/\(object.bytes.count)")
            return ("206 Partial Content", object.metadata + [tag, place], Array(object.bytes[start...end]))
        case "PUT":
            if request.fields["if-none-match"] == "*", state.objects[request.name] != nil {
                return error("412 Precondition Failed", "PreconditionFailed")
            }
            state.objects[request.name] = Object(bytes: request.body, metadata: metadata)
            return ("200 OK", [], [])
        case "POST" where request.query["uploads"] != nil:
            let id = "upload-\(state.requests.count)"
            state.uploads[id] = (request.name, metadata, [:])
            return ("200 OK", [], Array("<Result><UploadId>\(id)</UploadId></Result>".utf8))
        case "DELETE":
            state.objects[request.name] = nil
            return ("204 No Content", [], [])
        default: return error("405 Method Not Allowed", "MethodNotAllowed")
        }
    }

    private static func part(of id: String, _ request: Request, _ state: inout State) -> Answer {
        guard let upload = state.uploads[id] else { return error("404 Not Found", "NoSuchUpload") }
        if let number = request.query["partNumber"].flatMap({ Int($0) }) {
            state.uploads[id]?.parts[number] = request.body
            return ("200 OK", [("ETag", "\"\(MD5.hash(request.body).hexadecimal)\"")], [])
        }
        defer { state.uploads[id] = nil }
        guard request.method == "POST" else { return ("204 No Content", [], []) }
        if request.fields["if-none-match"] == "*", state.objects[upload.name] != nil {
            return error("412 Precondition Failed", "PreconditionFailed")
        }
        let bytes = upload.parts.sorted { $0.key < $1.key }.flatMap(\.value)
        state.objects[upload.name] = Object(bytes: bytes, metadata: upload.metadata)
        return ("200 OK", [], Array("<Result></Result>".utf8))
    }

    /// Two objects on a page, so that every list has pages.
    private static func list(_ query: [String: String], _ objects: [String: Object]) -> Answer {
        let prefix = query["prefix"] ?? ""
        let start = query["continuation-token"] ?? ""
        let names = objects.keys.filter { $0.hasPrefix(prefix) && $0 > start }.sorted()
        let page = names.prefix(2)
        let entries = page.map { name in
            "<Contents><Key>\(name.percentEncoded(isPath: true))</Key><Size>\(objects[name]?.bytes.count ?? 0)</Size>"
                + "<LastModified>2026-12-24T08:20:55Z</LastModified></Contents>"
        }
        let next = page.count < names.count ? "<NextContinuationToken>\(page.last ?? "")</NextContinuationToken>" : ""
        let text =
            "<ListBucketResult><IsTruncated>\(page.count < names.count)</IsTruncated>\(entries.joined())\(next)"
            + "</ListBucketResult>"
        return ("200 OK", [], Array(text.utf8))
    }
}

extension Substring {
    fileprivate var urlDecoded: String { String(self).urlDecoded }
}
