package import ClusterReading
package import EtcdClient
import Glibc
import KubernetesPods
package import PlaybookEngine
package import PlaybookLanguage
package import PlaybookRecord
import SystemTools
package import YAMLSyntax

/// A playbook that has been read, checked and bound to its inputs, with a client for its cluster.
package struct Session: Sendable {
    @Indirect package var setting: RunSetting
    /// The warnings of the checker.
    package var findings: [Diagnostic]
    package var sources: [SourceText]
    /// The values that the inputs were given.
    package var inputs: GivenInputs
    /// The webhook for the result of the run; nil if there is none.
    package var notice: RunNotice?
    /// Says which cluster was found on this host; nil if another source names the cluster.
    package fileprivate(set) var announcement: String?
    /// The copy of the cluster that the playbook runs on, if it is a rehearsal.
    package fileprivate(set) var rehearsal: RehearsalRecord?
    /// What `resume` needs of the playbook; nil if it must not be stored, because it has a secret or is no file.
    package fileprivate(set) var copy: PlaybookCopy?
    fileprivate var checked: CheckedPlaybook?
    /// Says that the run uses the playbook as it was, and not as it is now; nil if there is no difference.
    package fileprivate(set) var changeWarning: String?
    /// How the operator has edited steps that can destroy something and that a resumed run still has to do.
    package fileprivate(set) var edits: [String] = []
    /// What to do if the cluster denies a call because the operator's login was held back; nil if it was not.
    package fileprivate(set) var loginHelp: String?
    /// How the client reaches the cluster; nil without a client.
    package fileprivate(set) var configuration: EtcdConfiguration?
    /// Whether the client logs in with a password or a token.
    package fileprivate(set) var hasLogin = false
    /// Keep the ID and the stamp of the run from other processes.
    package fileprivate(set) var claims: [NameClaim] = []
    private let secrets: SecretStore

    /// Warnings about the secrets that have been resolved so far.
    package var secretWarnings: [String] { secrets.warnings.filter { !setting.reporting.warnings.contains($0) } }
    /// The warnings about files with secrets that others can read.
    package var accessWarnings: [String] {
        (setting.reporting.warnings + secretWarnings).filter { $0.hasPrefix(SecretFile.openWarning) }
    }

    fileprivate init(
        _ setting: RunSetting, _ findings: [Diagnostic], _ sources: [SourceText], _ inputs: GivenInputs,
        _ secrets: SecretStore
    ) {
        self.setting = setting
        self.inputs = inputs
        self.findings = findings
        self.sources = sources
        self.secrets = secrets
    }

    /// Prepares a playbook; changes nothing and does not connect to the cluster yet.
    package static func open(
        _ request: SessionRequest, _ catalog: Catalog, _ environment: HostEnvironment, _ redactor: Redactor,
        log: RunLog = RunLog()
    ) async throws(SessionFailure) -> Session {
        var request = request
        request.webhooks = request.original?.webhooks ?? []
        if request.webhooks.isEmpty, request.history?.header.origin.inputs.lacksWebhooks == true {
            request.warnings.append(lostWebhooks)
        }
        // A saved plan is refused if the operator has edited its playbook since, but not if that is gone.
        if let copy = request.saved.flatMap({ PlaybookCopy($0.files) }),
            case let changed = copy.changedFiles(request.path),
            !changed.isEmpty || request.builtIn != nil || copy.hasIncludes,
            !changed.contains(where: isRegularFile)
                || PlaybookCopy.isOfPackage(request.path, request.shipped)
        {
            request.original = copy
        }
        let earlier = request.history?.header.playbook ?? request.saved?.plan.playbook
        request.original = earlier.flatMap { [kept = request.original] in
            kept?.isOf($0) == true ? kept : PlaybookCopy.shipped($0)
        }
        let bytes =
            if let known = request.original?.bytes ?? request.text ?? request.builtIn { known } else {
                try await PlaybookFiles.read(request.path, shipped: request.shipped)
            }
        let opening = SessionOpening(request, catalog, environment.resuming(request), redactor)
        do throws(SessionFailure) {
            return try await opening.open(bytes, log)
        } catch {
            var failure = error
            failure.playbook = failure.playbook ?? opening.identity(bytes, name: "")
            throw failure
        }
    }

    /// The copy that a saved plan may carry; nil if the playbook has text that the plan hides.
    package func copy(for plan: Plan) -> PlaybookCopy? {
        let writes = plan.steps.flatMap(\.record.effects).filter { $0.after != nil }.map(\.change)
        return checked?.hasHiddenText(writing: writes) == false ? copy : nil
    }

    /// Closes the client.
    package func close() { setting.client?.close() }
}

