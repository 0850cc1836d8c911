package import EtcdClient
import PlaybookRecord
import SystemTools

/// Observes the members for a period, and changes no data.
///
/// Each member gets about eight pings and four reads a second, and its metrics are read twice. An idle cluster syncs
/// nothing, so the list of alarms is read too: that is an entry in the raft log.
package struct ClusterProbe: Sendable {
    private var observer: ClusterObserver
    private var client: EtcdClient { observer.client }

    /// - Parameter metrics: where members serve their metrics, if not at their client URLs.
    package init(_ client: EtcdClient, metrics: [EtcdEndpoint]) {
        // A member that hangs must not double the time.
        observer = ClusterObserver(client, timeout: .seconds(3))
        observer.metricsEndpoints = metrics
    }

    /// The cluster, for ``period(of:)``.
    package func view() async throws(ObservationFailure) -> ClusterView {
        try await observer.look(tryingReads: false, peers: true)
    }

    package func period(of view: ClusterView) async throws(ObservationFailure) -> ObservedPeriod {
        let difference = await observer.revisionDifference(in: view, isThorough: true)
        var view = view
        await observer.addCertificates(to: &view)
        let start = ContinuousClock.now
        let end = start + ObservedPeriod.length
        var period = ObservedPeriod(view)
        period.difference = difference
        let ((ownPauses, writes), results) = await both(
            { [view] in await both({ await Self.ownPauses(start, end) }, { await addEntries(view, start, end) }) },
            { [view] in await concurrently(view.members) { await observe($0, start, end) } })
        period.members = results.map(\.member)
        period.ownPauses = ownPauses
        period.writes = writes
        period.growingHistory = results.lazy.compactMap { GrowingHistory($0.member.view, $0.pages) }.first
        guard !Task.isCancelled else { throw .stopped }
        try await addLinks(to: &period, results.map(\.pages), results.map(\.traffic))
        return period
    }

    /// The prefix with the most writes during half a second, and its share; nil if the user may not watch all keys.
    package func busiestPrefix() async -> (prefix: String, share: Double)? {
        var counts: [[UInt8]: Int] = [:]
        var total = 0
        try? await client.watch(WatchRequest(.prefix([])), options: .timeout(.milliseconds(500))) { watch in
            while total < 20_000 {
                for event in try await watch.next().events {
                    let key = event.keyValue.key
                    total += 1
                    for end in key.indices.dropFirst().filter({ key[$0] == UInt8(ascii: "/") }).prefix(4) {
                        counts[Array(key[...end]), default: 0] += 1
                    }
                    counts[key, default: 0] += 1
                }
            }
        }
        // The longest one that has most of the writes; otherwise the largest.
        let most = counts.filter { 2 * $0.value > total }.max { $0.key.count < $1.key.count }
        guard let best = most ?? counts.max(by: { ($0.value, $0.key.count) < ($1.value, $1.key.count) }) else {
            return nil
        }
        return ("\(KeyText(best.key))", Double(best.value) / Double(total))
    }

    private func observe(
        _ view: MemberView, _ start: ContinuousClock.Instant, _ end: ContinuousClock.Instant
    ) async -> (member: ObservedPeriod.Member, pages: ServerMetrics?, traffic: PeerTraffic) {
        var member = ObservedPeriod.Member(view)
        guard let endpoint = view.endpoint else { return (member, nil, PeerTraffic()) }
        let ((arguments, (pings, reads)), (first, last)) = await both(
            {
                await both(
                    { await client.serverArguments(of: endpoint, options: .timeout(observer.timeout)) },
                    { await probes(of: view, at: endpoint, start, end) })
            },
            {
                let first = await observer.metrics(of: view)
                try? await Task.sleep(until: end, clock: .continuous)
                return (first, await observer.metrics(of: view))
            })
        member.first = first.map(MemberCounters.init)
        member.last = last.map(MemberCounters.init)
        member.view.isMislisted = !view.isLearner && last?.value("etcd_server_is_learner") == 1
        member.pings = pings
        member.reads = reads
        member.arguments = arguments
        let readings = [(first, start), (last, end)].compactMap { page, time in
            page.map { PeerTraffic.Reading($0, at: time) }
        }
        return (member, last, PeerTraffic(readings))
    }

    /// The calls that a member answers by itself, and those that need the leader.
    private func probes(
        of member: MemberView, at endpoint: EtcdEndpoint, _ start: ContinuousClock.Instant,
        _ end: ContinuousClock.Instant
    ) async -> ([ObservedPeriod.Probe], [ObservedPeriod.Probe]) {
        let pinned = client.pinned(to: endpoint)
        return await both(
            {
                await Self.probes(every: 125, start, end) { options throws(EtcdError) in
                    do throws(EtcdError) {
                        _ = try await pinned.memberList(linearizable: false, options: options)
                    } catch {
                        // An error of the server is a response, too.
                        guard error.code == .serverError else { throw error }
                    }
                }
            },
            {
                await Self.probes(every: 250, start, member.isLearner ? start : end) { options throws(EtcdError) in
                    var request = GetRequest(key: "health")
                    request.countOnly = true
                    _ = try await pinned.get(request, options: options)
                }
            })
    }

    /// Makes one call after the other. The pauses are random, so that they cannot keep step with a member's own.
    private static func probes(
        every milliseconds: Int, _ start: ContinuousClock.Instant, _ end: ContinuousClock.Instant,
        _ call: (CallOptions) async throws(EtcdError) -> Void
    ) async -> [ObservedPeriod.Probe] {
        var probes: [ObservedPeriod.Probe] = []
        while ContinuousClock.now < end, !Task.isCancelled {
            let begun = ContinuousClock.now
            var options = CallOptions.timeout(max(begun.duration(to: end), .seconds(1)))
            options.maxRetries = 0
            var isAnswered = true
            do throws(EtcdError) { try await call(options) } catch {
                // A member asks the leader before it checks the permission, and a learner rejects most calls.
                isAnswered = error.outcome == .refused && error.code != .noLeader
            }
            probes.append(
                .init(
                    start: start.duration(to: begun) / .seconds(1), seconds: begun.duration(to: .now) / .seconds(1),
                    isAnswered: isAnswered))
            let next = ContinuousClock.now + .milliseconds(Int.random(in: milliseconds / 2...milliseconds * 3 / 2))
            try? await Task.sleep(until: min(next, end), clock: .continuous)
        }
        return probes
    }

    private func addEntries(
        _ view: ClusterView, _ start: ContinuousClock.Instant, _ end: ContinuousClock.Instant
    ) async -> [ObservedPeriod.Probe] {
        let asked = view.leader?.endpoint.map { client.pinned(to: $0) } ?? client
        return await Self.probes(every: 600, start, end) { options throws(EtcdError) in
            _ = try await asked.alarms(options: options)
        }
    }

    private static func ownPauses(
        _ start: ContinuousClock.Instant, _ end: ContinuousClock.Instant
    ) async -> [ObservedPeriod.Probe] {
        var pauses: [ObservedPeriod.Probe] = []
        while ContinuousClock.now < end {
            let due = ContinuousClock.now + .milliseconds(20)
            guard (try? await Task.sleep(until: due, clock: .continuous)) != nil else { break }
            let late = due.duration(to: .now) / .seconds(1)
            if late > 0.02 { pauses.append(.init(start: start.duration(to: due) / .seconds(1), seconds: late)) }
        }
        return pauses
    }

    /// Adds the missing links. If one seems to be missing, they are measured as for the guards, which takes longer.
    private func addLinks(
        to period: inout ObservedPeriod, _ pages: [ServerMetrics?], _ traffic: [PeerTraffic]
    ) async throws(ObservationFailure) {
        var view = period.view
        ClusterObserver.addClosedLinks(pages, to: &view)
        let working = view.members.count(where: \.takesPart)
        let suspects = zip(view.members, traffic).count {
            $0.missingLinks.isEmpty && $1.seemsToLackLink(of: working - 1)
        }
        // A member that stops and an election disturb the heartbeats, too.
        let isSteady = period.members.allSatisfy { member in
            !member.view.isReachable
                || member.last != nil && member.last?[.elections] == member.first?[.elections]
                    && member.pings.last?.isAnswered == true && member.reads.last?.isAnswered != false
        }
        if suspects > 0, isSteady { _ = try await observer.addLinks(to: &view, known: nil) }
        for index in view.members.indices { period.members[index].view.missingLinks = view.members[index].missingLinks }
    }
}
