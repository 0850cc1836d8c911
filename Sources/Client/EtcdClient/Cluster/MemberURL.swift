/// A URL that a member advertises: `http` or `https`, a host and a port, and nothing else (etcd's `types.NewURLs`).
package struct MemberURL: Sendable {
    /// Why a text is not such a URL. The words continue a sentence whose subject is the text.
    package enum Problem: String, Error {
        case noScheme = "does not start with http:// or https://"
        case noHost = "has no host"
        case noPort = "does not end with a port, as in http://10.0.0.4:2380"
        case hasPath = "must consist of only a scheme, a host and a port"
    }

    package var scheme: String
    /// An IPv6 address keeps its brackets.
    package var host: Substring
    package var port: Int

    package init(_ url: String) throws(Problem) {
        guard let scheme = ["http", "https"].first(where: { url.hasPrefix("\($0)://") }) else { throw .noScheme }
        let address = url.dropFirst("\(scheme)://".count)
        guard !address.isEmpty else { throw .noHost }
        guard !address.contains(where: { "/?#@".contains($0) || $0.isWhitespace }) else { throw .hasPath }
        guard let colon = address.lastIndex(of: ":") else { throw .noPort }
        let host = address[..<colon]
        let digits = address[colon...].dropFirst()
        guard !host.isEmpty else { throw .noHost }
        if host.contains(":") && !(host.hasPrefix("[") && host.hasSuffix("]")) { throw .noPort }
        guard digits.allSatisfy(\.isNumber), let port = UInt16(digits), port > 0 else { throw .noPort }
        self.scheme = scheme
        self.host = host
        self.port = Int(port)
    }

    package var text: String { "\(scheme)://\(host):\(port)" }

    /// Nil if the text is valid.
    package static func problem(of url: String) -> Problem? {
        do { _ = try MemberURL(url) } catch { return error }
        return nil
    }

    /// Throws `badMemberURLs` if one of `urls` is invalid, or if there are none. Servers check peer URLs only when a
    /// member is added, and a member with an invalid one cannot restart.
    static func checkPeers(_ urls: [String], for method: String) throws(EtcdError) {
        func refusal(_ message: String) -> EtcdError {
            EtcdError(.badMemberURLs, message, outcome: .notSent, method: method)
        }
        guard !urls.isEmpty else { throw refusal("no peer URLs; give at least one, as in http://10.0.0.4:2380") }
        for url in urls where !isSocket(url) {
            if let problem = problem(of: url) { throw refusal("peer URL \"\(url)\" \(problem.rawValue)") }
        }
    }

    private static func isSocket(_ url: String) -> Bool {
        ["unix://", "unixs://"].contains { url.hasPrefix($0) && url != $0 }
    }
}