/// The steps from a file's bytes to a session.
private struct SessionOpening {
    let request: SessionRequest
    let catalog: Catalog
    let environment: HostEnvironment
    let redactor: Redactor
    let started = Timestamp.now()

    init(_ request: SessionRequest, _ catalog: Catalog, _ environment: HostEnvironment, _ redactor: Redactor) {
        self.request = request
        self.catalog = catalog
        self.environment = environment
        self.redactor = redactor
    }

    func identity(_ bytes: [UInt8], name: String) -> PlaybookIdentity {
        // A copy was checked against that digest, and may lack the comments.
        let earlier = request.original == nil ? nil : request.history?.header.playbook ?? request.saved?.plan.playbook
        return PlaybookIdentity(
            name: name, path: PlaybookFiles.name(of: request.path),
            digest: earlier?.digest ?? PlaybookFiles.digest(bytes))
    }

    func open(_ bytes: [UInt8], _ log: RunLog) async throws(SessionFailure) -> Session {
        let checked = check(bytes)
        // Included files are part of the playbook.
        let whole = bytes + checked.included.flatMap { Array($0.text.utf8) }
        try request.saved?.expectUsable(identity(whole, name: ""), at: self.started)
        try request.history?.expectSame(identity(whole, name: ""))
        guard var playbook = checked.playbook else { throw .invalid(checked.findings, checked.sources) }
        let identity = identity(whole, name: playbook.name)
        let (started, stamp) = await start(of: playbook)
        let id = NameClaim.runID(at: started, in: request.earlierRuns)
        let secrets = SecretStore(
            environment, redactor, allowsCommands: request.allowsCommands, version: checked.scope.version)
        var notice: RunNotice?
        keepFixedTexts(checked)
        do throws(SessionFailure) {
            if !request.isOffline || request.showsValues { await secrets.acquaint(playbook.secrets) }
            let inputs = try await InputBinding(request, catalog, environment).bind(playbook, checked)
            if playbook.omitsCluster(in: inputs.scope) { playbook.cluster = nil }
            let expansion = expand(playbook, in: inputs.scope)
            if !request.isOffline || request.showsValues { await secrets.acquaint(expansion.secrets) }
            notice = try RunNotice(playbook, inputs.scope, checked.source, secrets)
            if case let errors = expansion.errors(in: checked), !errors.isEmpty {
                throw SessionFailure(
                    .invalid, "the inputs do not match the playbook", findings: errors, sources: checked.sources)
            }
            let client = try await client(playbook, inputs.scope, checked.source, secrets)
            if client?.client.statefulSet == nil, !request.isOffline, request.rehearsal == nil {
                try expectWayToHosts(playbook)
            }
            var setting = RunSetting(
                playbook: playbook, identity: identity, catalog: catalog,
                scope: inputs.scope.knowing(request.rehearsal), client: client?.client,
                secrets: secrets, runID: request.history?.header.run.id ?? id.name,
                started: request.history?.header.run.started ?? started, log: log)
            setting.history = request.history
            setting.reporting.isOnlyPlanned = request.isOnlyPlanned
            setting.cluster.recorded = request.recorded
            setting.cluster.context = context(of: playbook)
            setting.reporting.composedSecrets = expansion.secrets
            setting.reporting.shownValues =
                request.showsValues ? .all : ShownValues(writtenIn: playbook, checked.scope.version)
            setting.host.clusters =
                request.rehearsal == nil
                ? OtherClusters(secrets, redactor, isFixed: request.fixedCluster != nil) : NoOtherClusters()
            setting.host.control = control(secrets)
            setting.reporting.warnings =
                (client?.warnings ?? []) + (request.rehearsal?.warnings ?? []) + request.warnings
            if let (path, state) = request.recorded, let own = state.context, let named = request.context?.name,
                own != named
            {
                setting.reporting.warnings.append("\(path) was recorded from the context \(own), not from \(named)")
            }
            if let planned = request.saved?.plan.cluster?.statefulSet, let pods = client?.client.statefulSet?.name,
                planned != "\(pods)"
            {
                throw SessionFailure(
                    .refused, "the plan was made for the StatefulSet \(planned), not for \(pods)",
                    help: "pass --statefulset \(planned), or plan again")
            }
            if request.saved?.hasDigests == false { setting.reporting.warnings.append(planWithoutDigests) }
            // No other run uses the copy of a rehearsal, and its keys must be those of the snapshot.
            setting.locking.isLocked = request.rehearsal == nil
            setting.locking.onlyKey = request.onlyKey
            setting.cluster.rejectsOldServers = client?.configuration.rejectOldCluster ?? false
            setting.cluster.syncInterval = client?.configuration.autoSyncInterval.flatMap { $0 > .zero ? $0 : nil }
            setting.host.redact = { [redactor] in redactor.redact($0) }
            setting.selection.leftOut = try leftOut(of: playbook)
            if let rehearsal = request.rehearsal {
                let skipped = rehearsal.skippedSteps(of: playbook, catalog)
                setting.selection.assumed = Set(skipped.keys).subtracting(setting.selection.leftOut.keys)
                setting.selection.leftOut.merge(skipped) { first, _ in first }
            }
            if let saved = request.saved { setting.consent.approval = Approval(saved, for: setting) }
            setting.reporting.isShown = request.isOnlyPlanned || environment.inputIsTerminal
            var session = Session(
                setting, checked.findings + inputs.findings, checked.sources + inputs.sources, inputs.given, secrets)
            session.notice = notice
            session.claims = [id, stamp].compactMap(\.self)
            // An input with a secret is stored nowhere.
            session.inputs.webhooks.removeAll { redactor.redact($0) != $0 }
            session.copy = copy(bytes, checked, webhooks: session.inputs.webhooks)
            if request.isOnlyPlanned { session.checked = checked }
            session.changeWarning = changeWarning
            if session.changeWarning != nil { session.edits = edits(of: playbook, bytes) }
            session.loginHelp = client?.loginHelp
            session.configuration = client?.configuration
            session.rehearsal = request.rehearsal?.record
            session.announcement = client?.announcement
            session.hasLogin = client?.configuration.hasLogin ?? false
            return session
        } catch {
            var failure = error
            failure.playbook = identity
            // Report unknown inputs even if another one is missing.
            failure.notice = notice ?? (try? RunNotice(playbook, checked.scope, checked.source, secrets))
            throw failure
        }
    }

