import EtcdClient

/// Finds out whether members that do not respond to this host work, from the metrics of those that do: the witnesses.
extension ClusterObserver {
    /// How often the witnesses are read at most: for five seconds.
    static let mostReadings = 13

    /// Adds the reports on the members that do not respond. It waits only if a witness is connected to one of them.
    ///
    /// - Parameter metrics: those of each member of the view.
    func addPeerReports(_ metrics: [ServerMetrics?], to view: inout ClusterView) async {
        let hidden = view.members.filter { !$0.isReachable }
        guard !hidden.isEmpty else { return }
        let witnesses = zip(view.members, metrics).filter { $1 != nil }.map(\.0)
        let known = metrics.compactMap { $0.map { PeerTraffic([.init($0, at: .now)]) } }
        var reports: [UInt64: PeerReport] = [:]
        var connected: [MemberView] = []
        for member in hidden {
            let told = known.compactMap { $0.isConnected(to: member.hexID) }
            if told.contains(true) {
                connected.append(member)
            } else if !told.isEmpty || known.contains(where: { $0.readings.last?.isLeader == true }) {
                // A leader that was started after the member had failed has no metric for it.
                reports[member.id] = .disconnected
            } else if member.id == view.leader?.id, view.voters.contains(where: { $0.answersReads == true }) {
                // Without metrics, there is still one proof: the leader takes part in every linearizable read.
                reports[member.id] = .heard
            }
        }
        if !connected.isEmpty { reports.merge(await listen(for: connected, at: witnesses, view)) { $1 } }
        for index in view.members.indices { view.members[index].peerReport = reports[view.members[index].id] }
    }

    /// Reads the witnesses again and again, until they can tell of each member. Those of which they cannot are left out.
    private func listen(
        for members: [MemberView], at witnesses: [MemberView], _ view: ClusterView
    ) async -> [UInt64: PeerReport] {
        var traffic = witnesses.map { (witness: $0, traffic: PeerTraffic()) }
        var reports: [UInt64: PeerReport] = [:]
        var next = ContinuousClock.now
        for _ in 0..<Self.mostReadings {
            do { try await Task.sleep(until: next, clock: .continuous) } catch { break }
            let time = ContinuousClock.now
            next = max(next + PeerTraffic.interval, time + PeerTraffic.interval / 2)
            // A witness that fails is not asked again, because it may take all of the timeout each time.
            traffic = zip(traffic, await metrics(of: traffic.map(\.witness))).compactMap { old, page in
                page.map { (old.witness, PeerTraffic(old.traffic.readings + [.init($0, at: time)])) }
            }
            for member in members where reports[member.id] != .heard {
                reports[member.id] = Self.report(on: member, traffic.map(\.traffic))
            }
            let open = members.filter { reports[$0.id] == nil }
            guard !open.isEmpty, !traffic.isEmpty else { break }
            let working = view.members.filter { $0.isReachable || reports[$0.id] == .heard }
            guard let live = Self.liveLinks(traffic.map(\.traffic), besides: working) else { continue }
            return reports.merging(await self.reports(on: open, ofWhichWork: live)) { $1 }
        }
        return reports
    }

    /// What raft's own messages show; nil if nothing yet.
    private static func report(on member: MemberView, _ traffic: [PeerTraffic]) -> PeerReport? {
        let told = traffic.compactMap { $0.isConnected(to: member.hexID) }
        if !told.isEmpty, !told.contains(true) { return .disconnected }
        if traffic.contains(where: { $0.hears(member.hexID) }) { return .heard }
        return traffic.contains(where: \.hasHeardAll) ? .silent : nil
    }

    /// How many members send link heartbeats, apart from those that are known to work; nil if that is not known yet.
    private static func liveLinks(_ traffic: [PeerTraffic], besides working: [MemberView]) -> Int? {
        // The leader knows better, and knows the names.
        guard !traffic.contains(where: { $0.readings.last?.isLeader == true }) else { return nil }
        return traffic.compactMap { witness in
            witness.liveLinks.map { $0 - working.count { witness.isConnected(to: $0.hexID) == true } }
        }.max()
    }

    /// Link heartbeats do not say who sent them. If only some members do, their peer URLs may show which.
    private func reports(on members: [MemberView], ofWhichWork live: Int) async -> [UInt64: PeerReport] {
        let works =
            (1..<members.count).contains(live) ? await respondAtPeerURLs(members) : members.map { _ in live > 0 }
        guard works.count(where: \.self) == min(max(live, 0), members.count) else { return [:] }
        return Dictionary(zip(members, works).map { ($0.id, $1 ? .heard : .silent) }) { first, _ in first }
    }
}
