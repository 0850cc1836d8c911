import SystemTools

/// The `credential_process` of a profile: a program that prints keys. It runs without a shell and without a terminal.
package struct KeyProgram: Sendable, Equatable {
    private var words: [String]
    private var profile: String
    private var environment: [String: String]

    private static let seconds = 60
    private static let maxBytes = 1 << 20

    /// Nil if the command is empty, or ends inside of quotes or with a backslash.
    init?(_ command: String, profile: String, environment: [String: String]) {
        guard let words = Self.words(of: command), !words.isEmpty else { return nil }
        self.words = words
        self.profile = profile
        self.environment = environment.filter { !$0.key.hasPrefix("ETCDCTL_") }
    }

    func keys() async throws(StoreError) -> IssuedKeys {
        let printed = try await run()
        guard let document = IssuedKeys.Document.decoded(printed), document.version == 1,
            let keys = IssuedKeys(document)
        else {
            throw problem(
                "printed no valid credentials",
                advice: "it must print JSON with \"Version\": 1, AccessKeyId and SecretAccessKey; "
                    + "an Expiration is written as in 2030-01-31T12:00:00Z")
        }
        return keys
    }

    private func run() async throws(StoreError) -> [UInt8] {
        let child: ChildProcess
        do throws(FileProblem) {
            child = try await .start(ChildLaunch(collecting: words[0], Array(words[1...]), environment: environment))
        } catch { throw problem("cannot be started: \(systemMessage(error.code))", advice: "check its path") }
        let printed = await child.collect(limit: Self.maxBytes, within: .seconds(Self.seconds), isCancellable: true)
        switch printed.end {
        case .ended(.exited(0)): return printed.output
        case .ended(let status): throw problem("ended with \(status)")
        case .tooLong: throw problem("printed too much")
        case .late: throw problem("did not end within \(Self.seconds) seconds")
        case .cancelled: throw .loginCancelled
        }
    }

    /// Its arguments and its output are left out, because they may have secrets.
    private func problem(_ text: String, advice: String = "run that command yourself to see why") -> StoreError {
        StoreError(
            .denied, "\(words[0]), the credential_process of the profile \"\(profile)\", \(text)", advice: advice)
    }

    /// Splits a command as a POSIX shell does, but expands nothing.
    private static func words(of command: String) -> [String]? {
        var words: [String] = []
        var word: String? = nil
        var quote: Character? = nil
        var rest = command[...]
        while let character = rest.popFirst() {
            switch (character, quote) {
            case (_, character): quote = nil
            case ("\"", nil), ("'", nil):
                word = word ?? ""
                quote = character
            case ("\\", nil), ("\\", "\""):
                guard let next = rest.popFirst() else { return nil }
                let escapes = quote == nil || next == "\"" || next == "\\"
                word = (word ?? "") + (escapes ? "\(next)" : "\\\(next)")
            case (" ", nil), ("\t", nil):
                if let word { words.append(word) }
                word = nil
            default: word = (word ?? "") + String(character)
            }
        }
        if let word { words.append(word) }
        return quote == nil ? words : nil
    }
}