    /// The context that the operator chose for the cluster; nil if there is none.
    private func context(of playbook: Playbook) -> String? {
        var context = playbook.cluster == nil && !request.flags.hasPlace ? request.context?.name : nil
        if let recorded = request.recorded { context = request.context?.name ?? recorded.state.context }
        return context ?? (playbook.mentions(run: "context") ? request.saved?.plan.cluster?.context : nil)
    }

    /// Finds the secrets that depend on the inputs and the context, before any program starts that could inherit one.
    private func expand(_ playbook: Playbook, in inputs: Scope) -> Expansion {
        var scope = inputs
        let seesCluster = !request.isOffline || request.recorded != nil
        if let context = RunSetting.contextOfRun(context(of: playbook), request.history, seesCluster: seesCluster) {
            scope.set("run.context", .string(context))
        }
        let leftOut = StepSelection.leftOut(of: playbook, only: request.only, skip: request.skip)
        return Expansion(of: playbook, in: scope, actions: catalog.declarations, leftOut: Set(leftOut.keys))
    }

    /// When the run starts. If only `run.stamp` keeps its files apart from those of other runs, it waits for a second
    /// that no other run of this state directory, and no run on another cluster, has taken.
    private func start(of playbook: Playbook) async -> (Timestamp, NameClaim?) {
        guard !request.isOnlyPlanned, request.history == nil, playbook.mentions(run: "stamp"),
            request.stamps == nil || !playbook.mentions(run: "context")
        else { return (started, nil) }
        var start = started
        while true {
            if let claim = claim(start) { return (start, claim) }
            // Two processes that claim at the same moment both give way.
            let pause = 1_001 - start.milliseconds % 1_000 + .random(in: 0..<50)
            guard (try? await Task.sleep(for: .milliseconds(pause))) != nil else { return (start, nil) }
            start = .now()
        }
    }

