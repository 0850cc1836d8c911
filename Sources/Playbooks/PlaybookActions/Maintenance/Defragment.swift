import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `defragment`: returns free space to the file system, one member at a time.
struct Defragment: Action {
    static let name = "defragment"
    static let presentation = ActionPresentation(
        traits: [.reclaimsSpace], verboseOutputs: ["reclaimed"], estimateMarker: "the sizes are estimates")
    static let otherNames = ["defrag", "defragmentation"]
    static let summary = "Return free database space to the file system, one member at a time, the leader last."
    static let discussion = """
        A member is unavailable while its database is rewritten. Members are therefore defragmented one at a time, \
        followers first, and the cluster must be healthy again before the next one starts. Only the leader renews \
        leases, so it transfers leadership before its turn if another voter can lead as well.

        Learners cannot be defragmented and are skipped. Members that are down are skipped, too, unless they are \
        named. So are members that accept clients only from their own host, as on k0s; run the step on each host \
        there. The new file is written next to the old one, so each member needs free disk space for a second copy of \
        its data.

        Members that would reclaim less than min-reclaim are skipped. After delete and compact in one run, \
        etcd 3.4 cannot tell how much is free, so all of its file counts as free. \
        Without where and min-reclaim, every member is rewritten, \
        which also removes compacted values from its file. A member is still skipped if it would reclaim less than \
        1MiB and there has been no compaction since its last defragmentation, as recorded in the state directory, or \
        no compaction at all. To defragment the member anyway, set min-reclaim: 0B.

        If a member exceeds member-timeout, the step waits again for the same time, until the member serves \
        reads. If its file has shrunk by then, the member counts as done. Otherwise the step ends with an unknown \
        outcome and does not continue with other members.
        """
    static let examples = [
        ActionExample(
            "Defragment members with more than a quarter of free space.",
            """
            - action: defragment
              with: {members: all, order: leader-last, where: member.free_share > 25%}
            """),
        ActionExample(
            "Rewrite the only member of a cluster, however little it gains. It is unavailable in the meantime.",
            """
            - action: defragment
              with: {allow-downtime: true, min-reclaim: 0B}
            """),
    ]

    static let traits: Set<ActionTrait> = [.maintains, .countsVotes]

    @Argument("The members: all, or a list.") var members: AllOrList<MemberSelector> = .all
    @Argument(
        "leader-last defragments the leader last; move-leader also fails if no other voter can take over leadership.")
    var order: Order = .leaderLast
    @Argument("Only members for which this is true; it can use member.") var `where`: MemberExpression?
    @Argument("Skip members that would reclaim less than this.") var minReclaim: ByteSize?
    @Argument("The timeout for one member.") var memberTimeout = PlaybookDuration.minutes(5)
    @Argument(
        "How long to wait after one member is healthy again, before the next one; also between the turns of a loop.")
    var rest: PlaybookDuration?
    @Argument("The conditions for continuing with the next member.") var settle: Settle?
    @Argument("Accept that the cluster has no quorum in the meantime, as is always the case with one or two members.")
    var allowDowntime = false
    @Argument("Accept etcd versions that can lose data if they are killed in the meantime (3.5.0 to 3.5.5).")
    var allowRiskyRelease = false

    enum Order: String, PlaybookEnum {
        case leaderLast = "leader-last"
        case moveLeader = "move-leader"
    }

    typealias Settle = ReadinessCheck.Settle

    struct Outputs: OutputSet {
        @Output("The total space that the members reclaimed.") var reclaimed: ByteSize?
        @Output("The result for each member.") var members: [DefragmentedMember]?
    }

    func validate() -> [FieldProblem] {
        guard memberTimeout.nanoseconds == 0 else { return [] }
        return [FieldProblem("member-timeout", "member-timeout must be greater than zero")]
    }

    var reads: [Subject] { [.storage, .members, .leader] }

    // The result of one member does not depend on the previous one, but a condition may read any of them.
    func reads(in view: ClusterView?) -> [Subject] {
        guard let view, `where` == nil, case .some(let selectors) = members else { return reads }
        var storages: [Subject] = []
        for selector in selectors {
            guard case .one(let member) = view.find(selector) else { return reads }
            storages.append(.memberStorage(member.reference.id))
        }
        return storages + [.members, .leader]
    }

