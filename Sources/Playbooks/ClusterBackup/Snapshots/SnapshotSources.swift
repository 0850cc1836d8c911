package import ClusterObservation
package import ClusterReading
package import EtcdClient
import PlaybookRecord

/// Which members are asked for a snapshot. The action `snapshot` and the commands that download one share it.
package enum SnapshotSources {
    /// The members that can send a snapshot, the best first: the follower with the smallest lag, and the leader last, to
    /// spare it. Members with a CORRUPT alarm or without a leader are used only if there is no other.
    ///
    /// - Parameter divergent: the members whose data is known to differ from that of the majority.
    package static func ranked(_ view: ClusterView, avoiding divergent: Set<UInt64> = []) throws(StepFailure)
        -> [MemberView]
    {
        let ranked = view.voters.filter { $0.isReachable && !divergent.contains($0.id) }.sorted {
            rank($0, view) < rank($1, view)
        }
        guard let best = ranked.first.map({ rank($0, view) }) else {
            throw StepFailure(.unreachable, "no voter is available to send a snapshot")
        }
        return ranked.filter { rank($0, view).0 == best.0 && rank($0, view).1 == best.1 }
    }

    /// The same, side after side: the majority first, whether it is behind or ahead. A CORRUPT alarm outweighs that.
    package static func ranked(_ view: ClusterView, given sides: Sides?) throws(StepFailure) -> [MemberView] {
        let everyone = Set(view.members.map(\.id))
        let sources = (sides?.all ?? []).flatMap { side in
            (try? ranked(view, avoiding: everyone.filter { !side.contains($0) })) ?? []
        }
        let unaccused = sources.filter { !view.hasAlarm(.corrupt, $0.id) }
        return unaccused.isEmpty ? try ranked(view) : unaccused
    }

    /// Says which side's data a member has sent, as a sentence without its period.
    package static func origin(_ source: MemberView, among sides: Sides) -> String {
        guard let side = sides.side(of: source.id) else {
            return "The snapshot is from \(source.shortName), whose side is unknown"
        }
        let rest = sides.majority == nil ? ", and no side is known to be the majority" : ", not that of the majority"
        return "The snapshot has the data of \(side.words)" + (side.isMajority ? "" : rest)
    }

    /// Calls `read` with the first member, and with the next one if a member fails while it sends its database.
    ///
    /// - Parameter note: reports which member failed.
    package static func askingEach<Answer>(
        _ sources: [MemberView], _ note: (String) -> Void,
        _ read: (MemberView, EtcdEndpoint) async throws -> Answer
    ) async throws(StepFailure) -> Answer {
        var rest = sources.compactMap { member in member.endpoint.map { (member, $0) } }[...]
        while let (member, endpoint) = rest.popFirst() {
            do { return try await read(member, endpoint) } catch {
                let failure = StepFailure(changing: error)
                let isOfMember = [.unreachable, .timedOut, .failed].contains(failure.kind) && !Task.isCancelled
                guard isOfMember, let next = rest.first else { throw failure }
                note("\(member.reference) did not send its database: \(failure.message); asking \(next.0.reference)")
            }
        }
        throw StepFailure(.unreachable, "no voter is available to send a snapshot")
    }

    /// Lower is better. The applied index shows which member has the latest data even without a leader.
    private static func rank(_ member: MemberView, _ view: ClusterView) -> (Int, Int, Int, UInt64, UInt64) {
        (
            view.hasAlarm(.corrupt, member.id) ? 1 : 0, member.isServing ? 0 : 1, member.id == view.leader?.id ? 1 : 0,
            .max - (member.status?.raftAppliedIndex ?? 0), member.id
        )
    }
}