    private func claim(_ time: Timestamp) -> NameClaim? {
        guard let claim = NameClaim(time.stamp, in: request.earlierRuns) else { return nil }
        // Only the first second counts, so that journals from a wrong clock cannot hold the run back. If the journals
        // cannot be listed, the run reports that when it creates its own.
        let earlier = time == started ? (try? request.earlierRuns?.list()) ?? [] : []
        guard !earlier.contains(where: { $0.hasPrefix(claim.name) }) else { return nil }
        guard let folder = request.stamps else { return claim }
        return mkdir("\(folder)/\(claim.name)", 0o700) == 0 || errno != EEXIST ? claim : nil
    }

    private func control(_ secrets: SecretStore) -> any MemberControl {
        if let rehearsal = request.rehearsal {
            let local = MemberCommands(isAllowed: true, secrets: secrets, redactor: redactor)
            return CopyControl(restart: rehearsal.restart, members: rehearsal.members, local: local)
        }
        // A plan that is only shown runs no command, so it needs no permission.
        let isAllowed = request.allowsCommands || request.hasTypedCommand || request.isOnlyPlanned
        // The commands of a saved plan are accepted only after they have been compared with it.
        let mayInspect = isAllowed && !request.isOnlyPlanned && request.saved == nil
        return MemberCommands(isAllowed: isAllowed, mayInspect: mayInspect, secrets: secrets, redactor: redactor)
    }

    private func copy(_ bytes: [UInt8], _ checked: CheckedPlaybook, webhooks: [String]) -> PlaybookCopy? {
        let mayBeStored = !hasSecret(checked)
        guard request.path != "-", mayBeStored || !webhooks.isEmpty else { return nil }
        var copy = mayBeStored ? request.original ?? PlaybookCopy(bytes, included: checked.included) : PlaybookCopy([])
        copy.webhooks = webhooks.isEmpty ? nil : webhooks
        return copy
    }

    /// Whether a secret is written in the playbook, even if only in a comment.
    private func hasSecret(_ checked: CheckedPlaybook) -> Bool {
        checked.findings.contains { $0.code == .literalSecretAllowed }
            || checked.sources.contains { redactor.redact($0.text) != $0.text }
    }

    /// Only the connection shows whether a rebuild may leave out its command.
    private func expectWayToHosts(_ playbook: Playbook) throws(SessionFailure) {
        for step in playbook.allSteps where catalog.action(named: step.action)?.has(.replacesCluster) == true {
            if let command = step.arguments["command"], command.items?.isEmpty != true { continue }
            throw SessionFailure(
                .invalid, "\(step.action) needs a command to reach the hosts, or --statefulset",
                help: "write command: [ssh, \"{host}\", sudo]; with etcd-playbook do, append: -- ssh {host} sudo")
        }
    }

    private var changeWarning: String? {
        guard request.builtIn == nil, let file = request.original?.changedFiles(request.path).first else { return nil }
        let event = request.history == nil ? "the plan was made" : "the run began"
        guard isRegularFile(file) else {
            return "\(file) no longer exists; the run uses the contents that the file had when \(event)"
        }
        return """
            \(file) has changed since \(event); the run uses the earlier contents; to use the new file, start a new \
            run
            """
    }