    /// The cluster, and why members are skipped, by id.
    struct Observation: Sendable {
        var view: ClusterView
        /// The members to defragment, in the order of the member list.
        var targets: [MemberView]
        var leftAlone: [String]
        /// Nil if the current keys use more of the database than old revisions do.
        var longHistory: KeptHistory?
        /// The members that are skipped, but may qualify after earlier steps of the plan.
        var candidates: [MemberView] = []
        /// The share of the data that remains after the compactions of earlier steps; nil if the plan has none.
        var remainingShare: Double?
        /// Whether a small gain is a reason to skip a member, although the step sets no limit.
        var skipsSmallGains = false
        /// The revision of the latest compaction, if the step skips members that were defragmented after it.
        var compacted: Int64?
        /// Whether the observation is for a plan, which also says what the step needs.
        var isForPlan = true
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        let view = try await cluster.viewOfVoters(quotas: `where`?.condition.mentionsQuota == true)
        var seen = Observation(view: view, targets: [], leftAlone: [])
        seen.remainingShare = await cluster.shareAfterCompaction(in: view)
        if seen.remainingShare == nil, !Self.runCompacts(cluster) {
            seen.longHistory = await cluster.longHistory(in: view)
        }
        let isPlain = minReclaim == nil && `where` == nil && !view.hasAlarm(.noSpace)
        let history = isPlain && !Self.runCompacts(cluster) ? await cluster.history(in: view) : nil
        (seen.compacted, seen.isForPlan) = (history?.compacted, cluster.isPlanning)
        try view.expectInReach(try view.members(members).filter { !$0.isLearner })
        for member in try view.members(members) {
            // Sizes do not show whether a value was freed: a small secret stays in a free page of the file.
            let hasFreedNothing =
                history?.isCompacted == false
                || seen.compacted.map { cluster.defragmentationCache?.has(member, of: view, compactedTo: $0) } == true
            seen.skipsSmallGains = seen.skipsSmallGains || hasFreedNothing
            // Releases differ in which of the small gains they skip, so a saved plan decides.
            let maySkip = isPlain && (cluster.isInSavedPlan(effect(on: member)).map { !$0 } ?? hasFreedNothing)
            let reason = try reasonToLeave(member, view, cluster) ?? (maySkip ? smallGain(member, view) : nil)
            guard let reason else {
                try await cluster.expectOwnAddress(of: member, in: view)
                seen.targets.append(member)
                continue
            }
            let isLargeEnough = member.status.map { $0.dbSize > minReclaim?.bytes ?? 0 } == true
            if isLargeEnough { seen.candidates.append(member) }
            // The plan announces that such a member may be defragmented.
            let mayQualify = seen.remainingShare != nil && isLargeEnough && !member.isLearner
            if !mayQualify { seen.leftAlone.append("\(member.reference): \(reason)") }
        }
        return seen
    }

    func predict(_ seen: Observation) throws(StepFailure) -> Prediction<Outputs> {
        var prediction = Prediction<Outputs>(notes: seen.leftAlone.map { "skipped: \($0)" })
        if `where` == nil {
            let sizes = reads(in: seen.view).filter { $0 != .members && $0 != .leader }
            prediction.restsOn = minReclaim != nil || seen.skipsSmallGains ? sizes : []
        }
        if seen.remainingShare != nil {
            prediction.notes.append(
                "the sizes are estimates for after the compaction; the leader transfers leadership first, if possible")
        }
        guard !seen.targets.isEmpty else {
            prediction.notes += Self.historyNote(seen)
            prediction.outputs.reclaimed = ByteSize(0)
            prediction.outputs.members = []
            return prediction
        }
        for member in inOrder(seen.targets, leader: seen.view.leader) {
            if member.id == seen.view.leader?.id {
                let move = try leadershipMove(from: member, seen.view)
                prediction.effects += move
                if move.isEmpty { prediction.notes.append(Self.leasesEnd(member)) }
            }
            prediction.effects.append(effect(on: member, keeping: seen.remainingShare))
        }
        prediction.notes += Self.notes(of: seen)
        prediction.notes += ReadinessCheck.notes(on: rest, between: seen.targets.count)
        return prediction
    }

