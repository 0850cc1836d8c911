package import ClusterReading
import PlaybookEngine
package import PlaybookLanguage
package import PlaybookRecord
import Synchronization
import SystemTools

/// Resolves secrets from the environment, files and commands. Each one is resolved once, and the redactor learns it
/// first.
package final class SecretStore: SecretResolving {
    private enum Entry {
        /// Another task is resolving it; these tasks wait for the result.
        case underWay([CheckedContinuation<Void, Never>])
        case found(Swift.Result<Secret, StepFailure>)
    }
    private struct Note: Equatable {
        let text: String
        var isAboutAccess = false
    }
    private let entries = Mutex<[SecretReference: Entry]>([:])
    private let notes = Mutex<[Note]>([])
    // The environment variables that contain secrets.
    private let secretVariables = Mutex<Set<String>>(["ETCDCTL_PASSWORD", "ETCDCTL_USER", "ETCDCTL_AUTH_JWT_TOKEN"])
    private let webhooks = Mutex<[String]>([])
    private let environment: HostEnvironment
    private let redactor: Redactor
    private let allowsCommands: Bool
    private let commandTimeout: Duration

    /// - Parameters:
    ///   - allowsCommands: whether `{command: …}` may run.
    ///   - commandTimeout: how long such a command may take.
    package init(
        _ environment: HostEnvironment, _ redactor: Redactor, allowsCommands: Bool = false,
        commandTimeout: Duration = .seconds(30)
    ) {
        self.environment = environment
        self.redactor = redactor
        self.allowsCommands = allowsCommands
        self.commandTimeout = commandTimeout
    }

    /// Warnings about the secrets that have been resolved so far.
    package var warnings: [String] {
        notes.withLock { $0.map(\.text) } + (redactor.keepsWeakSecret ? [weakSecret] : [])
    }

    /// Those of the warnings that are about files which other users can read.
    package var accessWarnings: [String] { notes.withLock { $0.filter(\.isAboutAccess).map(\.text) } }

    /// Warns if other users can read the file of a key.
    package func checkAccess(to path: String) {
        guard let text = SecretFile.warning(about: path) else { return }
        let warning = Note(text: text, isAboutAccess: true)
        notes.withLock { if !$0.contains(warning) { $0.append(warning) } }
    }

    /// Registers the secrets that can be read without running a command, before any text that might contain them is
    /// created. Missing ones are resolved again when they are needed.
    package func acquaint(_ references: some Sequence<SecretReference>) async {
        for reference in references {
            switch reference {
            case .environment(let name):
                secretVariables.withLock { _ = $0.insert(name) }
                if let value = environment.variables[name] { redactor.register(Secret(Array(value.utf8))) }
            case .file(let path):
                let content = await FileThread.shared.run { [environment] in
                    try? SecretFile.read(path, HomeFolder(environment))
                }
                if let content { redactor.register(Secret(content.bytes)) }
            case .literal(let literal): redactor.register(Secret(Array(literal.revealed.utf8)))
            case .command: continue
            }
        }
    }

    /// The environment for a command, without the run's secrets.
    var commandEnvironment: HostEnvironment {
        let hidden = secretVariables.withLock { $0 }
        let values = Set(hidden.subtracting(["ETCDCTL_USER"]).compactMap { self.environment[$0] })
        var environment = environment
        // Other keys of age remain: a command such as sops needs its own.
        environment.variables = environment.variables.filter { name, value in
            !hidden.contains(name) && !values.contains(value) && !redactor.knowsSecret(in: value)
        }
        return environment
    }

    /// Keeps the variables that contain one of these URLs, or tokens of URLs, from the commands of the playbook.
    func withhold(webhooks urls: [String]) { webhooks.withLock { $0 += urls } }

    /// The environment for a command of the playbook, which gets neither credentials of a store nor a webhook's URL.
    var playbookEnvironment: HostEnvironment {
        var environment = commandEnvironment
        let urls = webhooks.withLock { $0 }
        environment.variables = environment.variables.filter { name, value in
            // A part of a URL can be an ordinary word, which other variables have too.
            let isInput = name.hasPrefix(InputDeclaration.variablePrefix)
            return !Self.isOfStore(name) && !urls.contains { value.contains($0) && (isInput || $0.contains("://")) }
        }
        return environment
    }

    /// Whether a variable can hold a key of a store.
    private static func isOfStore(_ variable: String) -> Bool {
        let keys = [
            "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN",
            "AWS_CONTAINER_AUTHORIZATION_TOKEN",
        ]
        return variable.hasPrefix("RCLONE_") || keys.contains(variable)
    }

    package func resolve(_ reference: SecretReference) async throws(StepFailure) -> Secret {
        while true {
            switch claim(reference) {
            case .found(let result)?: return try result.get()
            case .underWay?: await wait(for: reference)
            case nil: return try settle(reference, await lookUp(reference)).get()
            }
        }
    }

    /// The output of a command from the operator's contexts file. A playbook that names the same command does not get it.
    func resolve(ownCommand words: [String]) async throws(StepFailure) -> Secret {
        if let known = Self.ownSecrets.withLock({ $0[words] }) {
            redactor.register(known)
            return known
        }
        let secret = Secret(try await output(of: words, in: commandEnvironment))
        guard !secret.isEmpty else { throw .emptySecret(.command(words)) }
        Self.ownSecrets.withLock { $0[words] = secret }
        return secret
    }

    /// A command that connects twice runs the program once, because that may ask for a touch or a code.
    private static let ownSecrets = Mutex<[[String]: Secret]>([:])

    /// Nil if the caller must resolve it.
    private func claim(_ reference: SecretReference) -> Entry? {
        entries.withLock { entries in
            let known = entries[reference]
            if known == nil { entries[reference] = .underWay([]) }
            return known
        }
    }

    private func wait(for reference: SecretReference) async {
        await withCheckedContinuation { continuation in
            let isDone = entries.withLock { entries in
                guard case .underWay(var waiting)? = entries[reference] else { return true }
                waiting.append(continuation)
                entries[reference] = .underWay(waiting)
                return false
            }
            if isDone { continuation.resume() }
        }
    }

    private func settle(
        _ reference: SecretReference, _ result: Swift.Result<Secret, StepFailure>
    ) -> Swift.Result<Secret, StepFailure> {
        if case .success(let secret) = result { redactor.register(secret) }
        let before = entries.withLock { entries in
            defer { entries[reference] = .found(result) }
            return entries[reference]
        }
        if case .underWay(let waiting)? = before { for continuation in waiting { continuation.resume() } }
        return result
    }

    private func lookUp(_ reference: SecretReference) async -> Swift.Result<Secret, StepFailure> {
        do throws(StepFailure) {
            let secret = try await value(of: reference)
            guard !secret.isEmpty else { throw .emptySecret(reference) }
            return .success(secret)
        } catch { return .failure(error) }
    }

    /// The output of a command. A part of a secret is secret too, and so is the output of a command that fails.
    private func output(of words: [String], in environment: HostEnvironment) async throws(StepFailure) -> [UInt8] {
        let program = words.first ?? ""
        let printed = try await SecretCommand.run(words, environment, within: commandTimeout)
        redactor.register(Secret(printed.secret))
        let said = redactor.redact(String(decoding: printed.errors, as: UTF8.self))
            .split(whereSeparator: \.isNewline).joined(separator: "; ").prefix(1000)
        if let failure = printed.failure {
            throw .command(
                program, said.isEmpty ? failure : "\(failure): \(said)",
                withheld: self.environment.variables.keys.filter { environment.variables[$0] == nil }.sorted())
        }
        if !said.isEmpty {
            notes.withLock {
                let text = "the command \(program), which printed a secret, wrote to standard error: \(said)"
                $0.append(Note(text: text))
            }
        }
        return printed.secret
    }

    private func value(of reference: SecretReference) async throws(StepFailure) -> Secret {
        switch reference {
        case .environment(let name):
            guard let value = environment.variables[name] else { throw .notInEnvironment(name) }
            guard !environment.namesWithoutText.contains(name) else { throw .noText(name) }
            secretVariables.withLock { _ = $0.insert(name) }
            return Secret(Array(value.utf8))
        case .file(let path):
            let content = try await FileThread.shared.run { [environment] () throws(StepFailure) in
                try SecretFile.read(path, HomeFolder(environment))
            }
            if let text = content.warning { notes.withLock { $0.append(Note(text: text, isAboutAccess: true)) } }
            return Secret(content.bytes)
        case .command(let words):
            guard allowsCommands else { throw .commandNotAllowed(words) }
            return Secret(try await output(of: words, in: playbookEnvironment))
        case .literal(let literal): return Secret(Array(literal.revealed.utf8))
        }
    }
}

