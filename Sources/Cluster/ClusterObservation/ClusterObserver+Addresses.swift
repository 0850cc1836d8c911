package import EtcdClient
import SystemTools

/// Finds the address of each member. An endpoint can be a forwarded port or a load balancer, so the URL that a member
/// advertises is preferred, and every response is accepted only with the member's id.
extension ClusterObserver {
    /// A member, with what was read on the way.
    typealias Found = (member: MemberView, metrics: ServerMetrics?, refusal: EtcdError?)

    /// An observer that does not wait long for further members, if the job does not need them and an endpoint has
    /// served a read. From a workstation, packets to their addresses are often dropped.
    func inPassing(after answers: [Answer]) -> ClusterObserver {
        guard need < .members, let served = answers.first(where: { $0.answersReads == true }) else { return self }
        var observer = self
        observer.timeout = min(timeout, .milliseconds(300) + served.latency * 4)
        return observer
    }

    /// Asks again if only a learner has responded, which knows nothing of the quorum. A load balancer may have chosen it
    /// by chance.
    func includingVoter(_ answers: [Answer]) async -> [Answer] {
        guard answers.allSatisfy({ $0.header == nil || $0.status?.isLearner == true }),
            let index = answers.firstIndex(where: { $0.header != nil })
        else { return answers }
        var answers = answers
        for _ in 0..<Self.drawsOfBalancer where answers[index].status?.isLearner == true {
            let next = await answer(of: answers[index].endpoint)
            guard next.header != nil else { break }
            answers[index] = next
        }
        return answers
    }

    /// - Parameter answers: the responses at the client's endpoints.
    func reach(_ members: [Member], knowing answers: [Answer], tryingReads: Bool, metrics: Bool) async -> [Found] {
        // If the endpoints lead to all members, none of them is a load balancer for the others.
        let areAllGiven = members.allSatisfy { member in answers.contains { $0.header?.memberID == member.id } }
        return await concurrently(members) { member in
            let own = member.clientURLs.compactMap { Self.endpoint(advertised: $0, like: client.endpoints.first) }
            let given = answers.filter { $0.header?.memberID == member.id }
            let untried = own.filter { url in !answers.contains { $0.endpoint == url } }
            guard let answer = given.first(where: { own.contains($0.endpoint) }) ?? given.first else {
                return await search(member, among: members, at: untried, answers, tryingReads, metrics)
            }
            guard !areAllGiven, !own.contains(answer.endpoint), need == .members else { return found(member, answer) }
            return await atOwnAddress(member, untried, instead: answer, tryingReads)
        }
    }

    private func found(_ member: Member, _ answer: Answer) -> Found {
        (MemberView(member, answer), answer.metrics?.found, answer.refusal)
    }

    /// A member that has responded at an address which it does not advertise.
    private func atOwnAddress(
        _ member: Member, _ urls: [EtcdEndpoint], instead given: Answer, _ tryingReads: Bool
    ) async -> Found {
        for url in urls {
            let answer = await answer(of: url)
            guard answer.header?.memberID == member.id, answer.header?.clusterID == given.header?.clusterID else {
                continue
            }
            var completed = await completed(answer, tryingReads: tryingReads, metrics: given.metrics?.gap != nil)
            completed.metrics = completed.metrics ?? given.metrics
            var found = found(member, completed)
            found.member.givenEndpoint = given.endpoint
            return found
        }
        var found = found(member, given)
        found.member.isAtForeignAddress = true
        return found
    }

