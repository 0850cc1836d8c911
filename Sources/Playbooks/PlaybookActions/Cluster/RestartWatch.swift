import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// What shows that a member has a new process. Health does not: the old one serves until it stops.
struct RestartProof {
    /// When the old process was started, by the member's own clock; nil if it was down, or does not show that.
    private let since: Timestamp?
    private let until: MemberExpression?

    init(_ since: Timestamp?, _ until: MemberExpression?) {
        self.since = since
        self.until = until
    }

    /// Start times are derived from the boot time of the host, which moves a little if its clock is set.
    static let leastDifference = Duration.seconds(2)

    /// Without a start time, the member was down or `until` was false.
    func holds(for member: MemberView, in view: ClusterView, _ cluster: ClusterReader) -> Bool {
        guard let since else { return view.serves(member) && isMet(for: member, in: view, cluster) }
        return Self.differ(since, member.runningSince)
    }

    /// Whether two start times are those of different processes.
    static func differ(_ first: Timestamp?, _ second: Timestamp?) -> Bool {
        guard let first, let second else { return false }
        return max(first.since(second), second.since(first)) > leastDifference
    }

    /// Whether `until` is true, or absent.
    func isMet(for member: MemberView, in view: ClusterView, _ cluster: ClusterReader) -> Bool {
        until.map { $0.evaluate(in: cluster.scope(for: member, in: view)) == .value(.bool(true)) } ?? true
    }
}

/// Restarts one member, and watches the cluster until that is proven or has failed.
struct RestartWatch: Sendable {
    let member: MemberView
    /// The cluster just before.
    let before: ClusterView
    /// The instruction, if there is no command.
    let message: String
    let until: MemberExpression?
    /// The time limit for the restart.
    let limit: Duration
    /// The time limit for `until` after it.
    let conditionLimit: Duration
    /// How long the new process must serve; nil for the usual times.
    let stayUp: Duration?
    /// Whether a command is not from the playbook, and so needs no permission.
    let isBuiltIn: Bool
    let executor: ChangeExecutor

    private var cluster: ClusterReader { executor.reader }

    /// What a command has done.
    private struct Result: Sendable {
        /// Whether the member has restarted.
        var isDone: Bool
        /// Another member that has restarted.
        var other: MemberView?
        var command = ""
    }

    /// Makes the effect, and waits for `until`.
    func restart(_ effect: Effect) async throws(StepFailure) {
        guard case .restart(_, let words, _) = effect.change else { return }
        try await letAge()
        let result = try await executor.perform([effect], seen: before.newestRevision, made: { made($0, effect) }) {
            _ in
            guard !words.isEmpty || cluster.isRehearsal else { return try await instruct(effect) }
            // A run that is told to stop keeps its lock until the member is back.
            return try await executor.finishing { try await run(words, effect) }
        }
        if result.isDone {
            try await expectSameVoters()
            try await expectRevision(atLeast: before.newestRevision)
        }
        if let other = result.other {
            let what = result.isDone ? "as well as" : "instead of"
            throw StepFailure(
                .failed, "\(other.reference) has restarted \(what) \(member.reference); \(result.command)",
                help: "check that the command reaches only the host of the intended member, and find out why "
                    + "\(other.name) has restarted")
        }
        try await awaitCondition()
    }

    /// The member, with its new ID if it has rejoined.
    func current() async throws(StepFailure) -> MemberView {
        guard let now = try await cluster.viewIfReachable(peers: false)?.successor(of: member), now.id != member.id
        else { return member }
        executor.note("\(member.name) was removed during its restart, and has rejoined under the new ID \(now.hexID)")
        return now
    }

    /// A member that starts with `--force-new-cluster` removes all others, and then looks healthy.
    private func expectSameVoters() async throws(StepFailure) {
        let asked = (try? await cluster.view().successor(of: member)).flatMap { $0.isReachable ? $0 : nil } ?? member
        guard !asked.isLearner, before.voters.count > 1 else { return }
        guard let listed = await members(knownTo: asked) else { return }
        let lost = before.voters.filter { voter in voter.id != member.id && !listed.contains { $0.id == voter.id } }
        guard !lost.isEmpty else { return }
        let what =
            "after its restart, \(member.reference) no longer lists \(lost.map(\.name).joined(separator: " and "))"
        guard listed.count == 1 else {
            throw StepFailure(
                .failed, what, help: "find out who has changed the members; if that was intended, resume", next: .resume
            )
        }
        throw .standsAlone(what)
    }

