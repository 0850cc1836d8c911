import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Whether the leader hands over before its turn. A blocked leader still replicates writes, but renews no leases. A
/// transfer drops the writes that are in flight, so it is made only if it protects something.
///
/// The block can last for all of `member-timeout`, so the expected time decides only about longer leases, those
/// without keys, and the run lock.
extension Defragment {
    /// Adds the transfer, or says why there is none.
    func predictTransfer(
        from leader: MemberView, _ seen: Observation, in prediction: inout Prediction<Outputs>
    ) throws(StepFailure) {
        let danger = seen.leaseDanger
        guard var move = try transfer(from: leader, seen.view) else {
            if danger == nil { prediction.notes.append(StepNote(Self.leasesEnd(leader))) }
            return
        }
        guard order != .keepLeader else {
            if seen.isForPlan, danger == nil { prediction.notes.append("\(leader.reference) stays the leader") }
            return
        }
        guard !mustMove(in: seen.view) else { return prediction.effects.append(move) }
        if let danger {
            prediction.notes.append(StepNote(handsOver(leader, because: danger)))
        } else if seen.leases?.outlastBlock(measured: nil, estimated: Self.seconds(for: leader)) == true {
            if seen.isForPlan {
                prediction.notes.append(
                    "\(leader.reference) stays the leader, unless a lease could end during its turn")
            }
            return
        }
        move.certainty = .may("the leader hands over only if a lease could end during its turn")
        prediction.effects.append(move)
    }

    /// The warning of a plan in which the leader stays although that endangers leases; nil if there is no such danger.
    func leaseWarning(_ seen: Observation) -> StepNote? {
        guard order != .moveLeader, let danger = seen.leaseDanger, let leader = seen.view.leader,
            seen.mayDefragment(leader)
        else { return nil }
        let hasSuccessor = MoveLeader.successor(of: leader, in: seen.view).map(seen.view.leadsAsWell) == true
        guard order == .keepLeader || !hasSuccessor else { return nil }
        return .warning(stays(leader, despite: danger, hasSuccessor: hasSuccessor))
    }

    /// - Parameter done: the members that this step has defragmented.
    /// - Returns: whether another member leads now.
    func moveLeader(
        from leader: MemberView, after done: [MemberView], _ performer: Performer
    ) async throws(StepFailure) -> Bool {
        let view = try await performer.reader.viewOfVoters(blocking: leader.hexID)
        let effect = try transfer(from: leader, view)
        guard order != .keepLeader, let effect, case .leader(let target) = effect.change else {
            if let danger = await LeaseSurvey(performer.reader).danger(within: memberTimeout) {
                performer.reader.warn(stays(leader, despite: danger, hasSuccessor: effect != nil))
            }
            return false
        }
        if !mustMove(in: view) {
            guard let reason = await reasonToMove(view.member(leader.id) ?? leader, after: done, performer) else {
                performer.withdraw(effect)
                return false
            }
            performer.note(reason)
        }
        try await MoveLeader.move(to: target, effect, from: view, performer)
        return true
    }

    /// The note that explains a transfer for the sake of leases; nil if the leader can stay. The leases are read again,
    /// because any of them can be newer than the plan.
    private func reasonToMove(_ leader: MemberView, after done: [MemberView], _ performer: Performer) async -> String? {
        let leases = await LeaseSurvey(performer.reader)
        if let danger = leases.danger(within: memberTimeout) { return handsOver(leader, because: danger) }
        let estimated = Self.seconds(for: leader)
        let measured = Self.measuredBlock(estimatedAt: estimated, after: done, performer)
        // Behind an open snapshot, the block can take any time.
        if leases.outlastBlock(measured: measured, estimated: estimated),
            await performer.reader.work(of: leader)?.sendsSnapshot == false
        {
            return nil
        }
        return "\(leader.reference) hands over, because a lease could end while the leader is blocked"
    }

    /// If a rewrite crashed the leader, followers with a missing link might not elect a good successor.
    private func mustMove(in view: ClusterView) -> Bool {
        order == .moveLeader || !view.missingLinks.isEmpty
            || view.leader.flatMap { view.untestedLinks(without: $0.hexID, required: view.quorum) } != nil
    }

    /// The seconds of the run's longest block so far, scaled up if the leader has more data; nil if there was no block.
    private static func measuredBlock(estimatedAt own: Double, after done: [MemberView], _ performer: Performer)
        -> Double?
    {
        var blocks = done.map {
            (estimate: seconds(for: $0), time: performer.duration(of: effectID(of: $0)) / .seconds(1))
        }
        for effect in performer.reader.stepsSoFar.flatMap(\.effects) where effect.outcome == .done {
            guard case .defragment(_, let estimate?, _) = effect.change, let time = effect.time?.seconds else {
                continue
            }
            blocks.append((estimate, time))
        }
        return blocks.filter { $0.estimate > 0 }.map { $0.time * max(1, own / $0.estimate) }.max()
    }

    /// The leader transfer before the leader is defragmented; nil if no other member can lead.
    private func transfer(from leader: MemberView, _ view: ClusterView) throws(StepFailure) -> Effect? {
        guard let target = MoveLeader.successor(of: leader, in: view) else {
            guard order == .moveLeader else { return nil }
            throw StepFailure(
                .failed,
                "there is no other healthy voter to take over leadership while \(leader.reference) is defragmented")
        }
        guard order == .moveLeader || view.leadsAsWell(target) else { return nil }
        return MoveLeader.effect(from: leader, to: target, in: view)
    }
}

extension Defragment {
    fileprivate func handsOver(_ leader: MemberView, because danger: LeaseSurvey.Danger) -> String {
        let reason =
            switch danger {
            case .shortLease(let seconds):
                "a lease of \(seconds)s is in use, and it may be blocked for up to \(memberTimeout)"
            case .unreadLeases: Self.unreadLeases
            }
        return "\(leader.reference) hands over, because \(reason)"
    }

    fileprivate func stays(_ leader: MemberView, despite danger: LeaseSurvey.Danger, hasSuccessor: Bool) -> String {
        let cause = hasSuccessor ? "order is keep-leader" : "no other voter can take over"
        let risk =
            switch danger {
            case .shortLease(let seconds): "the shortest lease lasts \(seconds)s"
            case .unreadLeases: Self.unreadLeases
            }
        let advice =
            hasSuccessor
            ? "set order to leader-last unless that is acceptable" : "choose a time at which that is acceptable"
        return "\(leader.reference) stays the leader, because \(cause). No lease is renewed while it is blocked, and "
            + "\(risk). A client can lose its lease, with its keys; \(advice)"
    }

    private static let unreadLeases = "the leases could not be read, or there are too many to check"
}