    /// A file that is gone, or that a package has replaced, says nothing about what the operator wants.
    private func edits(of playbook: Playbook, _ bytes: [UInt8]) -> [String] {
        guard let history = request.history, PlaybookCopy.shipped(history.header.playbook) == nil,
            !PlaybookCopy.isOfPackage(request.path, request.shipped),
            let changed = request.original?.changedFiles(request.path), changed.contains(where: isRegularFile),
            let now = try? YAMLFile.read(request.path)
        else { return [] }
        let checker = PlaybookChecker(
            actions: catalog.declarations, allowsLiteralSecrets: true,
            readInclude: IncludedFiles.reader(for: request.path, shipped: catalog.playbooks))
        let new = checker.check(now, name: PlaybookFiles.name(of: request.path)).playbook
        return DestructiveSteps(playbook, bytes, catalog)
            .edits(in: new.map { DestructiveSteps($0, now, catalog) }, after: history)
    }

    /// The words of the playbook and of paths remain in all output, even if one of them is a password.
    private func keepFixedTexts(_ checked: CheckedPlaybook) {
        for source in SourceSecrets(checked.sources).sources { redactor.keep(source.text) }
        for text in [request.path, absolutePath("."), request.context?.name] { if let text { redactor.keep(text) } }
    }

    private func check(_ bytes: [UInt8]) -> CheckedPlaybook {
        let checker = PlaybookChecker(
            actions: catalog.declarations, allowsLiteralSecrets: request.allowsLiteralSecrets,
            readInclude: request.original?.includeReader
                ?? IncludedFiles.reader(for: request.path, shipped: catalog.playbooks))
        return checker.check(bytes, name: PlaybookFiles.name(of: request.path))
    }

    /// The steps that `--only` and `--skip` exclude.
    private func leftOut(of playbook: Playbook) throws(SessionFailure) -> [Int: String] {
        let names = StepSelection.names(in: playbook)
        for name in request.only + request.skip where !names.contains(name) {
            guard !playbook.allSteps.contains(where: { $0.id == name && !$0.calls.isEmpty }) else {
                throw SessionFailure(
                    .usage, "\"\(name)\" is a step of a called playbook, whose ids are private",
                    help: "give the include an id or a tag, and select that")
            }
            let isInside = playbook.allSteps.contains { $0.id == name || $0.tags.contains(name) }
            guard !isInside else {
                throw SessionFailure(
                    .usage,
                    "\"\(name)\" is in a rescue or always section, and such steps cannot be selected on their own",
                    help: "select the whole group instead, or steps from the main part of the group (its block)")
            }
            let near = NearMiss.of(name, among: names.sorted()).map { "did you mean \"\($0)\"?" }
            throw SessionFailure(
                .usage, "no step has the id or tag \"\(name)\"",
                help: near ?? (names.isEmpty ? nil : "the playbook has: \(names.sorted().joined(separator: ", "))"))
        }
        return StepSelection.leftOut(of: playbook, only: request.only, skip: request.skip)
    }

    /// Nil if no cluster is needed.
    private func client(
        _ playbook: Playbook, _ scope: Scope, _ source: SourceText, _ secrets: SecretStore
    ) async throws(SessionFailure) -> Connected? {
        guard !request.isOffline else { return nil }
        var connection = try ConnectionPlan.make(request, playbook, scope, source, environment, redactor)
        if let rehearsal = request.rehearsal {
            connection = ConnectionPlan(rehearsing: connection.settings.redirected(to: rehearsal))
        }
        do throws(StepFailure) {
            let configuration = try await connection.settings.configuration(secrets)
            let client = try Self.connect(configuration)
            return Connected(
                client: client, configuration: configuration,
                warnings: connection.warnings + configuration.warnings, announcement: connection.announcement,
                loginHelp: connection.loginHelp)
        } catch { throw SessionFailure(error) }
    }

    private struct Connected {
        var client: EtcdClient
        var configuration: EtcdConfiguration
        var warnings: [String]
        var announcement: String?
        var loginHelp: String?
    }

    private static func connect(_ configuration: EtcdConfiguration) throws(StepFailure) -> EtcdClient {
        do { return try EtcdClient(configuration) } catch {
            throw StepFailure(.configuration, error.message, help: error.advice)
        }
    }
}

extension EtcdConfiguration {
    fileprivate var hasLogin: Bool { username != nil || token != nil }
}

extension RunHistory {
    /// Refuses to resume a run with a changed playbook.
    fileprivate func expectSame(_ playbook: PlaybookIdentity) throws(SessionFailure) {
        guard playbook.digest != header.playbook.digest else { return }
        throw SessionFailure(
            .refused,
            "the playbook \(playbook.path), or a file that it includes, has changed since run \(header.run.id) started",
            help: "restore the original playbook to resume, or start a new run, which skips what is already done")
    }
}