    /// A member that starts on an empty or older data directory keeps its IDs, and looks healthy.
    func expectRevision(atLeast earlier: Int64) async throws(StepFailure) {
        var now = earlier
        // A status is read before the linearizable read of its look, so only the second look is surely up to date.
        for _ in 0..<2 {
            guard let view = try await cluster.viewIfReachable(peers: false), view.hasQuorum else { return }
            now = view.newestRevision
            if now >= earlier { return }
        }
        throw StepFailure(
            .failed,
            "the cluster has lost data: after the restart of \(member.name), its revision went back from \(earlier) to \(now)",
            help:
                "stop the clients, and start the member on its previous data directory. If that is gone, restore a backup"
        )
    }

    /// A member that came back alone must not pass for restarted because the run is resumed.
    func expectCompany() async throws(StepFailure) {
        guard !member.isLearner, await members(knownTo: member)?.count == 1 else { return }
        throw .standsAlone("\(member.reference) was restarted before the run was interrupted")
    }

    /// Nil, with a warning, if the member does not show its list.
    private func members(knownTo asked: MemberView) async -> [Member]? {
        do { return try await cluster.members(knownTo: asked) } catch {
            cluster.warn("the member list of \(member.reference) was not checked: \(error.message)")
            return nil
        }
    }

    private func made(_ result: Result, _ effect: Effect) -> [Effect] {
        let other = result.other.map { Effect("also-restarted:\($0.hexID)", .restart($0.reference, command: [])) }
        return (result.isDone ? [effect] : []) + (other.map { [$0] } ?? [])
    }

    /// Waits until the start time of a process that has just started differs enough from that of the next one.
    private func letAge() async throws(StepFailure) {
        guard let age = member.runningSince.map(Timestamp.now().since) else { return }
        let enough = RestartProof.leastDifference + .seconds(1.5)
        if age >= .zero, age < enough { try await cluster.sleep(enough - age) }
    }

    // MARK: Waiting

    /// - Returns: whether the old process still serves.
    private func look(_ view: ClusterView?, _ comeback: inout Comeback) -> Bool {
        guard let view, let now = view.successor(of: member) else {
            comeback.see(.away, at: .now)
            return false
        }
        let isNew = RestartProof(member.runningSince, until).holds(for: now, in: view, cluster)
        comeback.see(!view.serves(now) ? .away : isNew ? .new(started: now.runningSince) : .old, at: .now)
        return now.isHealthy && !isNew
    }

    private func note(_ comeback: Comeback, _ effect: Effect) {
        let (start, length) = comeback.absence(at: .now)
        let age = Int64(start.duration(to: .now) / .milliseconds(1))
        let from = Timestamp(milliseconds: Timestamp.now().milliseconds - age)
        executor.noteAbsence(effect, from: from, seconds: length / .seconds(1))
    }

