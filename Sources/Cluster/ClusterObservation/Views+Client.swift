package import EtcdClient
import PlaybookRecord
import SystemTools

extension MemberView {
    /// A member that responded at one of its URLs.
    init(_ member: Member, _ answer: ClusterObserver.Answer) {
        self.init(
            id: member.id, name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs,
            isLearner: member.isLearner, endpoint: answer.endpoint,
            status: answer.status.map { MemberStatus($0, latency: answer.latency) }, answersReads: answer.answersReads,
            withheld: answer.withheld?.status, problem: Self.problem(answer))
        cluster = answer.header?.clusterID
        deniesReads = answer.deniesReads
        respondsWithError = answer.readError?.code == .serverError
        metricsGap = answer.metrics?.gap
        guard let metrics = answer.metrics?.found else { return }
        // Status shows the quota since 3.6, and the default quota since 3.6.6.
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
            parts.append("its health endpoint reports \(reason)")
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
    "etcd 3.4 members reject auth tokens from newer members until all members are upgraded"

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
    static func expectOneCluster(_ answers: [Answer]) throws(ObservationFailure) {
        var seen: [UInt64: EtcdEndpoint] = [:]
        for answer in answers {
            guard let id = answer.header?.clusterID else { continue }
            seen[id] = seen[id] ?? answer.endpoint
        }
        guard seen.count < 2 else { throw .severalClusters(seen) }
    }

    /// An advertised URL as an endpoint; nil if it is invalid, or if it would switch between TLS and plain text.
    static func endpoint(advertised url: String, like configured: EtcdEndpoint?) -> EtcdEndpoint? {
        guard let endpoint = try? EtcdEndpoint(url), endpoint.usesTLS == configured?.usesTLS else { return nil }
        return endpoint
    }

    /// The response of a member that has not returned its status, if one of its URLs is among the endpoints.
    static func failure(of member: Member, among answers: [Answer]) -> Answer? {
        answers.first { answer in
            answer.error != nil
                && (member.clientURLs.contains { $0.hasSuffix(answer.endpoint.address) }
                    || answer.endpoint.host.hasPrefix(member.name + ".") && answer.endpoint.host.contains(".svc"))
        }
    }
}

extension EtcdError {
    /// Why a member has not returned its status.
    package var reasonOfMember: String {
        code == .notCapable
            ? "it rejects all calls, because its etcd version is older than the cluster version" : message
    }
}

extension EtcdEndpoint {
    /// Host and port as they appear at the end of a URL.
    var address: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