    func possibleEffects(_ seen: Observation, after earlier: EarlierSteps) -> [Effect] {
        let mayQualify = earlier.touch(.compaction) || `where` != nil && reads.contains(where: earlier.touch)
        return inOrder(seen.candidates, leader: seen.view.leader)
            .filter { $0.isLearner ? earlier.touch(.members) : mayQualify }
            .map { effect(on: $0, keeping: seen.remainingShare) }
    }

    func act(
        _ seen: Observation, _ prediction: Prediction<Outputs>, through performer: Performer
    ) async throws(StepFailure) -> Outputs {
        var rest = seen.targets
        var done: [DefragmentedMember] = []
        var leadership = performer.reader.leadership
        var view = try await performer.reader.view()
        while !rest.isEmpty {
            if try await performer.reader.rest(for: self.rest) { view = try await performer.reader.view() }
            leadership.see(view, at: .now)
            let next = rest.remove(at: indexOfNext(rest, leader: view.leader))
            if next.id == view.leader?.id, try await moveLeader(from: next, performer) {
                view = try await performer.reader.view()
                leadership.see(view, at: .now)
            }
            performer.progress(
                .init(
                    what: "member", done: Int64(done.count), total: Int64(seen.targets.count),
                    isBytes: false))
            let result = try await defragment(next, view, performer)
            done.append(result)
            result.add(to: performer.reader)
            if let compacted = seen.compacted {
                await performer.reader.defragmentationCache?.add(next, of: view, compactedTo: compacted)
            }
            view = try await gate.pass(after: next, before: view, &leadership, performer.reader)
            performer.reader.beginRest()
        }
        var outputs = Outputs()
        outputs.members = done
        outputs.reclaimed = ByteSize(done.reduce(0) { $0 &+ ($1.reclaimed?.bytes ?? 0) })
        return outputs
    }

    // MARK: Choosing

    private var takesAll: Bool { if case .all = members { true } else { false } }

    private func reasonToLeave(
        _ member: MemberView, _ view: ClusterView, _ cluster: ClusterReader
    ) throws(StepFailure) -> String? {
        if DefragmentOutcome.wasMade(Self.effectID(of: member), member, cluster) {
            DefragmentedMember.addUnmeasured(member, Self.effectID(of: member), cluster)
            return "it was defragmented before the run was interrupted"
        }
        if member.isLearner { return "learners cannot be defragmented" }
        try member.expectShown()
        var member = member
        if Self.hasStaleSize(member, cluster) { member.status?.dbSizeInUse = 0 }
        guard let status = member.status else {
            if takesAll, view.worksOnItsHost(member) {
                return "this member can be defragmented only by a run on the member's own host"
            }
            // A member that works for the others is only unreachable from this host, and would be forgotten.
            guard takesAll, !member.takesPart else { throw Self.notReached(member) }
            return "it does not respond"
        }
        if let condition = `where`, try !cluster.holds(condition, for: member, in: view) {
            return "\(condition.condition.source) is false"
        }
        if let minReclaim, max(status.dbSizeFree, 0) < minReclaim.bytes {
            return "it would reclaim \(ByteSize(status.dbSizeFree)), less than min-reclaim \(minReclaim)"
        }
        return nil
    }

    /// Whether an earlier step of the run or plan compacts.
    private static func runCompacts(_ cluster: ClusterReader) -> Bool {
        let made = cluster.stepsSoFar.flatMap(\.effects).filter { $0.outcome == .done || $0.outcome == .unknown }
        for case .revision in made.map(\.change) { return true }
        return cluster.plannedCompaction != nil
    }

    /// etcd 3.4 counts the space of deleted keys as free only after further writes.
    private static func hasStaleSize(_ member: MemberView, _ cluster: ClusterReader) -> Bool {
        member.version.map { ServerVersion.isOlder($0, "3.5.0") } == true && runCompacts(cluster)
            && cluster.stepsSoFar.contains { $0.changed && $0.action == Delete.name }
    }