    private func run(_ words: [String], _ effect: Effect) async throws(StepFailure) -> Result {
        var comeback = Comeback(stayUp: cluster.isRehearsal ? .zero : stayUp, limit: limit, at: .now)
        defer { note(comeback, effect) }
        let command = try await executor.start(words, for: member.name, isBuiltIn: isBuiltIn)
        var end = ContinuousClock.now + limit
        var failed: ContinuousClock.Instant?
        var isEnded = false
        var mayShutDown = false
        while true {
            // Read first: only a look after the end of the command shows all that it has done.
            let hasEnded = command.status != nil
            if command.hasFailed, failed == nil {
                failed = .now
                if command.hasLostConnection {
                    comeback.loseConnection(at: .now)
                    mayShutDown = await !command.neverConnected()
                }
                executor.remark("\(member.name): \(await command.words())")
            }
            // The command cannot be taken back, so a failure to look does not end the wait.
            var view = ClusterView?.none
            var trouble = String?.none
            do throws(StepFailure) { view = try await cluster.viewIfReachable(quotas: true, peers: false) } catch {
                trouble = error.kind == .cancelled ? nil : error.message
            }
            let isOld = look(view, &comeback)
            let other = view.flatMap(restartedOther)
            let isBack = comeback.isBack(at: .now)
            if hasEnded, isBack || other != nil && isOld {
                let words = await command.words()
                if command.hasFailed, other == nil { executor.note("\(member.reference) is back, although \(words)") }
                return Result(isDone: isBack, other: other, command: words)
            }
            // Other services of a host can take minutes to stop before etcd does.
            if isOld, !mayShutDown, let failed, min(failed + graceOfFailedCommand, end) <= .now {
                throw await notRestarted(by: command)
            }
            if ContinuousClock.now >= end, !hasEnded, !isEnded, comeback.serves {
                // ssh can hang after a reboot. The member must outlive its end.
                await command.stop()
                comeback.endCommand()
                isEnded = true
                end = .now + .seconds(5)
            } else if ContinuousClock.now >= end && !(hasEnded && comeback.mayStay(beyond: end)) || Task.isCancelled {
                throw await gaveUp(isOld: isOld, view, trouble, command)
            }
            let rest =
                hasEnded
                ? "\(member.reference) to stay up for \(PlaybookDuration(comeback.stay))" : "the command to end"
            cluster.wait(for: comeback.serves ? rest : waiting(isOld: isOld))
            try? await cluster.sleep(.milliseconds(200))
        }
    }

    private func instruct(_ effect: Effect) async throws(StepFailure) -> Result {
        var comeback = Comeback(stayUp: stayUp, limit: limit, at: .now)
        defer { note(comeback, effect) }
        var instruction = newInstruction
        let end = ContinuousClock.now + limit
        while true {
            let view = try await cluster.viewIfReachable(quotas: true)
            let isOld = look(view, &comeback)
            let unmet = comeback.serves ? unmet(in: view) : nil
            if comeback.isBack(at: .now), unmet == nil { return Result(isDone: true) }
            guard ContinuousClock.now < end || unmet == nil && comeback.mayStay(beyond: end) else {
                let late = "\(member.reference) \(isOld ? "was not restarted" : "did not come back")"
                throw StepFailure(
                    .timedOut, unmet ?? "\(late) within \(PlaybookDuration(limit))",
                    help: """
                        resume the run, and follow the instruction that it prints; to wait longer, raise \
                        member-timeout
                        """, next: .resume)
            }
            try await instruction.see(view, about: [member.id])
            cluster.wait(for: unmet ?? (comeback.serves ? "\(member.reference) to stay up" : waiting(isOld: isOld)))
            try await cluster.sleep(.milliseconds(500))
        }
    }

    /// Waits until the member has stayed up, if the run was interrupted before it had seen that.
    func awaitStay() async throws(StepFailure) {
        var comeback = Comeback(stayUp: stayUp, limit: limit, at: .now)
        let end = ContinuousClock.now + limit
        while true {
            let view = try await cluster.viewIfReachable(quotas: true, peers: false)
            let now = view?.successor(of: member).flatMap { view?.serves($0) == true ? $0 : nil }
            comeback.see(now.map { .new(started: $0.runningSince) } ?? .away, at: .now)
            if comeback.isBack(at: .now) { return }
            guard ContinuousClock.now < end || comeback.mayStay(beyond: end) else {
                throw StepFailure(
                    .timedOut,
                    """
                    \(member.reference) has restarted, but was still not running steadily after \
                    \(PlaybookDuration(limit))
                    """,
                    help: "find the cause on its host. Fix it and start the member, then resume", next: .resume
                ).then("diagnose")
            }
            cluster.wait(for: "\(member.reference) to stay up for \(PlaybookDuration(comeback.stay))")
            try await cluster.sleep(.milliseconds(200))
        }
    }

    /// Waits until `until` is true for the restarted member.
    func awaitCondition() async throws(StepFailure) {
        guard until != nil else { return }
        let end = ContinuousClock.now + conditionLimit
        while let unmet = unmet(in: try await cluster.viewIfReachable(quotas: true)) {
            guard ContinuousClock.now < end else {
                throw StepFailure(
                    .timedOut, unmet, help: "correct that on its host, restart it there, and resume", next: .resume)
            }
            cluster.wait(for: unmet)
            try await cluster.sleep(.milliseconds(500))
        }
    }

