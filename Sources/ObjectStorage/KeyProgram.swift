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
        (self.words, self.profile, self.environment) = (
            words, profile, environment.filter { !$0.key.hasPrefix("ETCDCTL_") }
        )
    }

    func keys() async throws(StoreError) -> IssuedKeys {
        let printed = try await BlockingThread.runCancellable { isCancelled throws(StoreError) in try run(isCancelled) }
        guard let document = IssuedKeys.Document.decoded(printed), document.version == 1,
            let keys = IssuedKeys(document)
        else {
            throw problem(
                "printed no valid keys",
                advice: "it must print JSON with \"Version\": 1, AccessKeyId and SecretAccessKey; "
                    + "an Expiration is written as in 2030-01-31T12:00:00Z")
        }
        return keys
    }

    private func run(_ isCancelled: () -> Bool) throws(StoreError) -> [UInt8] {
        let launch = PipedProcess.Launch(
            words[0], words, environment: environment.map { "\($0.key)=\($0.value)" }, hasOwnGroup: true)
        let process: PipedProcess
        do throws(FileProblem) { process = try PipedProcess(launch) } catch {
            throw problem("cannot be started: \(systemMessage(error.code))", advice: "check its path")
        }
        let deadline = ContinuousClock.now + .seconds(Self.seconds)
        var printed: [UInt8] = []
        while ContinuousClock.now < deadline, printed.count <= Self.maxBytes, !isCancelled() {
            let moment = ContinuousClock.now + .milliseconds(100)
            let isComplete = process.read(until: moment, readsAllErrors: false) { stream, bytes in
                if stream == .output { printed += bytes }
                return printed.count <= Self.maxBytes
            }
            guard isComplete, let status = process.exitStatus(by: moment) else { continue }
            guard status == .exited(0) else { throw problem("ended with \(status)") }
            return printed
        }
        process.kill()
        if isCancelled() { throw .loginCancelled }
        throw problem(printed.count > Self.maxBytes ? "printed too much" : "did not end within \(Self.seconds) seconds")
    }

    /// Its arguments and its output are left out, because they may have secrets.
    private func problem(_ text: String, advice: String = "run that command yourself to see why") -> StoreError {
        StoreError(
            .denied, "\(words[0]), the credential_process of the profile \"\(profile)\", \(text)", advice: advice)
    }

    /// Splits a command as a POSIX shell does, but expands nothing.
    private static func words(of command: String) -> [String]? {
        var words: [String] = []
        var (word, quote): (String?, Character?) = (nil, nil)
        var rest = command[...]
        while let character = rest.popFirst() {
            switch (character, quote) {
            case (_, character): quote = nil
            case ("\"", nil), ("'", nil): (word, quote) = (word ?? "", character)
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