    /// Why a member is not worth its downtime; nil if it is.
    ///
    /// Also nil if a guard refuses: the operator must learn that before the night on which the space is needed.
    private func smallGain(_ member: MemberView, _ view: ClusterView) -> String? {
        let effect = effect(on: member)
        guard let free = member.status?.dbSizeFree, free < Self.leastGain,
            effect.change.facts.guards.allSatisfy({ $0.rule(on: effect, seeing: view).ruling != .refuses })
        else { return nil }
        return """
            it would reclaim less than \(ByteSize(Self.leastGain)); to defragment the member anyway, set min-reclaim \
            to 0B
            """
    }

    private static let leastGain: Int64 = 1 << 20

    private func inOrder(_ targets: [MemberView], leader: MemberView?) -> [MemberView] {
        targets.filter { $0.id != leader?.id } + targets.filter { $0.id == leader?.id }
    }

    private func indexOfNext(_ rest: [MemberView], leader: MemberView?) -> Int {
        rest.firstIndex { $0.id != leader?.id } ?? rest.startIndex
    }

    // MARK: Effects

    private static func effectID(of member: MemberView) -> String { "defragment:\(member.hexID)" }

    /// A member that was being defragmented when the run was interrupted does not respond until it has finished. The
    /// step waits for that and then defragments it again, which is harmless.
    func settle(_ earlier: [EarlierIntent], _ cluster: ClusterReader) async throws(StepFailure) -> Settlement {
        let busy = earlier.filter(\.isOpen).flatMap(\.intent.effects).compactMap { effect in
            if case .defragment(let member, _, _) = effect.change { member } else { nil }
        }
        let end = ContinuousClock.now + memberTimeout.duration
        for member in busy {
            while try await cluster.view().members.first(where: { $0.hexID == member.id })?.isReachable == false {
                guard ContinuousClock.now < end else { return .open("\(member) does not respond", hasRest: true) }
                cluster.wait(for: "\(member) to respond")
                try await cluster.sleep(.milliseconds(500))
            }
        }
        return .lookAgain
    }

    private var overrides: Set<RiskOverride> {
        (allowDowntime ? [.downtime] : Set()).union(allowRiskyRelease ? [.riskyRelease] : [])
    }

    /// - Parameter share: how much of its data remains after earlier steps; nil for all.
    private func effect(on member: MemberView, keeping share: Double? = nil) -> Effect {
        var member = member
        let size = member.status?.dbSize ?? 0
        var used = member.status?.dbSizeInUse ?? 0
        if let share, share < 1 { used = Int64(Double(used) * share) }
        member.status?.dbSizeInUse = used
        return Effect(
            Self.effectID(of: member),
            .defragment(
                member.reference, estimate: Self.seconds(for: member),
                reclaim: max(member.status?.dbSizeFree ?? 0, 0)),
            before: "\(ByteSize(size)), \(ByteSize(used)) in use",
            after: "about \(ByteSize(used))",
            overrides: overrides)
    }

    /// The leader transfer before the leader is defragmented; nil if no other member can lead.
    private func leadershipMove(from leader: MemberView, _ view: ClusterView) throws(StepFailure) -> [Effect] {
        guard let target = MoveLeader.successor(of: leader, in: view) else {
            guard order == .moveLeader else { return [] }
            throw StepFailure(
                .failed,
                "there is no other healthy voter to take over leadership while \(leader.reference) is defragmented")
        }
        guard order == .moveLeader || view.leadsAsWell(target) else { return [] }
        return [MoveLeader.effect(from: leader, to: target, in: view)]
    }

    /// - Returns: whether another member leads now.
    private func moveLeader(from leader: MemberView, _ performer: Performer) async throws(StepFailure) -> Bool {
        let view = try await performer.reader.viewOfVoters()
        guard let effect = try leadershipMove(from: leader, view).first, case .leader(let target) = effect.change else {
            return false
        }
        try await MoveLeader.move(to: target, effect, from: view, performer)
        return true
    }