    /// Why `until` is not true for the restarted member; nil if it is.
    private func unmet(in view: ClusterView?) -> String? {
        guard let until else { return nil }
        guard let view, let now = view.successor(of: member) else { return "\(member.reference) does not respond" }
        let scope = cluster.scope(for: now, in: view)
        guard until.evaluate(in: scope) != .value(.bool(true)) else { return nil }
        let found = until.condition.operands.compactMap { operand -> String? in
            guard case .value(let value) = operand.evaluate(in: scope) else { return nil }
            return "; \(operand.source) is \(value.inMessage)"
        }
        return "\(member.reference) has restarted, but \(until.condition.source) is false\(found.joined())"
    }

    private var newInstruction: ChangeExecutor.Instruction {
        ChangeExecutor.Instruction(message, executor, excusing: Set(before.voters.filter { !$0.isWorking }.map(\.id)))
    }

    private func restartedOther(in view: ClusterView) -> MemberView? {
        view.members.first { now in
            guard now.id != member.id, let since = before.member(now.id)?.runningSince else { return false }
            return RestartProof(since, nil).holds(for: now, in: view, cluster)
        }
    }

    // MARK: Words

    private func waiting(isOld: Bool) -> String { "\(member.reference) to \(isOld ? "stop" : "come back")" }

    /// A command that was killed may still take effect.
    private func notRestarted(by command: any StartedCommand) async -> StepFailure {
        let words = await command.words()
        guard case .exited? = command.status else {
            return StepFailure(
                .unknown, "\(member.reference) has not restarted so far: \(words)", help: Self.helpIfOpen, next: .assume
            )
        }
        return StepFailure(
            .failed, "\(member.reference) was not restarted: \(words)",
            help: "correct the cause, then resume. To use another command, start a new run instead", next: .resume)
    }

    private static let helpIfOpen =
        "make sure that the command cannot take effect later. To run the command again, resume with --assume undone. "
        + "To use a different command, start a new run after the lock has expired, or after \"lock break\""

    /// The outcome is unknown, because the command may still take effect.
    ///
    /// - Parameter trouble: why the cluster could not be observed, unless it did not respond.
    private func gaveUp(
        isOld: Bool, _ view: ClusterView?, _ trouble: String?, _ command: any StartedCommand
    ) async -> StepFailure {
        if let trouble {
            return StepFailure(
                .unknown, "the restart of \(member.reference) cannot be checked: \(trouble); \(await command.words())",
                help: "correct that, then resume", next: .resume)
        }
        let time = Task.isCancelled ? "in time" : "within \(PlaybookDuration(limit))"
        let down = (view?.members ?? []).filter {
            $0.id != member.id && !$0.isReachable && before.member($0.id)?.isReachable == true
        }
        let rest =
            down.map { "; \($0.reference) has stopped" }.joined()
            + (view.flatMap(restartedOther).map { "; \($0.reference) has restarted" } ?? "")
            + (view?.hasQuorum == true
                ? "; the cluster is serving requests" : "; the cluster is not serving requests from this host")
        let words = await command.words()
        guard isOld else {
            return StepFailure(
                .unknown, "\(member.reference) did not come back \(time)\(rest); \(words)",
                help: "find the cause on its host. Fix it and start the member, then resume", next: .resume
            ).then("diagnose")
        }
        let first = down.map { "start \($0.name) first; " }.joined()
        return StepFailure(
            .unknown, "\(member.reference) was not restarted \(time)\(rest); \(words)",
            help: first + Self.helpIfOpen, next: .assume)
    }
}

extension ClusterView {
    /// Whether a member is healthy. Of one that was down and that this host has no way to, only its peers can tell.
    fileprivate func serves(_ member: MemberView) -> Bool { member.isHealthy || worksOutOfReach(member) }
}

extension StepFailure {
    /// The failure for a member that has come back without the others.
    static func standsAlone(_ what: String) -> StepFailure {
        StepFailure(
            .failed, "\(what), and has formed a separate cluster",
            help:
                """
                it was probably started with --force-new-cluster or ETCD_FORCE_NEW_CLUSTER. Remove that setting, and \
                check which members still serve requests before you restart another member
                """,
            next: .newRun
        ).then("health")
    }
}

extension ClusterView {
    var newestRevision: Int64 { members.compactMap { $0.status?.revision }.reduce(revision, max) }
}
