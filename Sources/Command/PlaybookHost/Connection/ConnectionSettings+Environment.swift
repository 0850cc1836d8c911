package import ClusterReading
import PlaybookEngine
import PlaybookLanguage
package import PlaybookRecord
import SystemTools

extension ConnectionSettings {
    /// The connection settings in etcdctl's environment variables.
    ///
    /// - Parameter redactor: learns the passwords in them.
    package static func etcdctl(
        _ environment: HostEnvironment, _ redactor: Redactor
    ) throws(StepFailure) -> ConnectionSettings {
        var settings = ConnectionSettings()
        settings.endpoints = environment["ETCDCTL_ENDPOINTS"].map(list)
        // As in etcdctl, the domain overrides the list.
        settings.discovery = discovery(domain: nil, name: nil, environment)
        settings.insecureDiscovery = try flag("ETCDCTL_INSECURE_DISCOVERY", environment)
        settings.trustedCAFile = environment["ETCDCTL_CACERT"]
        settings.certificate = certificate(certFile: nil, keyFile: nil, environment)
        settings.insecureSkipTLSVerify = try flag("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", environment)
        // True is etcdctl's default, and does not disable TLS if there is a TLS setting.
        settings.insecureTransport = try flag("ETCDCTL_INSECURE_TRANSPORT", environment) == false ? false : nil
        settings.login = try login(environment, redactor)
        settings.limits.dialTimeout = try duration("ETCDCTL_DIAL_TIMEOUT", environment)
        settings.limits.requestTimeout = try duration("ETCDCTL_COMMAND_TIMEOUT", environment)
        settings.limits.keepAliveTime = try duration("ETCDCTL_KEEPALIVE_TIME", environment)
        settings.limits.keepAliveTimeout = try duration("ETCDCTL_KEEPALIVE_TIMEOUT", environment)
        settings.limits.maxRequestBytes = try bytes("ETCDCTL_MAX_REQUEST_BYTES", environment)
        settings.limits.maxReceiveBytes = try bytes("ETCDCTL_MAX_RECV_BYTES", environment)
        return settings
    }

