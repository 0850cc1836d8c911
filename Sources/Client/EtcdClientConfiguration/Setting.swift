#if ConfigurationSupport
    import Configuration
    import EtcdClient
    import FoundationEssentials
    import Synchronization

    /// The text of one key, read as each type. Only a lookup tells which type is meant.
    final class Setting: Sendable {
        let text: String
        /// The value for each type that the text fits.
        let contents: [ConfigType: ConfigContent]
        /// The last good value for each type that the text does not fit.
        let earlier: [ConfigType: Reading]
        let isReported = Atomic(false)

        /// A value with the text that it was read from.
        typealias Reading = (content: ConfigContent, text: String)

        init(_ bytes: [UInt8], previous: Setting?) {
            let text = String(decoding: bytes, as: UTF8.self)
            var contents: [ConfigType: ConfigContent] = [:]
            var earlier: [ConfigType: Reading] = [:]
            for type in Self.types {
                contents[type] = Self.parse(text, as: type)
                if contents[type] == nil { earlier[type] = previous?.lastGood(type) }
            }
            self.text = text
            self.contents = contents
            self.earlier = earlier
        }

        func lastGood(_ type: ConfigType) -> Reading? { contents[type].map { ($0, text) } ?? earlier[type] }

        private static let types: [ConfigType] = [
            .string, .int, .double, .bool, .bytes, .stringArray, .intArray, .doubleArray, .boolArray, .byteChunkArray,
        ]

        private static func parse(_ text: String, as type: ConfigType) -> ConfigContent? {
            let word = trimmed(text[...])
            func list<Element>(_ element: (String) -> Element?) -> [Element]? {
                let items = word.isEmpty ? [] : word.split(separator: ",", omittingEmptySubsequences: false)
                let elements = items.compactMap { element(trimmed($0)) }
                return elements.count == items.count ? elements : nil
            }
            return switch type {
            case .string: .string(text)
            case .int: Int(word).map { .int($0) }
            case .double: Double(word).map { .double($0) }
            case .bool: bool(word).map { .bool($0) }
            case .bytes: bytes(word).map { .bytes($0) }
            case .stringArray: list { $0 }.map { .stringArray($0) }
            case .intArray: list { Int($0) }.map { .intArray($0) }
            case .doubleArray: list { Double($0) }.map { .doubleArray($0) }
            case .boolArray: list(bool).map { .boolArray($0) }
            case .byteChunkArray: list(bytes).map { .byteChunkArray($0) }
            }
        }

        private static func trimmed(_ text: Substring) -> String {
            var rest = text.drop(while: \.isWhitespace)
            while rest.last?.isWhitespace == true { rest.removeLast() }
            return String(rest)
        }

        private static func bool(_ word: String) -> Bool? {
            ["true": true, "yes": true, "1": true, "false": false, "no": false, "0": false][word.lowercased()]
        }

        private static func bytes(_ word: String) -> [UInt8]? { Data(base64Encoded: word).map { [UInt8]($0) } }
    }

    /// Turns settings into the results of swift-configuration.
    struct SettingLookup: Sendable {
        let prefix: String
        let secrets: SecretsSpecifier<String, String>
        let report: @Sendable (any Error) -> Void

        var providerName: String { "EtcdConfigProvider[\(prefix)]" }

        /// The key in etcd, without the prefix.
        static func name(of key: AbsoluteConfigKey) -> String { key.components.joined(separator: "/") }

        func result(_ setting: Setting?, name: String, type: ConfigType) throws(UndecodableValue) -> LookupResult {
            let key = prefix + name
            guard let setting else { return LookupResult(encodedKey: key, value: nil) }
            if setting.contents[type] == nil, !setting.isReported.exchange(true, ordering: .relaxed) {
                report(mismatch(key, type))
            }
            guard let good = setting.lastGood(type) else { throw mismatch(key, type) }
            let value = ConfigValue(good.content, isSecret: isSecret(name, good.text))
            return LookupResult(encodedKey: key, value: value)
        }

        private func isSecret(_ name: String, _ text: String) -> Bool {
            let lowercased = name.lowercased()
            return ["password", "token", "secret"].contains { lowercased.contains($0) }
                || secrets.isSecret(key: name, value: text)
        }

        private func mismatch(_ key: String, _ type: ConfigType) -> UndecodableValue {
            let context = DecodingError.Context(codingPath: [], debugDescription: "Expected \(type.rawValue).")
            return UndecodableValue(key: key, underlying: DecodingError.typeMismatch(type.swiftType, context))
        }
    }

    extension ConfigType {
        fileprivate var swiftType: Any.Type {
            switch self {
            case .string: String.self
            case .int: Int.self
            case .double: Double.self
            case .bool: Bool.self
            case .bytes: Data.self
            case .stringArray: [String].self
            case .intArray: [Int].self
            case .doubleArray: [Double].self
            case .boolArray: [Bool].self
            case .byteChunkArray: [Data].self
            }
        }
    }
#endif
