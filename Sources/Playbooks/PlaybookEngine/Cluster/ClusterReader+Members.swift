package import ClusterObservation
package import ClusterReading
package import EtcdClient
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// Calls to one member. An address is not a member, so each response must have the member's id.
extension ClusterReader {
    /// Refuses work on a member if this host cannot reach it, or if a load balancer could send the work to another one.
    package func expectOwnAddress(of member: MemberView, in view: ClusterView) async throws(StepFailure) {
        try view.expectInReach([member])
        guard !isRecorded, await observer.sharesAddress(member), let endpoint = member.endpoint else { return }
        throw StepFailure(
            .refused, "\(endpoint) is a load balancer, and this step must reach \(member.reference) itself",
            help: ClusterView.reachEachMember, restsOn: [])
    }

    package func status(of member: MemberView) async throws(StepFailure) -> Status {
        let endpoint = try member.address()
        let status = try await reading { () async throws(EtcdError) in try await client.status(of: endpoint) }
        try context.expect(status.header, from: member)
        return status
    }

    /// Hashing a large database can take minutes. The time limit of the step still applies.
    ///
    /// - Parameter revision: the revision to hash at; 0 for the member's latest.
    package func hash(of member: MemberView, revision: Int64) async throws(StepFailure) -> HashKVResponse {
        try await source.hash(of: member, revision: revision)
    }

    /// Makes members finish a compaction, and count the space that it has freed.
    ///
    /// A member counts free pages only some commits after it has freed them, and a quiet or full cluster commits nothing.
    /// etcd rejects a compaction to revision 0, but first waits for the one in progress, and from 3.5 on it commits.
    package func refreshSizes(of members: [MemberView], within limit: Duration = .seconds(60)) async {
        _ = await concurrently(members.filter { !$0.isLearner }.compactMap(\.endpoint)) { [self] endpoint in
            let options = CallOptions(timeout: limit, endpoint: endpoint)
            for _ in 0..<4 {
                do throws(EtcdError) {
                    try await client.compact(CompactRequest(revision: 0, physical: true), options: options)
                } catch {
                    guard error.code != .compacted else { continue }
                    return warn("\(endpoint) may not report the freed space yet: \(error.message)")
                }
            }
        }
    }

    /// What a member is doing with its database; nil if that cannot be read.
    package func work(of member: MemberView) async -> DatabaseWork? {
        isRecorded || member.metricsGap != nil ? nil : await observer.work(of: member)
    }

    /// Whether this step runs again in a loop, or a later step can take a member away.
    package var hasLaterWorkOnMembers: Bool {
        context.execution?.path.iterations.isEmpty != true
            || context.run.playbook.allSteps.contains { step in
                guard step.number > context.step, let action = context.run.catalog.action(named: step.action) else {
                    return false
                }
                return action.has(.countsVotes) || action.has(.waitsForOthers)
            }
    }

    /// The member list as this member knows it.
    package func members(knownTo member: MemberView) async throws(StepFailure) -> [Member] {
        let asked = (context.overview ?? client).pinned(to: try member.address())
        let list = try await reading { () async throws(EtcdError) in try await asked.memberList(linearizable: false) }
        try context.expect(list.header, from: member)
        return list.members
    }

}

extension StepContext {
    /// Throws `refused` if a response is from another cluster or member.
    func expect(_ header: ResponseHeader, from member: MemberView) throws(StepFailure) {
        try expectCluster(header.clusterID)
        guard !member.isSender(of: header) else { return }
        throw StepFailure(
            .refused,
            """
            \(try member.address()) now reaches member \(MemberID.format(header.memberID)), not to \(member.reference)
            """,
            help: "use the members' own client URLs, not a load balancer")
    }
}

extension MemberView {
    func address() throws(StepFailure) -> EtcdEndpoint {
        guard let endpoint else { throw StepFailure(.unreachable, "cannot reach \(reference): \(healthProblem)") }
        return endpoint
    }

    /// Throws if the member does not show its status to this user.
    package func expectShown() throws(StepFailure) {
        guard withheld != nil else { return }
        var failure = StepFailure(
            .denied, "reading the status of \(reference) requires the role root, which this user does not have",
            help: "log in as a user with the role root", restsOn: [.auth])
        failure.requiresRoot = true
        throw failure
    }
}

extension ClusterView {
    /// Refuses a step that needs these members, if the endpoints are a forwarded port or a load balancer that does not
    /// lead to them.
    ///
    /// - Parameter kind: `failed` for a check, which changes nothing.
    package func expectInReach(_ needed: [MemberView], or kind: StepFailure.Kind = .refused) throws(StepFailure) {
        let hidden = needed.filter { mayWorkOutOfReach($0) && !isConfinedToItsHost($0) }
        guard !hidden.isEmpty else { return }
        let names = hidden.map { "\($0.reference) at \($0.clientURLs.joined(separator: ", "))" }
        throw StepFailure(
            kind,
            "this step must talk to the members themselves, and this host cannot reach "
                + names.joined(separator: " and "), help: Self.reachEachMember, restsOn: [.memberList])
    }
}
