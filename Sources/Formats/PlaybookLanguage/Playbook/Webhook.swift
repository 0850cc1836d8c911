package import YAMLSyntax

/// `notify:`: the webhook that receives the result of a run, even of one that never started.
package struct NotifySettings: ArgumentSet {
    @Argument("The run outcomes that trigger a notification.") package var on: [Ending] = [
        .failed, .refused, .unreachable, .locked, .attention,
    ]
    @ArgumentGroup package var webhook: WebhookFields
    @Argument("A URL that is called after each successful run, so that a monitor notices if the runs stop.")
    package var heartbeat: Heartbeat?

    package static let constraints: [FieldConstraint] = [
        .atMostOne(["url", "secret-url"]), .atLeastOne(["url", "secret-url", "heartbeat"]),
    ]

    package init() {}

    /// The results that can be selected; several can apply to one run.
    package enum Ending: String, PlaybookEnum {
        /// All steps succeeded.
        case done
        /// The run changed the cluster, whatever its result.
        case changed
        /// The run failed or was stopped, or the outcome of a change is unknown.
        case failed
        /// A guard, the maintenance window or a missing confirmation prevented it.
        case refused
        /// No member responded.
        case unreachable
        /// Another run held the run lock.
        case locked
        /// The run found trouble whose code the playbook does not accept, whatever its result.
        case attention
    }

    package func validate() -> [FieldProblem] {
        on.isEmpty ? [FieldProblem("on", "the list is empty, so no message would be sent", help: "remove the key")] : []
    }
}

/// `heartbeat:`: a URL, or the settings of a webhook.
package struct Heartbeat: ArgumentValue {
    package var webhook = WebhookFields()

    package static var shape: ArgumentShape { .either([WebhookURL.shape, HeartbeatFields.shape]) }
    package static var placeholder: Heartbeat { Heartbeat() }
    package static var absent: Heartbeat? { nil }
    package var printed: Value { .record([:]) }

    package static func read(_ node: Node, by reader: ArgumentReader) -> Heartbeat? {
        guard node.entries == nil else {
            return HeartbeatFields.read(node, by: reader).map { .init(webhook: $0.webhook) }
        }
        guard let url = WebhookURL.read(node, by: reader) else { return nil }
        var heartbeat = Heartbeat()
        heartbeat.webhook.url = url
        return heartbeat
    }
}

/// `heartbeat:` as a mapping.
struct HeartbeatFields: ArgumentSet {
    @ArgumentGroup var webhook: WebhookFields

    static let constraints = [WebhookFields.oneURL]
}

/// The connection settings of a webhook.
package struct WebhookFields: ArgumentSet {
    @Argument("The URL of the webhook; if it is empty, no message is sent.") package var url: WebhookURL?
    @Argument("The URL of the webhook, if it is a secret.") package var secretUrl: SecretReference?
    @Argument("The token for the header Authorization: Bearer.") package var bearerToken: SecretReference?
    @Argument("The file with the CA certificates to trust; the system's CAs by default.")
    package var trustedCaFile: String?
    @Argument("The timeout for the response.") package var answerTimeout = PlaybookDuration.seconds(30)

    /// The rule for a set that has no other purpose than this webhook.
    package static let oneURL = FieldConstraint.exactlyOne(["url", "secret-url"])

    package init() {}

    package var secretReferences: [SecretReference] { [secretUrl, bearerToken].compactMap { $0 } }
}

