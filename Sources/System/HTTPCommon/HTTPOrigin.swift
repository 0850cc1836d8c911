/// Where requests go.
package struct HTTPOrigin: Sendable, Hashable {
    package var usesTLS: Bool
    /// A host name, an IPv4 address, or an IPv6 address without brackets.
    package var host: String
    package var port: Int
    /// The Unix socket to connect to instead of host and port; nil for none.
    package var socketPath: String?

    package init(usesTLS: Bool, host: String, port: Int, socketPath: String? = nil) {
        self.usesTLS = usesTLS
        self.host = host
        self.port = port
        self.socketPath = socketPath
    }

    /// The host as written in a URL.
    package var bracketedHost: String { host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host }
}

extension HTTPOrigin {
    /// The address, for messages.
    package var name: String { socketPath ?? "\(bracketedHost):\(port)" }
}

extension HTTPOrigin {
    /// The name of the Unix socket's file, without a port at its end; nil if it cannot be a host name.
    package var fileName: String? {
        guard let file = socketPath?.split(separator: "/").last else { return nil }
        let name = file.lastIndex(of: ":").map { file[..<$0] } ?? file
        let isHostName = !name.isEmpty && name.utf8.allSatisfy(\.isHostNameCharacter)
        return isHostName && name != host ? String(name) : nil
    }
}

extension UInt8 {
    fileprivate var isHostNameCharacter: Bool {
        switch self {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"):
            true
        default: false
        }
    }
}

extension String {
    /// Whether it is valid in a request header: no control characters, no line ends.
    package var isSendable: Bool { !utf8.contains { $0 < 0x20 || $0 == 0x7f } }
}

extension String {
    /// Whether it is a valid header name (RFC 9110).
    package var isToken: Bool { !utf8.isEmpty && utf8.allSatisfy { $0.isTokenCharacter } }
}

extension UInt8 {
    fileprivate var isTokenCharacter: Bool {
        switch self {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: Self.otherTokenCharacters.contains(self)
        }
    }

    private static let otherTokenCharacters = Array("!#$%&'*+-.^_`|~".utf8)
}

/// Leads connections to ports of the loopback interface, which another program forwards to their origins.
package final class PortRoutes: Sendable, Hashable {
    /// The origin to connect to. If its second argument is true, it may block while a forward starts.
    package let find: @Sendable (HTTPOrigin, Bool) -> Result<HTTPOrigin, HTTPError>

    /// Takes what has become of a connection. Returns the last error output of the forward.
    package let report: @Sendable (HTTPOrigin, Event) -> String?

    package enum Event: Sendable {
        /// The origin has responded on a new connection, and that connection has ended.
        case opened, closed
        case failed
    }

    package init(
        find: @escaping @Sendable (HTTPOrigin, Bool) -> Result<HTTPOrigin, HTTPError>,
        report: @escaping @Sendable (HTTPOrigin, Event) -> String?
    ) {
        self.find = find
        self.report = report
    }

    /// Reports a connection that hangs or was closed at once, and returns its error, which blames neither etcd nor TLS.
    package func failure(_ origin: HTTPOrigin, _ sent: HTTPError.Sent) -> HTTPError {
        let output = report(origin, .failed).map { ", which printed: \($0)" } ?? ""
        return HTTPError(.connectionLost, "nothing came back through the port forward\(output)", sent: sent)
    }

    package static func == (left: PortRoutes, right: PortRoutes) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
