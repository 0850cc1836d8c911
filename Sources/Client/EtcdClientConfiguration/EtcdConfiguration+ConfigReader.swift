#if ConfigurationSupport
    public import Configuration
    public import EtcdClient

    extension EtcdConfiguration {
        /// Reads the settings of a client from swift-configuration.
        ///
        /// The keys are those of `EtcdConfiguration.settingNames`, and `key-password`. Durations have a unit, as in `500ms`,
        /// `5s`, `2m` or `1h`. The passwords and the token are read as secrets.
        ///
        /// The client reads `username` and `password` again at each login, unless the program changes these properties.
        ///
        /// - Throws: `configuration` if a value has the wrong type, or the settings are invalid.
        public init(configReader: ConfigReader) throws(EtcdError) {
            self.init()
            let reader = StrictReader(config: configReader)
            endpoints = try reader.list("endpoints") ?? []
            discoverySRV = reader.text("discovery-srv")
            discoverySRVName = reader.text("discovery-srv-name")
            autoSyncInterval = try reader.duration("auto-sync-interval")
            wireFormat = try reader.wireFormat("wire-format") ?? wireFormat
            rejectOldCluster = try reader.flag("reject-old-cluster") ?? rejectOldCluster

            username = reader.text("username")
            password = reader.text("password", isSecret: true)
            currentLogin = { reader.login }
            token = reader.text("token", isSecret: true)

            insecureTransport = try reader.flag("insecure-transport")
            insecureSkipTLSVerify = try reader.flag("insecure-skip-tls-verify") ?? insecureSkipTLSVerify
            certFile = reader.text("cert-file")
            keyFile = reader.text("key-file")
            keyPassword = reader.text("key-password", isSecret: true)
            trustedCAFile = reader.text("trusted-ca-file")
            serverName = reader.text("server-name")

            dialTimeout = try reader.duration("dial-timeout")
            dialKeepAliveTime = try reader.duration("dial-keep-alive-time")
            dialKeepAliveTimeout = try reader.duration("dial-keep-alive-timeout")
            permitWithoutStream = try reader.flag("permit-without-stream") ?? permitWithoutStream
            requestTimeout = try reader.duration("request-timeout")
            maxCallSendMsgSize = try reader.integer("max-call-send-msg-size")
            maxCallRecvMsgSize = try reader.integer("max-call-recv-msg-size")
            maxUnaryRetries = try reader.integer("max-unary-retries")
            backoffWaitBetween = try reader.duration("backoff-wait-between")
            backoffJitterFraction = try reader.number("backoff-jitter-fraction")
            try validated()
        }
    }

    /// A `ConfigReader` returns nil for a value of the wrong type, so that a typing mistake would select the default.
    private struct StrictReader {
        let config: ConfigReader

        func text(_ key: ConfigKey, isSecret: Bool = false) -> String? {
            config.string(forKey: key, isSecret: isSecret)
        }

        /// Nil while a part is missing, as in a file that is being replaced.
        var login: EtcdConfiguration.Credentials? {
            let snapshot = config.snapshot()
            guard let name = snapshot.string(forKey: "username"), !name.isEmpty,
                let password = snapshot.string(forKey: "password", isSecret: true), !password.isEmpty
            else { return nil }
            return .user(name: name, password: password)
        }

        func list(_ key: ConfigKey) throws(EtcdError) -> [String]? {
            try checked(config.stringArray(forKey: key), key, "a list")
        }

        func flag(_ key: ConfigKey) throws(EtcdError) -> Bool? {
            try checked(config.bool(forKey: key), key, "true or false")
        }

        func integer(_ key: ConfigKey) throws(EtcdError) -> Int? {
            try checked(config.int(forKey: key), key, "a whole number")
        }

        func number(_ key: ConfigKey) throws(EtcdError) -> Double? {
            try checked(config.double(forKey: key), key, "a number")
        }

        func wireFormat(_ key: ConfigKey) throws(EtcdError) -> EtcdConfiguration.WireFormat? {
            try checked(text(key).flatMap { EtcdConfiguration.WireFormat(rawValue: $0) }, key, "grpc or json-gateway")
        }

        func duration(_ key: ConfigKey) throws(EtcdError) -> Duration? {
            try checked(text(key).flatMap(Self.duration(of:)), key, "a duration with a unit, such as 5s or 500ms")
        }

        private static func duration(of text: String) -> Duration? {
            let unit = text.drop { !$0.isLetter }
            guard let seconds = ["ms": 0.001, "s": 1, "m": 60, "h": 3600][unit],
                let count = Double(text.dropLast(unit.count)), (0..<1e9).contains(count)
            else { return nil }
            return .microseconds(Int64((count * seconds * 1e6).rounded()))
        }

        private func checked<Value>(_ value: Value?, _ key: ConfigKey, _ expected: String) throws(EtcdError) -> Value? {
            guard value == nil, text(key) != nil || config.double(forKey: key) != nil || config.int(forKey: key) != nil
            else { return value }
            throw .configuration("the setting \(key) must be \(expected)")
        }
    }
#endif
