import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Whether the leader hands over before its turn. A blocked leader still replicates writes, but renews no leases. A
/// transfer drops the writes that are in flight, so it is made only if it protects something.
extension Defragment {
    /// Adds the transfer, or says why there is none.
    func predictTransfer(
        from leader: MemberView, _ seen: Observation, in prediction: inout Prediction<Outputs>
    ) throws(StepFailure) {
        guard var move = try transfer(from: leader, seen.view) else {
            prediction.notes.append(Self.leasesEnd(leader))
            return
        }
        guard !mustMove(in: seen.view) else { return prediction.effects.append(move) }
        guard seen.leases?.outlastBlock(measured: nil, estimated: Self.seconds(for: leader)) != true else {
            if seen.isForPlan {
                prediction.notes.append(
                    "\(leader.reference) stays the leader, unless a lease could end during its turn")
            }
            return
        }
        move.certainty = .may("the leader hands over only if a lease could end during its turn")
        prediction.effects.append(move)
    }

    /// - Parameter done: the members that this step has defragmented.
    /// - Returns: whether another member leads now.
    func moveLeader(
        from leader: MemberView, after done: [MemberView], _ performer: Performer
    ) async throws(StepFailure) -> Bool {
        let view = try await performer.reader.viewOfVoters(blocking: leader.hexID)
        guard let effect = try transfer(from: leader, view), case .leader(let target) = effect.change else {
            return false
        }
        let estimated = Self.seconds(for: leader)
        let measured = Self.measuredBlock(estimatedAt: estimated, after: done, performer)
        if !mustMove(in: view) {
            let isShort = await LeaseSurvey(performer.reader).outlastBlock(measured: measured, estimated: estimated)
            // Behind an open snapshot, the block can take any time.
            if isShort, await performer.reader.work(of: view.member(leader.id) ?? leader)?.sendsSnapshot == false {
                performer.withdraw(effect)
                return false
            }
            performer.note("\(leader.reference) hands over, because a lease could end while the leader is blocked")
        }
        try await MoveLeader.move(to: target, effect, from: view, performer)
        return true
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