    /// A shell and systemd remove the quotes in a file of variables, but `docker run --env-file` keeps them.
    /// Only the variables that these settings use are checked, because an overridden one does no harm.
    func expectNoQuotes(_ environment: HostEnvironment) throws(StepFailure) {
        let files = [
            ("ETCDCTL_CACERT", trustedCAFile), ("ETCDCTL_CERT", certificate?.certFile),
            ("ETCDCTL_KEY", certificate?.keyFile),
        ]
        let isPlain = endpoints?.allSatisfy { $0.hasPrefix("http://") } ?? false
        var used = isPlain ? [] : files.filter { environment[$0.0] == $0.1 }.map(\.0)
        if discovery == nil, environment["ETCDCTL_ENDPOINTS"].map(Self.list) == endpoints {
            used.insert("ETCDCTL_ENDPOINTS", at: 0)
        }
        for name in used {
            // A pattern takes long to compile, and few values begin with a quote.
            guard let value = environment[name], value.first == "\"" || value.first == "'" else { continue }
            guard value.wholeMatch(of: /"[^"]*"|'[^']*'/) != nil else { continue }
            // As for etcdctl, one endpoint may be in double quotes.
            let works = name == "ETCDCTL_ENDPOINTS" ? !value.contains(/'|,.*:/) : isRegularFile(value)
            guard !works else { continue }
            throw StepFailure(
                .configuration, "the quotes are part of the value of \(name)",
                help: "remove the quotes; unlike a shell or systemd, docker run --env-file does not strip them")
        }
    }

    /// Warnings about the names that etcdctl had for the v2 API, if nothing else gives these settings what they name.
    func oldVariables(in environment: HostEnvironment) -> [String] {
        let variables = [
            ("ETCDCTL_CA_FILE", "ETCDCTL_CACERT", trustedCAFile),
            ("ETCDCTL_CERT_FILE", "ETCDCTL_CERT", certificate?.certFile),
            ("ETCDCTL_KEY_FILE", "ETCDCTL_KEY", certificate?.keyFile),
        ]
        return variables.compactMap { old, new, setting in
            environment[old] != nil && setting == nil
                ? "\(old) is ignored, as it is by etcdctl; set \(new) instead" : nil
        }
    }

    /// The elements of `--endpoints` and `ETCDCTL_ENDPOINTS`, which are separated by commas outside of double quotes.
    package static func list(_ text: String) -> [String] {
        var elements = [""]
        var isQuoted = false
        for character in text {
            switch character {
            case "\"": isQuoted.toggle()
            case "," where !isQuoted: elements.append("")
            default: elements[elements.count - 1].append(character)
            }
        }
        return elements.map(\.trimmed).filter { !$0.isEmpty }
    }

    /// The domain and the service name of the flags; if one is not set, etcdctl's variable applies.
    package static func discovery(domain: String?, name: String?, _ environment: HostEnvironment) -> Discovery? {
        (domain ?? environment["ETCDCTL_DISCOVERY_SRV"]).map {
            Discovery(domain: $0, name: name ?? environment["ETCDCTL_DISCOVERY_SRV_NAME"])
        }
    }

    /// The certificate and the key of the flags; if one is not set, etcdctl's variable applies.
    package static func certificate(
        certFile: String?, keyFile: String?, _ environment: HostEnvironment
    ) -> Certificate? {
        let certificate = Certificate(
            certFile: certFile ?? environment["ETCDCTL_CERT"], keyFile: keyFile ?? environment["ETCDCTL_KEY"])
        return certificate.certFile == nil && certificate.keyFile == nil ? nil : certificate
    }

    private static func login(_ environment: HostEnvironment, _ redactor: Redactor) throws(StepFailure) -> Login? {
        if environment["ETCDCTL_AUTH_JWT_TOKEN"] != nil {
            return .token(.reference(.environment("ETCDCTL_AUTH_JWT_TOKEN")))
        }
        guard let user = environment["ETCDCTL_USER"] else { return nil }
        guard !environment.namesWithoutText.contains("ETCDCTL_USER") else {
            throw StepFailure(.configuration, "ETCDCTL_USER is not UTF-8 text", help: "etcd accepts only text")
        }
        return login(user: user, environment, redactor)
    }

    /// The login of `--user` and `ETCDCTL_USER`: a name if `ETCDCTL_PASSWORD` is set, otherwise `name` or `name:password`.
    package static func login(user: String, _ environment: HostEnvironment, _ redactor: Redactor) -> Login {
        guard environment["ETCDCTL_PASSWORD"] == nil else {
            return .user(user, password: .reference(.environment("ETCDCTL_PASSWORD")))
        }
        guard let colon = user.firstIndex(of: ":") else { return .user(user, password: nil) }
        let secret = Secret(Array(user[colon...].dropFirst().utf8))
        redactor.register(secret)
        return .user(String(user[..<colon]), password: .value(secret))
    }

    /// If a connection file names a user without a password, the password comes from `ETCDCTL_PASSWORD`, unless that is
    /// the password of another user.
    package func takingPassword(from environment: HostEnvironment) -> ConnectionSettings {
        guard case .user(let name, password: nil)? = login, environment["ETCDCTL_PASSWORD"] != nil,
            environment["ETCDCTL_USER"] ?? name == name
        else { return self }
        var settings = self
        settings.login = .user(name, password: .reference(.environment("ETCDCTL_PASSWORD")))
        return settings
    }

    private static func flag(_ name: String, _ environment: HostEnvironment) throws(StepFailure) -> Bool? {
        guard let text = environment[name] else { return nil }
        guard let flag = GoText.flag(text) else {
            throw StepFailure(
                .configuration, "\(name) is \"\(text)\", expected true or false",
                help: "set it to true or false, or unset it")
        }
        return flag
    }

    private static func bytes(_ name: String, _ environment: HostEnvironment) throws(StepFailure) -> Int? {
        guard let text = environment[name] else { return nil }
        guard let count = Int(text) else {
            throw StepFailure(
                .configuration, "\(name) is \"\(text)\", expected a number of bytes",
                help: "write it without a unit, as in 10485760")
        }
        return count
    }

    private static func duration(_ name: String, _ environment: HostEnvironment) throws(StepFailure) -> Duration? {
        guard let text = environment[name] else { return nil }
        if let duration = GoText.duration(text) { return duration }
        // Also accepts days, which Go does not, and describes what is wrong with other values.
        do { return try PlaybookDuration.parse(text: text).duration } catch {
            throw StepFailure(.configuration, "\(name) is \"\(text)\": \(error.message)", help: error.help)
        }
    }
}

extension String {
    fileprivate var trimmed: String {
        var text = self[...]
        while text.first?.isWhitespace == true { text.removeFirst() }
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}

/// Parses values like Go's standard library, and therefore like etcdctl.
enum GoText {
    /// Parses `true` or `false`, their first letters, or 1 and 0; nil for anything else.
    static func flag(_ text: String) -> Bool? {
        switch text {
        case "1", "t", "T", "true", "True", "TRUE": true
        case "0", "f", "F", "false", "False", "FALSE": false
        default: nil
        }
    }

