package import ClusterReading
import CurlHTTP
import HTTPCommon
package import PlaybookEngine
package import PlaybookLanguage
import PlaybookRecord

/// A webhook or a heartbeat whose secrets have been read.
package struct Webhook: Sendable, Hashable, Codable {
    private var url: String
    private let token: String?
    private let trustedCAFile: String?
    private let timeout: Duration

    /// Nil if the URL is empty, or if there is none.
    package init?(_ fields: WebhookFields, _ secrets: any SecretResolving) async throws(StepFailure) {
        var target = fields.url
        if let secret = fields.secretUrl {
            target = WebhookURL(text: try await Self.text(of: secret, secrets))
            guard target?.host.isEmpty == false else {
                throw StepFailure(.configuration, "the secret at secret-url is not \(WebhookURL.expected)")
            }
        }
        guard target?.isUsable != false else { throw .unusableURL }
        guard let target, !target.host.isEmpty else { return nil }
        url = target.text
        token = if let reference = fields.bearerToken { try await Self.text(of: reference, secrets) } else { nil }
        trustedCAFile = fields.trustedCaFile
        timeout = fields.answerTimeout.duration
    }

    /// Posts a text once.
    ///
    /// - Returns: the status code of the response.
    /// - Throws: if there is no response, or if its status code is not 2xx.
    package func send(_ content: String, type: String = "application/json") async throws(StepFailure) -> Int64 {
        try await request(.post, [HTTPField("content-type", type)], Array(content.utf8))
    }

    /// Sends one GET request, which is the only kind that all monitors of heartbeats accept.
    package func ping() async throws(StepFailure) { _ = try await request(.get, [], []) }

    /// The same with a change to its URL.
    package func changingURL(_ change: (String) -> String) -> Webhook {
        var webhook = self
        webhook.url = change(url)
        return webhook
    }

    /// Whether both lead to the same receiver.
    package func hasURL(of other: Webhook) -> Bool { url == other.url }

    private func request(
        _ method: HTTPMethod, _ fields: [HTTPField], _ body: [UInt8]
    ) async throws(StepFailure) -> Int64 {
        guard let target = WebhookURL(text: url) else { throw .unusableURL }
        // Discord and some firewalls block a request without it.
        var headers = fields + [HTTPField("user-agent", "etcd-playbook")]
        if let token { headers.append(HTTPField("authorization", "Bearer \(token)")) }
        let origin = HTTPOrigin(usesTLS: target.usesTLS, host: target.host, port: target.port)
        let request = HTTPRequest(
            method, origin, target.path, fields: headers, deadline: .now + timeout, maxBodyBytes: 1 << 16)
        let tls = HTTPTLSSettings(trustedCAFile: trustedCAFile)
        let client = HTTPClient(HTTPClientConfiguration(tls: tls, usesProxies: true))
        defer { client.shutdown() }
        let response: HTTPResponse
        do throws(HTTPError) { response = try await client.send(request, body: body) } catch {
            throw StepFailure(telling: target.host, error)
        }
        guard (200..<300).contains(response.head.status) else {
            throw StepFailure(.failed, "\(target.host) responded with status \(response.head.status)")
        }
        return Int64(response.head.status)
    }

    private static func text(
        of reference: SecretReference, _ secrets: any SecretResolving
    ) async throws(StepFailure) -> String {
        guard let text = try await secrets.resolve(reference).revealText(), !text.isEmpty else {
            throw StepFailure(.configuration, "the secret \(reference) is empty or not valid UTF-8")
        }
        return text
    }
}

extension StepFailure {
    fileprivate static let unusableURL = StepFailure(.configuration, "the address is not \(WebhookURL.expected)")

    fileprivate init(telling host: String, _ error: HTTPError) {
        let kind: Kind =
            switch error.code {
            case .cancelled: .cancelled
            case .deadlineExceeded, .silent: .timedOut
            case .tls, .tlsCut, .tlsFile, .invalidRequest, .resources: .failed
            default: .unreachable
            }
        self.init(kind, "cannot send the message to \(host): \(error.message)")
        isOfWebhook = true
    }
}