extension SavedPlan {
    /// The command that replaces it; nil without the playbook, or if it would have to repeat inputs, which can be secrets.
    package var replanning: Remedy? {
        guard inputs == GivenInputs(), FileFacts(plan.playbook.path) != nil else { return nil }
        return Remedy(
            help: "make a new plan, review it, and then run new.plan",
            command: ["plan", plan.playbook.path, "--out", "new.plan"])
    }

    /// Rejects a saved plan that has expired or was made for another playbook.
    fileprivate func expectUsable(_ playbook: PlaybookIdentity, at now: Timestamp) throws(SessionFailure) {
        guard now < expires else {
            throw .stale("it was made at \(plan.run.started) and expired at \(expires)", self)
        }
        guard playbook.digest == plan.playbook.digest else {
            throw .stale("the playbook \(playbook.path) has changed since it was made", self)
        }
    }
}

private let lostWebhooks =
    """
    the webhook URL was stored with the copy of the playbook, and that copy no longer exists; this run sends no \
    notifications
    """

private let planWithoutDigests =
    """
    this plan was saved by an earlier version of etcd-playbook, which recorded the sizes of values instead of their \
    hashes; a changed value of the same size is not detected
    """

extension SessionFailure {
    fileprivate static func stale(_ reason: String, _ saved: SavedPlan) -> SessionFailure {
        var stale = SessionFailure(
            .refused, "the saved plan is out of date: \(reason)", help: "make a new plan with plan --out")
        stale.failure.remedy = saved.replanning
        stale.failure.remedy?.meaning = "Nothing was changed."
        return stale
    }

    static func invalid(_ findings: [Diagnostic], _ sources: [SourceText]) -> SessionFailure {
        let errors = findings.count(where: \.isError)
        return SessionFailure(
            .invalid, "the playbook has \(errors) error\(errors == 1 ? "" : "s")", findings: findings, sources: sources)
    }
}

/// Why a playbook could not be prepared; nothing was changed.
package struct SessionFailure: Error, Sendable {
    package var verdict: Verdict
    package var failure: FailureRecord
    package var findings: [Diagnostic]
    /// The texts of the files with findings.
    package var sources: [SourceText]
    package var playbook: PlaybookIdentity?
    /// The webhook that is notified.
    package var notice: RunNotice?
    /// What is known of the snapshot for a rehearsal.
    package var rehearsal: RehearsalRecord?

    package init(
        _ verdict: Verdict, _ message: String, help: String? = nil, findings: [Diagnostic] = [],
        sources: [SourceText] = [], playbook: PlaybookIdentity? = nil
    ) {
        self.verdict = verdict
        failure = FailureRecord(kind: verdict.rawValue, message: message, help: help)
        self.findings = findings
        self.sources = sources
        self.playbook = playbook
    }

    package init(_ failure: StepFailure) {
        let verdict = Verdict(failure, afterChange: false)
        self.init(verdict, failure.message, help: failure.help)
        self.failure = FailureRecord(failure)
    }
}

/// The webhook that receives the result of a run, from the playbook's `notify:`.
package struct RunNotice: Sendable {
    package let settings: NotifySettings
    package let secrets: any SecretResolving

    /// Nil if the playbook has no webhook.
    ///
    /// - Throws: `invalid` if a value is invalid or unknown.
    init?(
        _ playbook: Playbook, _ scope: Scope, _ source: SourceText, _ secrets: any SecretResolving
    ) throws(SessionFailure) {
        guard let notify = playbook.notify else { return nil }
        switch NotifySettings.bind(notify, in: PlaybookChecker.clusterScope(scope)) {
        case .bound(let settings): self.settings = settings
        case .invalid(let findings): throw .invalid(findings.map { $0.located(in: source.name) }, [source])
        case .unknown(let names):
            throw SessionFailure(
                .invalid, "notify depends on values that are known only at run time: \(names.joined(separator: ", "))")
        }
        self.secrets = secrets
    }
}