    /// A member that has responded at no endpoint.
    private func search(
        _ member: Member, among members: [Member], at urls: [EtcdEndpoint], _ answers: [Answer], _ tryingReads: Bool,
        _ metrics: Bool
    ) async -> Found {
        var failed = Self.failure(of: member, among: answers)
        var problem =
            member.name.isEmpty && member.clientURLs.isEmpty ? "it has not been started" : "none of its URLs is known"
        if let failed, let error = failed.error {
            let event = error.isFromServer ? "responds with an error" : "does not respond"
            let namesAddress = !error.isFromServer && error.reasonOfMember.contains(failed.endpoint.address)
            problem = (namesAddress ? "" : "\(failed.endpoint) \(event): ") + error.reasonOfMember
        }
        for endpoint in (failed.map { [$0] } ?? answers).map(\.endpoint) where member.isStarted {
            guard case .down(let reason)? = client.forwards?.state(ofHost: endpoint.host, port: endpoint.port) else {
                continue
            }
            var view = MemberView(member, problem: "\(endpoint) cannot be asked, because \(reason)")
            view.lacksForward = true
            return (view, nil, nil)
        }
        for url in urls where failed == nil || client.forwards == nil {
            let answer = await answer(of: url)
            if let other = answer.header?.clusterID, !answers.contains(where: { $0.header?.clusterID == other }) {
                failed = answer
                problem = "another member responds at \(url), which serves another cluster, \(String(other, radix: 16))"
                continue
            }
            if answer.header?.memberID == member.id {
                return found(member, await completed(answer, tryingReads: tryingReads, metrics: metrics))
            }
            failed = answer
            problem = answer.error?.message ?? "another member responds at \(url)"
        }
        if member.isLearner, let failed, failed.error?.code == .permissionDenied,
            let learner = await withheldLearner(member, at: failed.endpoint)
        {
            return learner
        }
        if !member.isStarted, let absence = await absence(of: member, among: members) { problem += ": \(absence)" }
        var view = MemberView(member, problem: problem)
        if failed?.error?.code == .tls { view.failedHandshake = failed?.endpoint }
        view.hasRejectedCertificate = failed?.error?.isAboutServerCertificate == true
        view.respondsWithError = failed?.error?.isFromServer == true
        return (view, nil, nil)
    }

    /// A learner that does not show its status to this user. It serves no other call either, so only its metrics can
    /// tell more than that it runs. Nil if they show that another member has this address.
    private func withheldLearner(_ member: Member, at endpoint: EtcdEndpoint) async -> Found? {
        let options = CallOptions.page(within: min(timeout, .seconds(1)))
        let metrics = try? await client.serverMetrics(of: endpoint, options: options)
        guard metrics?.memberID ?? member.id == member.id else { return nil }
        var view = MemberView(member, problem: "it sees no leader")
        view.endpoint = endpoint
        view.withheld = WithheldStatus(version: try? await client.serverVersions(of: endpoint, options: options).server)
        if metrics?.value("etcd_server_has_leader") == 0 { view.answersReads = false } else { view.problem = nil }
        return (view, metrics, nil)
    }

    /// Whether other members respond at the address of this one, too. A load balancer that chooses a member for each
    /// request shows that in its statuses, and one that chooses for each connection in its metrics.
    package func sharesAddress(_ member: MemberView) async -> Bool {
        guard member.isAtForeignAddress, let endpoint = member.endpoint else { return false }
        for _ in 0..<Self.drawsOfBalancer {
            if let header = await answer(of: endpoint).header, !member.isSender(of: header) { return true }
            let page = try? await client.serverMetrics(of: endpoint, options: .page(within: timeout, closing: true))
            if let id = page?.memberID, id != member.id { return true }
        }
        return false
    }

    /// After so many requests, a load balancer that chooses among three members at random has chosen a certain one with
    /// a chance of 99 %, and another one almost surely.
    static let drawsOfBalancer = 12
}

extension MemberView {
    /// Whether a response is from this member.
    package func isSender(of header: ResponseHeader) -> Bool {
        header.memberID == id && header.clusterID == cluster ?? header.clusterID
    }
}

extension ServerMetrics {
    /// The member that has served the page; nil if it does not say.
    var memberID: UInt64? { samples("etcd_server_id").first?.labels["server_id"].flatMap { UInt64($0, radix: 16) } }
}
