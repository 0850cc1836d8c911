import EtcdClient
import PlaybookRecord

extension MemberView {
    /// A member that responded at one of its URLs.
    init(_ member: Member, _ answer: ClusterObserver.Answer) {
        self.init(
            id: member.id, name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs,
            isLearner: member.isLearner, endpoint: answer.endpoint,
            status: answer.status.map { MemberStatus($0, latency: answer.latency) }, answersReads: answer.answersReads,
            withheld: answer.withheld?.status, problem: Self.problem(answer))
        guard let metrics = answer.metrics else { return }
        // Status shows the quota since 3.6.
        if answer.status?.dbSizeQuota == 0 {
            status?.dbQuota = metrics.value("etcd_server_quota_backend_bytes").flatMap { Int64(exactly: $0) }
        }
        runningSince = metrics.value("process_start_time_seconds")
            .flatMap { (0..<1e11).contains($0) ? Int64(($0 * 1000).rounded()) : nil }.map {
                Timestamp(milliseconds: $0)
            }
    }

    private static func problem(_ answer: ClusterObserver.Answer) -> String? {
        var parts: [String] = []
        if let error = answer.readError {
            parts.append("a linearizable read through it failed: \(error.message)")
            let version = answer.status?.version ?? answer.withheld?.status.version
            if error.code == .invalidAuthToken, version.map({ ServerVersion.isOlder($0, "3.5.0") }) ?? false {
                parts.append(upgradeRejectsTokens)
            }
        }
        if let reason = answer.ownReason {
            if parts.isEmpty { parts.append("it sees no leader") }
            parts.append("its health page says \(reason)")
        }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    /// A member that did not respond at any URL.
    init(_ member: Member, problem: String) {
        self.init(
            id: member.id, name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs,
            isLearner: member.isLearner, problem: problem)
    }
}

/// The token counts of the two releases cannot be compared.
private let upgradeRejectsTokens =
    "members of etcd 3.4 reject the logins of newer members until all members are upgraded"

extension MemberStatus {
    init(_ status: Status, latency: Duration) {
        self.init(
            version: status.version, revision: status.header.revision, dbSize: status.dbSize,
            dbSizeInUse: status.dbSizeInUse, dbQuota: status.dbSizeQuota != 0 ? status.dbSizeQuota : nil,
            leader: status.leader, raftIndex: status.raftIndex, raftTerm: status.raftTerm,
            raftAppliedIndex: status.raftAppliedIndex, errors: status.errors, latency: latency)
        downgradeTarget = status.downgradeTarget
        storageVersion = TargetRelease(minorOf: status.storageVersion)?.line
    }
}

extension AlarmView {
    init(_ alarm: Alarm) {
        switch alarm.kind {
        case .noSpace: self.init(.noSpace, member: alarm.memberID)
        case .corrupt: self.init(.corrupt, member: alarm.memberID)
        case .unrecognized(let number): self.init(.other(number), member: alarm.memberID)
        }
    }
}

extension ClusterObserver {
    /// All endpoints must return the same cluster id. Otherwise a plan for one cluster could be applied to another.
    static func expectOneCluster(_ answers: [Answer]) throws(StepFailure) {
        var seen: [UInt64: EtcdEndpoint] = [:]
        for answer in answers {
            guard let id = answer.header?.clusterID else { continue }
            seen[id] = seen[id] ?? answer.endpoint
        }
        guard seen.count > 1 else { return }
        let list = seen.sorted { $0.key < $1.key }
            .map { "\($0.value) belongs to \(String($0.key, radix: 16))" }.joined(separator: ", ")
        throw StepFailure(
            .configuration, "the endpoints belong to \(seen.count) clusters: \(list)",
            help:
                "set the endpoints of one cluster; a member that should have joined the other one, but was started with "
                + "--initial-cluster-state new, needs an empty data folder and --initial-cluster-state existing")
    }

    /// No member has the id 0: etcd's grpc-proxy lists itself and other proxies instead of the members.
    static func proxyAnswers(_ listed: [Member]) -> StepFailure {
        let names = listed.map { $0.name.isEmpty ? $0.clientURLs.joined(separator: ", ") : $0.name }
        return StepFailure(
            .configuration,
            "the endpoint is an etcd grpc-proxy, which does not show the members (it lists \(names.joined(separator: ", ")))",
            help: "use the client URLs of the members themselves")
    }

    /// The most informative failure if no endpoint responds: a rejected login before a broken connection.
    static func nobodyAnswers(_ answers: [Answer]) -> StepFailure {
        let errors = answers.compactMap(\.error)
        let failures = errors.map { StepFailure(reading: $0) }
        if let denied = failures.first(where: { $0.kind == .denied || $0.kind == .configuration }) { return denied }
        if failures.contains(where: { $0.kind == .cancelled }) {
            return StepFailure(.cancelled, "the run was told to stop")
        }
        let details = answers.map { "\($0.endpoint): \($0.error.map(reason) ?? "no answer")" }.joined(separator: "; ")
        // Since 3.5.28, a member shows nothing of the cluster without a login.
        guard errors.contains(where: \.lacksLogin) else {
            if errors.contains(where: \.isSilent) {
                return StepFailure(
                    .unreachable, "no member responds, so the cluster has no quorum or cannot be reached: \(details)",
                    help: ClusterView.silentMembers)
            }
            return StepFailure(
                .unreachable, "no member responds: \(details)",
                help: "check that etcd runs, the network and, with https, the certificates; "
                    + "endpoints need the client port (2379 by default), not the peer port")
        }
        return StepFailure(
            .unreachable, "members respond, but complete no login with a password: \(details)",
            help: "a login with a password needs a quorum: start the missing members, or log in with a client "
                + "certificate. If a majority is gone for good, use the playbook written by \"etcd-playbook init "
                + "recover-quorum\"")
    }

    /// An advertised URL as an endpoint; nil if it is invalid, or if it would switch between TLS and plain text.
    static func endpoint(advertised url: String, like configured: EtcdEndpoint?) -> EtcdEndpoint? {
        guard let endpoint = try? EtcdEndpoint(url), endpoint.usesTLS == configured?.usesTLS else { return nil }
        return endpoint
    }

    /// The problem of a member whose URLs have not been tried yet.
    static func noAnswerYet(_ member: Member, _ answers: [Answer]) -> String {
        guard !member.name.isEmpty || !member.clientURLs.isEmpty else { return "it has not been started" }
        let failed = answers.first { answer in
            answer.error != nil && member.clientURLs.contains { $0.hasSuffix(answer.endpoint.address) }
        }
        guard let failed, let error = failed.error else { return "none of its URLs is known" }
        return "\(failed.endpoint) does not respond: \(reason(error))"
    }

    private static func reason(_ error: EtcdError) -> String {
        error.code == .notCapable
            ? "it rejects all calls, because it runs an older release than the one that the cluster works as"
            : error.message
    }
}

extension EtcdEndpoint {
    /// Host and port as they appear at the end of a URL.
    fileprivate var address: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
