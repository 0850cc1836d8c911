import ClusterObservation
package import EtcdClient
import EtcdSnapshot
import PlaybookActions
import PlaybookEngine
package import PlaybookHost
package import PlaybookRecord
import SystemTools

/// Looks at the member of this host if it has one, and observes the cluster.
package struct DiagnoseJob: Sendable {
    private let output: CommandOutput
    package var length = Duration.seconds(10)
    package var metrics: [EtcdEndpoint] = []
    /// The file with the settings of this host's member; nil to look in the usual places.
    package var settingsFile: String?
    /// Whether the cluster is the one that was found on this host.
    package var isOfThisHost = false

    package init(_ output: CommandOutput) { self.output = output }

    package func run(_ client: EtcdClient) async throws(SessionFailure) -> DiagnosisRecord {
        try await SessionFailure.ofStep { () async throws(StepFailure) in
            var unchecked: [String] = []
            let local = try await localMember(&unchecked)
            let (view, failure) = try await look(client, local)
            let isOwn = settingsFile != nil || isOfThisHost || view.map { local?.isListed(in: $0) == true } == true
            guard let local, isOwn, let finding = local.finding(in: view) else {
                guard let view else { throw failure ?? StepFailure(.unreachable, "no member responds") }
                var record = try await observe(client, view)
                // If its settings cannot be read, nothing shows whether the member is of this cluster.
                record.unchecked += unchecked
                return record
            }
            // The answer is known, so there is no need to wait.
            var record = DiagnosisRecord()
            record.findings = [finding]
            record.cluster = view.map { String($0.id, radix: 16) }
            record.members = (view?.members ?? []).sorted { $0.name < $1.name }.compactMap { member in
                view.map {
                    DiagnosedMember(
                        member.reference, role: MemberRecord(member, in: $0).role, responds: member.isReachable)
                }
            }
            record.unchecked =
                local.unchecked + [
                    failure.map { "the member list: \($0.message)" }
                        ?? "the speed of the other members; diagnose again after the repair"
                ]
            return record
        }
    }

    private func localMember(_ unchecked: inout [String]) async throws(StepFailure) -> LocalMember? {
        if let settingsFile { return try await LocalMember.read(MemberSettings(path: settingsFile)) }
        let found = output.environment.member
        if let gap = found.gap { unchecked.append("the member of this host: \(gap)") }
        guard let settings = found.found else { return nil }
        do throws(StepFailure) { return try await LocalMember.read(settings) } catch {
            unchecked.append("the member of this host: \(error.message)")
            return nil
        }
    }

    /// The cluster. The member of this host is asked last, because it may have begun a cluster of its own.
    private func look(_ client: EtcdClient, _ local: LocalMember?) async throws(StepFailure) -> (
        ClusterView?, StepFailure?
    ) {
        let given = client.endpoints
        var lists = [given]
        if let local, settingsFile != nil || isOfThisHost {
            let others = given.filter { !local.serves($0) }
            // A login is never sent without the TLS of the given endpoints.
            let known = local.others.compactMap { try? EtcdEndpoint($0) }
                .filter { !local.serves($0) && $0.usesTLS == given.first?.usesTLS }
            lists = [others, known.filter { !others.contains($0) }, given.filter(local.serves)].filter { !$0.isEmpty }
        }
        var failure: StepFailure?
        for list in lists {
            var unique: Set<EtcdEndpoint> = []
            client.setEndpoints(list.filter { unique.insert($0).inserted })
            do throws(StepFailure) {
                let probe = ClusterProbe(client, metrics: metrics)
                return (try await StepFailure.observing(probe.view), nil)
            } catch {
                if error.code == .notSupportedForLearner {
                    throw StepFailure(error.kind, error.message, help: "name a voter in --endpoints")
                }
                guard [.unreachable, .timedOut].contains(error.kind) else { throw error }
                let help = error.code == .tls || settingsFile != nil ? error.help : Self.help
                failure = failure ?? StepFailure(.unreachable, error.message, help: help)
            }
        }
        return (nil, failure)
    }

    private static let help =
        "check the endpoints; on the host of a member, name the file with its flags: etcd-playbook diagnose --etcd-config FILE"

    private func observe(_ client: EtcdClient, _ view: ClusterView) async throws(StepFailure) -> DiagnosisRecord {
        let what =
            "Observing \(HumanValue.count(view.members.count, "member")) for \(HumanValue.duration(length / .seconds(1)))"
        return try await output.showing(what) { () throws(StepFailure) in
            try await Diagnosis.run(ClusterReader(outsideOfRuns: client), for: length, metrics: metrics, from: view)
        }
    }
}
