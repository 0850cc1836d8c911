import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

/// Steps with `as:`, in a plan. It does not log in as that user, but reads the user's permissions from the model.
extension Planner {
    func judgeLogin(
        _ outcome: Result<any PlannedAction, StepFailure>, of action: any Action, _ step: PlaybookStep,
        _ uncertainties: inout [String]
    ) async -> Result<any PlannedAction, StepFailure> {
        let unknown = "it runs as another user, and the plan cannot tell whether that user has the permission"
        // Older saved plans have the effects of such a step.
        guard configuration.consent.approval?.saved?.savedPlan ?? .max > 2, case .success(let ready) = outcome,
            changes.uncertain.step(touching: [.auth]) == nil,
            let login = scope.login(of: step)?.value,
            case let user = login.username,
            let rules = try? await rules(of: user, ClusterReader(modelContext(of: step)))
        else {
            uncertainties.append(unknown)
            return outcome
        }
        guard rules.isOn, rules.users[user]?.contains("root") != true else { return outcome }
        let changes = ready.effects.map(\.change)
        let reads = action.reads.filter { !$0.isFile }
        // A step that finds its keys in a file names all keys, and an effect on a range may change only some.
        let read = reads.filter { $0 != .keys([], end: [0]) }.compactMap(\.keyRange)
        let written = ready.effects.filter { $0.contents.keys == nil || $0.change.singleKey != nil }.compactMap(
            \.change.keyRange)
        var denied = changes.first { $0.requiresRoot(on: view?.version) }.map {
            "\($0.facts.work), which needs the role root"
        }
        denied = denied ?? written.first { !rules.allows(user, to: .write, $0) }.map { "writing \(KeyText($0.key))" }
        let unread = (read + written).first { !rules.allows(user, to: .read, $0) }
        if !changesCluster(step) { denied = denied ?? unread.map { "reading \(KeyText($0.key))" } }
        // Only the server knows the words of its error.
        if let denied, rules.users[user] != nil, step.expectedError != nil || !othersMayChange([.auth]),
            step.expectedError.map({ $0.message.map { "permission denied".contains($0.value) } ?? true }) ?? true
        {
            if !configuration.reporting.isOnlyPlanned,
                let missing = await configuration.host.secrets.missing(of: [login.password])
            {
                return .failure(missing)
            }
            let message = "permission denied: no role of user \"\(user)\" allows \(denied)"
            return .failure(
                StepFailure(.denied, message, help: "grant the permission, or change as:", restsOn: [.auth]))
        }
        let isKnown = !reads.isEmpty && reads.allSatisfy { $0.keyRange != nil } && written.count == changes.count
        if denied != nil || unread != nil || !isKnown { uncertainties.append(unknown) }
        return outcome
    }

    private func rules(of user: String, _ cluster: ClusterReader) async throws(StepFailure) -> AccessRules {
        // Only a failed login shows whether authentication is on, unless the run's own login has proved it.
        let isProved = cluster.isLoggedIn && model.access.isEmpty
        var rules = AccessRules(isOn: isProved ? true : try await cluster.authIsOn())
        rules.users[user] = try await cluster.roles(ofUser: user)
        let roles = rules.users[user] ?? []
        let permissions = try await independently(roles) { role async throws(StepFailure) in
            try await cluster.permissions(ofRole: role)
        }
        for (role, granted) in zip(roles, permissions) { rules.roles[role] = granted }
        return rules
    }
}

/// Steps that expect their change to be denied, in a run. An action reads before it writes, and its write compares what
/// it has read. So its failure alone does not show that the user may not write.
extension StepRecords {
    /// Whether the run has deleted this user or changed its password, so that a rejected login is what a step tests.
    func haveRevoked(_ login: LoginFields?) -> Bool {
        guard let user = login?.username else { return false }
        return all.flatMap(\.changes).contains { $0.setsPassword(of: user) || $0.id == "user:\(user):delete" }
    }
}

extension StepContext {
    /// What the server answers to the change itself, for the step's user; nil if the step expects no denial, or if it
    /// cannot be told.
    func access(for step: PlaybookStep, in view: ClusterView?) async -> Result<Void, EtcdError>? {
        guard let expected = step.expectedError, expected.class?.value ?? .denied == .denied,
            let own = run.client,
            let action = run.catalog.bind(step.action, step.arguments, in: scope)?.value,
            type(of: action).changesCluster
        else { return nil }
        var observing = self
        observing.client = own
        observing.demand.mostChangedKeys = ChangedKeys.mostBound
        let effects = (try? await action.planned(in: observing))?.effects ?? []
        let written = effects.flatMap { effect in
            effect.contents.keys?.entries.map { KeyRange.key($0.key) } ?? [effect.change.keyRange].compactMap(\.self)
        }
        let ranges = effects.isEmpty ? action.reads.compactMap(\.keyRange) : written
        // etcd checks the permissions of both branches. Without a comparison, it never applies the second.
        for start in stride(from: 0, to: ranges.count, by: 64) {
            let probe = Txn(then: [], else: ranges[start...].prefix(64).map { .delete(DeleteRequest($0)) })
            do throws(EtcdError) { _ = try await client.txn(probe) } catch {
                return error.code == .permissionDenied ? .failure(error) : nil
            }
        }
        guard effects.contains(where: { $0.change.requiresRoot(on: view?.version) }) else {
            return ranges.isEmpty ? nil : .success(())
        }
        // Only the role root may list the users.
        do throws(EtcdError) { _ = try await client.userList() } catch {
            return error.code == .permissionDenied ? .failure(error) : nil
        }
        return .success(())
    }
}

extension StepResult {
    /// The result of a step that expects a denial, given what the server answers to the change itself.
    func judged(by access: Result<Void, EtcdError>?) -> StepResult {
        var result = self
        switch access {
        case .success? where failure?.code == .permissionDenied:
            result.failure = StepFailure(
                .failed, "the user may make this change: etcd has denied only a read, so the step changed nothing",
                help: "revoke the write permission from the user's roles")
        case .failure(let denial)? where failure?.kind == .refused:
            // No plan announces a denied change, so it is not approved, and not even a permitted part of it was sent.
            result.failure = StepFailure(changing: denial)
        default: break
        }
        return result
    }
}
