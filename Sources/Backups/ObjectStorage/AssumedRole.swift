import CurlHTTP
import Digests
import Glibc
import HTTPCommon

/// Where roles are assumed: Amazon's STS, or that of another store.
///
/// It receives tokens. So its address and its CA certificates come only from the operator, never from a playbook.
struct TokenService: Sendable, Equatable {
    var url: String
    var region: String
    var authorities: String?

    /// - Parameter endpoint: nil for Amazon's.
    init(endpoint: String?, region: String?, authorities: String?) {
        // A playbook can set the region, and other text than a region could lead to another host.
        let amazons = region.flatMap { $0.wholeMatch(of: /[a-z]+(?:-[a-z]+)+-[0-9]+/) == nil ? nil : $0 }
        url = endpoint ?? "https://" + (amazons.map { HTTPOrigin.amazon("sts", in: $0).host } ?? "sts.amazonaws.com")
        self.region = (endpoint == nil ? amazons : region) ?? "us-east-1"
        self.authorities = authorities
    }
}

/// A role whose keys STS gives out.
package struct AssumedRole: Sendable, Equatable {
    /// Its ARN.
    var name: String
    /// The name under which the logs of the account show the requests.
    var session: String?
    var externalID: String?
    /// How long the keys last; nil for the default of the service.
    var seconds: Int?
    var service: TokenService

    /// The address at which it is assumed.
    package var endpoint: String { service.url }

    func keys(webIdentity token: String) async throws(StoreError) -> IssuedKeys {
        let body = form("AssumeRoleWithWebIdentity", [("WebIdentityToken", token)])
        return try await keys(
            try request(), body, hiding: token,
            advice: "check that the trust policy of the role allows this web identity")
    }

    func keys(signingWith source: AccessKeys) async throws(StoreError) -> IssuedKeys {
        let body = form("AssumeRole", [("ExternalId", externalID), ("DurationSeconds", seconds.map { String($0) })])
        var request = try request()
        let now = RequestSigner.timestamp(time(nil))
        request.fields.append(HTTPField("x-amz-date", now))
        if let token = source.sessionToken { request.fields.append(HTTPField("x-amz-security-token", token)) }
        let signed = RequestSigner.Request(
            method: "POST", path: request.path,
            fields: request.fields.map { ($0.name, $0.value) } + [("host", request.origin.hostField)],
            bodyDigest: SHA256Hasher.hash(body).hexadecimal)
        let signer = RequestSigner(keys: source, region: service.region, service: "sts")
        request.fields.append(HTTPField("authorization", signer.authorization(signed, at: now)))
        return try await keys(
            request, body, hiding: source.sessionToken,
            advice: "check external_id, and that the trust policy of the role allows the access key \(source.id)")
    }

    private func form(_ action: String, _ own: [(String, String?)]) -> [UInt8] {
        let session = session ?? "etcd-playbook-\(time(nil))"
        let common = [("Action", action), ("Version", "2011-06-15"), ("RoleArn", name), ("RoleSessionName", session)]
        return Array(
            RequestSigner.encodedQuery(common + own.compactMap { name, value in value.map { (name, $0) } }).utf8)
    }

    private func request() throws(StoreError) -> HTTPRequest {
        guard var request = HTTPRequest(.post, url: service.url) else {
            throw StoreError(
                .configuration, "the role \(name) cannot be assumed: the STS endpoint is not a valid URL",
                advice: "set AWS_ENDPOINT_URL_STS to a URL such as https://sts.example")
        }
        request.fields = [HTTPField("content-type", "application/x-www-form-urlencoded; charset=utf-8")]
        return request
    }

    /// - Parameter token: what the request has, and a refusal may quote.
    private func keys(
        _ request: HTTPRequest, _ body: [UInt8], hiding token: String?, advice: String
    ) async throws(StoreError) -> IssuedKeys {
        let configuration = HTTPClientConfiguration(
            tls: HTTPTLSSettings(trustedCAFile: service.authorities), connectTimeout: .seconds(5), usesProxies: true)
        let server = CredentialService(
            failure: "the role \(name) cannot be assumed", advice: advice, configuration: configuration,
            limit: .seconds(30))
        let answer = try await server.send(request, body: body) { Self.reason($0, hiding: token) }
        let response = StoreResponse(status: 200, fields: [], body: answer)
        return try server.keys(
            in: IssuedKeys.Document(
                id: response.text(of: "AccessKeyId"), secret: response.text(of: "SecretAccessKey"),
                sessionToken: response.text(of: "SessionToken"), expiration: response.text(of: "Expiration")))
    }

    private static func reason(_ response: StoreResponse, hiding token: String?) -> String? {
        guard !response.errorCode.isEmpty else { return nil }
        var words = "\(response.errorCode): \(response.text(of: "Message") ?? "")"
        if let token { words = words.replacing(token, with: "***").replacing(token.percentEncoded(), with: "***") }
        return String(words.split(whereSeparator: \.isWhitespace).joined(separator: " ").prefix(400))
    }
}