/// The URL of a webhook: `http://` or `https://`, a host, and an optional port and path. Empty text disables the
/// notification. White space around it is dropped, because the value of a Kubernetes Secret often ends with a newline.
///
/// A URL usually contains a token, so no message quotes one.
package struct WebhookURL: TextArgument, Hashable {
    package var text: String
    package let usesTLS: Bool
    /// Empty if there is no webhook.
    package let host: String
    package let port: Int
    /// Including its query.
    package let path: String
    /// False if an expression has given text that is no URL. That text is not kept.
    package private(set) var isUsable = true

    package static let expected = "a URL such as https://hooks.example.com/etcd"
    package static let pattern: String? = "^\\s*(https?://[^/?#@\\s]+(/[^#\\s]*)?)?\\s*$"
    package static let placeholder = WebhookURL(usesTLS: true, host: "", port: 443, path: "/", text: "")

    /// The text without the white space around it.
    package static func trimmed(_ text: String) -> String {
        var rest = text.drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return String(rest)
    }

    /// Accepts any text, so that an unusable URL fails only what needs that URL.
    package init?(_ value: Value) {
        guard case .string(let text) = value else { return nil }
        let url = WebhookURL(text: text)
        self = url ?? .placeholder
        isUsable = url != nil
    }

    package static func parse(_ scalar: Scalar) throws(ScalarProblem) -> WebhookURL {
        guard let url = WebhookURL(text: try String.parse(scalar)) else {
            throw ScalarProblem(.invalidText, "this is not \(expected)")
        }
        return url
    }

    package init?(text: String) {
        let text = Self.trimmed(text)
        guard !text.isEmpty else {
            self = .placeholder
            return
        }
        guard let (scheme, rest) = Self.parts(text), ["http", "https"].contains(scheme) else { return nil }
        let slash = rest.firstIndex(of: "/") ?? rest.endIndex
        let authority = rest[..<slash]
        let path = String(rest[slash...])
        // A user name and password in the URL must be part of a secret.
        guard !authority.isEmpty, !authority.contains(where: { "@?#".contains($0) }),
            text.unicodeScalars.allSatisfy({ (0x21...0x7E).contains($0.value) && $0 != "#" }),
            let (host, port) = Self.hostAndPort(authority, scheme == "https" ? 443 : 80)
        else { return nil }
        self.init(usesTLS: scheme == "https", host: host, port: port, path: path.isEmpty ? "/" : path, text: text)
    }

    private init(usesTLS: Bool, host: String, port: Int, path: String, text: String) {
        self.usesTLS = usesTLS
        self.host = host
        self.port = port
        self.path = path
        self.text = text
    }

    private static func parts(_ text: String) -> (scheme: String, rest: Substring)? {
        guard let range = text.firstRange(of: "://") else { return nil }
        return (text[..<range.lowerBound].lowercased(), text[range.upperBound...])
    }

    private static func hostAndPort(_ authority: Substring, _ standard: Int) -> (String, Int)? {
        if authority.hasPrefix("[") {
            guard let end = authority.firstIndex(of: "]") else { return nil }
            let host = String(authority[authority.index(after: authority.startIndex)..<end])
            return port(authority[authority.index(after: end)...], standard).map { (host, $0) }
        }
        let colon = authority.firstIndex(of: ":") ?? authority.endIndex
        let host = String(authority[..<colon])
        guard !host.isEmpty else { return nil }
        return port(authority[colon...], standard).map { (host, $0) }
    }

    /// The text after the host: empty, or a colon and a port.
    private static func port(_ text: Substring, _ standard: Int) -> Int? {
        guard text.hasPrefix(":") else { return text.isEmpty ? standard : nil }
        guard let port = UInt16(text.dropFirst()), port > 0 else { return nil }
        return Int(port)
    }
}

/// The body of a message to another service.
///
/// If it is JSON, a value that an expression inserts into one of its strings is escaped. Otherwise the name of a key
/// could add members to the message.
package struct MessageBody: ScalarValue {
    package var text: String

    package static var valueType: ValueType { .string }
    package static var placeholder: MessageBody { MessageBody(text: "") }
    package var value: Value { .string(text) }

    package init(text: String) { self.text = text }

    package init?(_ value: Value) {
        guard case .string(let text) = value else { return nil }
        self.text = text
    }

    package static func parse(_ scalar: Scalar) throws(ScalarProblem) -> MessageBody {
        MessageBody(text: try String.parse(scalar))
    }

    package static func read(_ node: Node, by reader: ArgumentReader) -> MessageBody? {
        guard let scalar = node.scalar, Template.isTemplate(scalar) else {
            return String.read(node, by: reader).map(MessageBody.init)
        }
        return reader.evaluate(scalar, at: node.range, as: valueType, escaping: .ifItBeginsLikeJSON).flatMap(
            MessageBody.init)
    }
}
