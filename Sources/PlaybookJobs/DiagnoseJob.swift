import ClusterObservation
package import EtcdClient
import EtcdLogs
import EtcdSnapshot
import Glibc
import PlaybookActions
import PlaybookEngine
package import PlaybookHost
package import PlaybookRecord
import SystemTools

/// Reads logs, looks at the member of this host if it has one, and observes the cluster.
package struct DiagnoseJob: Sendable {
    private let output: CommandOutput
    package var length = Duration.seconds(10)
    package var metrics: [EtcdEndpoint] = []
    /// The file with the settings of this host's member; nil to look in the usual places.
    package var settingsFile: String?
    /// Whether the cluster is the one that was found on this host.
    package var isOfThisHost = false

    /// The paths of logs, or `-`; empty to look for the log of this host's member.
    package var logs: [String] = []

    package init(_ output: CommandOutput) { self.output = output }

    /// Reads the logs, and contacts no cluster.
    package func readLogs() async throws(SessionFailure) -> DiagnosisRecord {
        try await SessionFailure.ofStep { () async throws(StepFailure) in try await namedLogs() }
    }

    package func run(_ client: EtcdClient) async throws(SessionFailure) -> DiagnosisRecord {
        try await SessionFailure.ofStep { () async throws(StepFailure) in
            var unchecked: [String] = []
            var past: DiagnosisRecord?
            var local = try await localMember(&past, &unchecked)
            // An address on loopback may be a port that is forwarded to another cluster.
            let isAmongEndpoints = client.endpoints.contains { endpoint in
                local?.serves(endpoint) == true && !endpoint.host.hasPrefix("127.")
                    && !["localhost", "::1"].contains(endpoint.host)
            }
            let isNamed = settingsFile != nil || isOfThisHost || isAmongEndpoints
            let (view, failure) = try await look(client, isNamed ? local : nil)
            let isOwn = isNamed || view.map { local?.isListed(in: $0) == true } == true
            if !isOwn, logs.isEmpty { past = nil }
            if isOwn, let view { await local?.compare(with: view, client) }
            guard let local, isOwn, case let findings = local.findings(in: view), !findings.isEmpty else {
                guard let view else { throw failure ?? StepFailure(.unreachable, "no member responds") }
                var record = try await observe(client, view)
                // If its settings cannot be read, nothing shows whether the member is of this cluster.
                record.unchecked += unchecked
                return past.map { adding($0, to: record) } ?? record
            }
            // The answer is known, so there is no need to wait.
            var record = DiagnosisRecord()
            record.findings = findings
            record.cluster = view.map { String($0.id, radix: 16) }
            record.members = (view?.members ?? []).sorted { $0.name < $1.name }.compactMap { member in
                view.map {
                    DiagnosedMember(
                        member.reference, role: MemberRecord(member, in: $0).role, responds: member.isReachable)
                }
            }
            record.unchecked =
                local.unchecked + unchecked + [
                    failure.map { "the member list: \($0.message)" }
                        ?? "the speed of the other members; diagnose again after the repair"
                ]
            (record.logs, record.timeline) = (past?.logs, past?.timeline)
            return record
        }
    }

    private func namedLogs(of name: String? = nil) async throws(StepFailure) -> DiagnosisRecord {
        try await output.showing("Reading the logs") { () throws(StepFailure) in
            try await LogSources.diagnosis(of: logs, name: name).record
        }
    }

    /// An observation, with what the logs say about the time before it.
    ///
    /// A log that nobody asked for does not change the verdict on a cluster that is well now.
    private func adding(_ past: DiagnosisRecord, to observed: DiagnosisRecord) -> DiagnosisRecord {
        var (record, logged) = (observed, past.findings)
        for index in logged.indices where logs.isEmpty {
            let goesOn = !observed.problems.isEmpty && logged[index].evidence?.isOver == false
            if !goesOn { logged[index].severity = .note }
        }
        // What was measured says more than a line that fits several causes.
        let vague: Set<Cause> = [.notFound, .diskOrPause, .memberDown, .noLink, .noQuorum, .paused, .quota, .corrupt]
        logged.removeAll { finding in
            finding.evidence?.isOver == false
                && observed.problems.contains { live in
                    live.cause == finding.cause && live.members == finding.members
                        || vague.contains(finding.cause) && live.cause != .notFound
                }
        }
        // A reason in the log replaces the guess that a member or a link is at fault.
        let reasons = logged.filter { $0.severity == .problem && $0.evidence?.isOver == false && $0.cause != .notFound }
        var live: [Finding] = []
        for finding in observed.findings {
            let isGuess = [.notFound, .noLink, .memberDown].contains(finding.cause)
            let index = logged.firstIndex { other in
                isGuess && reasons.contains(other)
                    && (finding.cause == .notFound || !Set(other.members).isDisjoint(with: finding.members))
                    || finding.severity == .note && other.cause == finding.cause && other.members == finding.members
            }
            guard let index else {
                live.append(finding)
                continue
            }
            if isGuess { logged[index].symptoms += finding.cause == .notFound ? finding.symptoms : [finding.problem] }
        }
        let all = live + logged
        record.findings = all.filter { $0.severity == .problem } + all.filter { $0.severity == .note }
        let found = Set(logged.flatMap { $0.cause == .diskOrPause ? [.slowDisk, .diskStalls, .paused] : [$0.cause] })
        record.excluded.removeAll(where: found.contains)
        (record.logs, record.timeline) = (past.logs, past.timeline)
        return record
    }

    /// - Parameter past: gets the logs that were named, or else the member's own.
    private func localMember(
        _ past: inout DiagnosisRecord?, _ unchecked: inout [String]
    ) async throws(StepFailure) -> LocalMember? {
        let found: Readout<MemberSettings> =
            if let settingsFile { .value(try MemberSettings(path: settingsFile)) } else { output.environment.member }
        if let gap = found.gap { unchecked.append("the member on this host: \(gap)") }
        if !logs.isEmpty { past = try await namedLogs(of: found.found?.name) }
        guard let settings = found.found else { return nil }
        if past == nil, let root = output.environment.nodeRoot {
            let own = await LogSources.diagnosis(of: settings, root: root)
            if let gap = own.gap {
                let advice = geteuid() == 0 ? "Pass the log with --log" : "Run this with sudo -E, or use --log"
                unchecked.append("the log of \(settings.name): \(gap). \(advice)")
            }
            past = own.found?.record
        }
        do throws(StepFailure) { return try await LocalMember.read(settings, logged: past?.findings) } catch {
            guard settingsFile == nil else { throw error }
            unchecked.append("the member on this host: \(error.message)")
            return nil
        }
    }

    /// The cluster. The member of this host is asked last, because it may have begun a cluster of its own.
    private func look(_ client: EtcdClient, _ local: LocalMember?) async throws(StepFailure) -> (
        ClusterView?, StepFailure?
    ) {
        let given = client.endpoints
        var lists = [given]
        if let local {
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
                    throw StepFailure(error.kind, error.message, help: "add a voter to --endpoints")
                }
                guard [.unreachable, .timedOut].contains(error.kind) else { throw error }
                let help = error.code == .tls || settingsFile != nil ? error.help : Self.help
                failure = failure ?? StepFailure(.unreachable, error.message, help: help)
            }
        }
        return (nil, failure)
    }

    private static let help =
        """
        check the endpoints; on the host of a member, pass its configuration file: etcd-playbook diagnose \
        --etcd-config FILE
        """

    private func observe(_ client: EtcdClient, _ view: ClusterView) async throws(StepFailure) -> DiagnosisRecord {
        let what =
            "Observing \(HumanValue.count(view.members.count, "member")) for \(HumanValue.duration(length / .seconds(1)))"
        return try await output.showing(what) { () throws(StepFailure) in
            try await Diagnosis.run(ClusterReader(outsideOfRuns: client), for: length, metrics: metrics, from: view)
        }
    }
}