    /// Parses `1h30m`, `1.5m`, `-2s` or `0`; nil for anything else, and for more than 292 years.
    static func duration(_ text: String) -> Duration? {
        var rest = text[...]
        let isNegative = rest.hasPrefix("-")
        if isNegative || rest.hasPrefix("+") { rest.removeFirst() }
        if rest == "0" { return .zero }
        guard !rest.isEmpty else { return nil }
        var nanoseconds: Int64 = 0
        while !rest.isEmpty {
            guard let part = takePart(of: &rest) else { return nil }
            let (sum, overflow) = nanoseconds.addingReportingOverflow(part)
            guard !overflow else { return nil }
            nanoseconds = sum
        }
        return .nanoseconds(isNegative ? -nanoseconds : nanoseconds)
    }

    /// The nanoseconds of one number with its unit.
    private static func takePart(of rest: inout Substring) -> Int64? {
        let whole = takeDigits(of: &rest)
        var fraction: Substring = ""
        if rest.first == "." {
            rest.removeFirst()
            fraction = takeDigits(of: &rest)
        }
        guard !whole.isEmpty || !fraction.isEmpty else { return nil }
        let name = rest.prefix { !isDigit($0) && $0 != "." }
        rest = rest[name.endIndex...]
        guard let unit = units[String(name)], let count = Int64(whole.isEmpty ? "0" : whole) else { return nil }
        let (length, overflow) = count.multipliedReportingOverflow(by: unit)
        guard !overflow else { return nil }
        let share = Double("0.\(fraction.isEmpty ? "0" : fraction)") ?? 0
        let (sum, isTooLong) = length.addingReportingOverflow(Int64((share * Double(unit)).rounded()))
        return isTooLong ? nil : sum
    }

    private static func takeDigits(of rest: inout Substring) -> Substring {
        let digits = rest.prefix(while: isDigit)
        rest = rest[digits.endIndex...]
        return digits
    }

    private static func isDigit(_ character: Character) -> Bool { character.isASCII && character.isNumber }

    /// Two different characters for the Greek letter are in use.
    private static let units: [String: Int64] = [
        "ns": 1, "us": 1000, "\u{B5}s": 1000, "\u{3BC}s": 1000, "ms": 1_000_000, "s": 1_000_000_000,
        "m": 60_000_000_000, "h": 3_600_000_000_000,
    ]
}
