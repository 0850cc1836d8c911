import Glibc
package import PlaybookHost
package import PlaybookJobs
import PlaybookRecord

/// Decides who runs a script's line. The real etcdctl gets every line that the tool would not do better.
///
/// Most lines are decided by their words. For the others, ``isDue(_:)`` asks the real program and the cluster.
package struct Handover: Sendable {
    /// What a script has typed.
    package struct Typed: Sendable {
        /// The name of the command, and its operands.
        let words: [String]
        /// The names of the flags, as etcdctl spells them.
        let flags: [String]
        /// The flags that say where the cluster is and how to log in, with their values.
        let connection: [String]
        /// Whether the line has a flag or a spelling that only this tool knows.
        let hasOwnFlags: Bool

        package init(words: [String], flags: [String], connection: [String], hasOwnFlags: Bool) {
            self.words = words
            self.flags = flags
            self.connection = connection
            self.hasOwnFlags = hasOwnFlags
        }
    }

    /// Who runs the line, as far as its words tell.
    private enum Route {
        case tool
        case real
        /// It depends on the version of the real program, or on the cluster.
        case open
    }

    private let typed: Typed
    /// Nil if the tool cannot parse the line.
    private let command: EtcdctlCommand?
    private let environment: HostEnvironment
    /// Nil if there is none, or if the line is not for it in any case.
    private var real: RealEtcdctl?
    private var route = Route.tool

    /// - Parameter program: the name with which this process was started.
    package init(_ typed: Typed, parsedAs command: EtcdctlCommand?, program: String, _ environment: HostEnvironment) {
        self.typed = typed
        self.command = command
        self.environment = environment
        guard !speaksV3 || !staysUnasked else { return }
        real = RealEtcdctl(for: typed.words, program: program, environment)
        route = real.map(route(to:)) ?? .tool
        // A probe that probed again would never end.
        if route == .open, real?.isInProbe == true { route = isOwn ? .tool : .real }
    }

    /// Whether the words alone show that the real etcdctl gets the line.
    package var isCertain: Bool { route == .real }

    /// Whether ``isDue(_:)`` has something to find out.
    package var isOpen: Bool { route == .open }

    /// Rejects a line for an API that only the real etcdctl has, if there is no such program.
    package func expectSupportedAPI() throws {
        guard !speaksV3, route != .open, !typed.words.isEmpty, typed.words[0] != "help" else { return }
        throw ScriptForm.Failure(message: "etcd-playbook supports only ETCDCTL_API=3; \(RealEtcdctl.advice)")
    }

    /// Whether the real etcdctl gets a line whose route is open. Nothing is changed in the cluster.
    ///
    /// - Parameter parsed: nil if the tool cannot parse the line.
    /// - Throws: if nobody may run the line.
    package func isDue(_ parsed: TypedLine?) async throws -> Bool {
        guard let real else { return false }
        // etcdctl 3.6 ignores ETCDCTL_API.
        if !speaksV3, await real.minorVersion() == nil { return true }
        if deletesEmptyKey { return false }
        // Since 3.6, etcdctl prints its help for these commands, and succeeds.
        if readsSnapshot { return await real.minorVersion().map { $0 < 6 } ?? false }
        guard let command, let parsed, !real.choosesCluster || isOwn else {
            warnOfMissingGuards(real)
            return true
        }
        let script = ScriptRun(command, parsed)
        if real.isScript {
            let reach = await ScriptReach(real, script, flags: typed.connection, without: shadowedVariables).compare()
            guard !isOwn else {
                try checkOwnLine(reach, behind: real)
                return false
            }
            // etcdctl takes no snapshot if it has several endpoints.
            if reach == .wider, command.line.command == "snapshot" { return false }
            guard reach == .same else {
                if isGuarded { try await guardWherePossible(script, reach, behind: real) }
                return true
            }
        }
        guard !speaksV3 || !command.line.printsFormat else { return false }
        try await script.judge()
        return true
    }

    /// Judges a line on the tool's own connection, if that is probably the script's cluster.
    private func guardWherePossible(_ script: ScriptRun, _ reach: ScriptReach.Result, behind real: RealEtcdctl)
        async throws
    {
        // The script may have the password itself, and then takes none from standard input.
        let connection = script.typed.connection
        let lacksPassword = connection.asksForPassword(script.typed.environment) && connection.enteredPassword == nil
        guard reach == .wider || reach == .similar, !lacksPassword else { return warnOfWrapper(real) }
        warn(
            "\(real.path) may use other endpoints than the link, and the guards check only the link's; set "
                + "\(RealEtcdctl.variable) to the binary")
        try await script.judge()
    }

    /// Replaces this process by the real etcdctl. Returns only if that cannot be executed.
    ///
    /// - Parameters:
    ///   - arguments: byte for byte.
    ///   - password: that of the user, if the tool has already taken it from standard input.
    package func perform(_ arguments: [UnsafeMutablePointer<CChar>?], password: String? = nil) {
        guard let real else { return }
        if isCertain, speaksV3 { warnOfMissingGuards(real) }
        // Given the password, etcdctl leaves out the prompt that a script may count on.
        if password != nil, !environment.inputIsTerminal { try? ScriptForm.write(["Password: "]) }
        real.execute(arguments, without: command == nil || !speaksV3 ? [] : shadowedVariables, password: password)
    }

    // MARK: The words

    private func route(to real: RealEtcdctl) -> Route {
        guard speaksV3 else {
            let canBeJudged = isGuarded && command != nil && !isOwn && !readsPipe
            return deletesEmptyKey || readsSnapshot || canBeJudged ? .open : .real
        }
        if readsSnapshot { return .open }
        if isOwn { return real.isScript && !readsPipe ? .open : .tool }
        guard let line = command?.line, !real.choosesCluster, isDoneBetter(line, than: real) else { return .real }
        guard real.isScript || !line.printsFormat else { return .tool }
        return readsPipe ? .real : .open
    }

    private var speaksV3: Bool { ["", "3"].contains(environment["ETCDCTL_API"] ?? "") }

    /// The command that the words name, also on a line that the tool cannot parse.
    private var spelling: EtcdctlCommandSpec? {
        guard !typed.flags.contains("help"), !typed.words.isEmpty else { return nil }
        return try? EtcdctlCommandSpec.named(by: typed.words, isScript: true)
    }

    private var isGuarded: Bool { spelling?.isGuarded ?? false }

    /// Whether etcdctl would not understand the line.
    private var isOwn: Bool { spelling != nil && (typed.hasOwnFlags || command?.line.settings.isEmpty == false) }

    private var deletesEmptyKey: Bool {
        spelling?.name == "del" && typed.words.dropFirst().first == "" && !Risk.emptyPrefix.isAccepted(in: environment)
    }

    private var readsSnapshot: Bool { ["snapshot restore", "snapshot status"].contains(spelling?.name) }

    /// Whether a certificate comes from a pipe, as with `--cacert <(…)`. Only one program can read it.
    private var readsPipe: Bool {
        let values = typed.connection.map { $0.hasPrefix("--") ? String($0.drop { $0 != "=" }.dropFirst()) : $0 }
        let variables = ["ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"].compactMap { environment[$0] }
        return (values + variables).contains { path in
            var facts = stat()
            return stat(path, &facts) == 0 && facts.st_mode & S_IFMT == S_IFIFO
        }
    }

    /// Whether the tool runs or rejects the line, whatever the real program is.
    private var staysUnasked: Bool {
        if deletesEmptyKey { return true }
        if readsSnapshot { return isOwn || command?.line.printsFormat == true }
        let namesCluster = typed.flags.contains(where: Self.clusterFlags.contains)
        return isOwn && (command == nil || namesCluster || spelling?.name == "version")
    }

    private func isDoneBetter(_ line: EtcdctlLine, than real: RealEtcdctl) -> Bool {
        if line.command == "snapshot" { return !Self.isReplaceableLink(line.operands[0]) }
        // These work in the tool, and not in etcdctl 3.5.
        let isNewer =
            environment["ETCDCTL_AUTH_JWT_TOKEN"] != nil || typed.flags.contains(where: Self.newerFlags.contains)
        // A put has no guard, so it is not worth the questions to a script.
        return isGuarded || line.readsValue && !real.isScript || isNewer
    }

    /// etcdctl replaces a symlink by the snapshot, and the tool never does. `/dev/stdout` must not be replaced.
    private static func isReplaceableLink(_ path: String) -> Bool {
        var facts = stat()
        return !path.hasPrefix("/dev/") && lstat(path, &facts) == 0 && facts.st_mode & S_IFMT == S_IFLNK
    }

    /// etcdctl rejects a flag beside its variable. In the tool, the flag has always won.
    private var shadowedVariables: [String] { typed.flags.map(HostEnvironment.variable) }

    private static let clusterFlags: Set = [
        "endpoints", "discovery-srv", "context", "statefulset", "cluster", "forward",
    ]

    private static let newerFlags: Set = [
        "min-mod-rev", "max-mod-rev", "min-create-rev", "max-create-rev", "range", "max-request-bytes",
        "max-recv-bytes",
    ]

    // MARK: Messages

    private func warnOfMissingGuards(_ real: RealEtcdctl) {
        if isGuarded, real.choosesCluster {
            warnOfWrapper(real)
        } else if isGuarded, command != nil, readsPipe {
            warn("only one program can read a certificate from a pipe, so no guard applies; put it in a file")
        } else if spelling?.name == "snapshot save", let path = typed.words.last, Self.isReplaceableLink(path) {
            warn("etcdctl replaces the symlink \(path) by the snapshot; to update the file behind it, name that file")
        } else if isGuarded, environment.errorIsTerminal {
            warn("etcd-playbook does not understand this line, so no guard applies")
        }
    }

    /// A line with the tool's own flags cannot be handed over, so it must not reach another cluster than the others.
    private func checkOwnLine(_ reach: ScriptReach.Result, behind real: RealEtcdctl) throws {
        let advice = "pass --endpoints or --context to choose the cluster"
        guard reach != .otherCluster else {
            let cause = "only etcd-playbook understands this line, but \(real.path) reaches another cluster"
            throw ScriptForm.Failure(message: "\(cause); \(advice)")
        }
        if reach != .same { warn("this line does not use the connection of \(real.path); \(advice)") }
    }

    private func warnOfWrapper(_ real: RealEtcdctl) {
        let cause = real.choosesCluster ? "chooses the cluster itself" : "may use another connection than the link"
        warn("\(real.path) \(cause), so no guard applies; set \(RealEtcdctl.variable) to the binary")
    }

    private func warn(_ text: String) { Console(Redactor()).say("warning: " + text) }
}

extension HostEnvironment {
    /// The variable that etcdctl reads for one of its flags.
    package static func variable(ofFlag name: String) -> String {
        "ETCDCTL_" + name.uppercased().replacing("-", with: "_")
    }
}