    private func defragment(
        _ member: MemberView, _ view: ClusterView, _ performer: Performer
    ) async throws(StepFailure) -> DefragmentedMember {
        guard let now = view.member(member.id), let endpoint = now.endpoint else { throw Self.notReached(member) }
        // A load balancer or a moved URL must not send the call to another member.
        _ = try await performer.reader.status(of: now)
        // The guards check every member before the call, and do not block any.
        try await performer.perform(effect(on: now)) { client in
            do { try await client.defragment(endpoint, options: .timeout(memberTimeout.duration)) } catch {
                if let failure = Self.failure(of: now, error) { throw failure }
                guard (error as? EtcdError)?.code == .deadlineExceeded else { throw error }
                let outcome = DefragmentOutcome(member: now, limit: memberTimeout.duration)
                guard await outcome.isDone(performer.reader) else { throw error }
            }
        }
        let blocked = performer.duration(of: Self.effectID(of: now))
        let after = try await performer.reader.status(of: now)
        return DefragmentedMember(now, wasLeader: view.leader?.id == member.id, sizeAfter: after.dbSize, blocked)
    }

    private var gate: ReadinessCheck { (settle ?? Settle()).check }

    private static func notReached(_ member: MemberView) -> StepFailure {
        StepFailure(
            .refused, "cannot reach \(member.reference) at any of its client URLs: \(member.healthProblem)",
            help: "add its client URL to the endpoints, or repair the member first", restsOn: [.members])
    }

    /// The time for which a member is unavailable if its disk is not busy.
    static func seconds(for member: MemberView) -> Double {
        Double(max(member.status?.dbSizeInUse ?? 0, 0)) / bytesRewrittenPerSecond
    }

    // Used only for the estimate in a plan.
    private static let bytesRewrittenPerSecond = 30_000_000.0
}

/// Messages about the members in a defragmentation.
extension Defragment {
    /// A member's own error: it has given up, and continues with its old file. Nil if it did not respond.
    static func failure(of member: MemberView, _ error: any Error) -> StepFailure? {
        guard let error = error as? EtcdError, error.code == .serverError else { return nil }
        let isFull = error.message.contains("no space left")
        return StepFailure(
            .failed, "\(member.reference) could not rewrite its database: \(error.message)",
            help: isFull
                ? "free disk space on its host; the files member/snap/db.tmp* in its data directory are left over from "
                    + "interrupted defragmentations and can be deleted while none is running" : nil)
    }

    /// Why defragmenting the leader interrupts the cluster if no other member can lead.
    static func leasesEnd(_ leader: MemberView) -> String {
        let time = HumanValue.downtime(seconds(for: leader))
        return
            "\(leader.reference) is the leader and no other voter can take over: no lease is renewed for \(time), and leases "
            + "that expire lose their keys"
    }

    /// Notes about the data in the members.
    static func notes(of seen: Observation) -> [String] {
        let largest = seen.targets.compactMap(\.status?.dbSizeInUse).max() ?? 0
        let disk = "each member needs up to \(ByteSize(largest)) of free disk for a second copy"
        return (seen.isForPlan ? [disk] : []) + clientsNote(seen) + historyNote(seen)
    }

    /// How clients could avoid a member while it is blocked, if that takes long enough to be felt.
    private static func clientsNote(_ seen: Observation) -> [String] {
        let silent = seen.targets.filter { $0.announcesDefragmentation != true && seconds(for: $0) >= 1 }
        guard seen.view.voters.count > 1, let member = silent.first, let version = member.version,
            ServerVersion.has(["3.5.14"], version)
        else { return [] }
        let flag =
            ServerVersion.isOlder(version, "3.6.0")
            ? "--experimental-stop-grpc-service-on-defrag" : "--feature-gates=StopGRPCServiceOnDefrag=true"
        guard member.announcesDefragmentation == false else {
            return ["clients of a blocked member wait, unless etcd has \(flag) and they use gRPC health checks"]
        }
        return ["clients of a blocked member wait; start etcd with \(flag), and use gRPC health checks in clients"]
    }

    /// The note that a compaction should come first.
    static func historyNote(_ seen: Observation) -> [String] {
        guard let history = seen.longHistory else { return [] }
        return ["\(history.text); run compact first to reclaim the space of old revisions"]
    }
}