private let weakSecret =
    "a password or token is so short or so common that it is not redacted from output; choose a long random value"

extension StepFailure {
    fileprivate static func noText(_ name: String) -> StepFailure {
        StepFailure(
            .configuration, "the environment variable \(name), which holds a secret, is not valid UTF-8",
            help: "a secret that is not text can be read from a file: {file: PATH}")
    }

    fileprivate static func notInEnvironment(_ name: String) -> StepFailure {
        StepFailure(
            .configuration, "the environment variable \(name), which the playbook uses for a secret, is not set",
            help: "set \(name) for this command")
    }

    fileprivate static func command(_ program: String, _ what: String, withheld: [String]) -> StepFailure {
        let help =
            """
            the command does not receive \(withheld.joined(separator: ", ")). If the command needs these secrets, \
            give it credentials of its own, such as an AWS profile. Alternatively, read the secret into an environment variable before the run \
            and write {env: NAME}
            """
        return StepFailure(
            .configuration, "the command \(program), which should print a secret, \(what)",
            help: withheld.isEmpty ? nil : help)
    }

    fileprivate static func emptySecret(_ reference: SecretReference) -> StepFailure {
        StepFailure(.configuration, "the secret from \(reference) is empty", help: "an empty secret protects nothing")
    }

    fileprivate static func commandNotAllowed(_ words: [String]) -> StepFailure {
        StepFailure(
            .configuration, "the playbook reads a secret from the command \(words.first ?? ""), which is not allowed",
            help: "check the command in the playbook, then pass --allow-command")
    }
}
