import ClusterObservation
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `check-release`: fails unless the whole cluster runs a release.
struct CheckRelease: Action {
    static let name = "check-release"
    static let otherNames = ["check-version", "version"]
    static let summary =
        "Fail unless every member runs the given etcd version, and the cluster version matches it."
    static let discussion = """
        The cluster version is the oldest minor version among the members. The leader raises that version a few \
        seconds after the last member was upgraded, so add a retry after an upgrade. A patch version such as 3.5.16 \
        also matches later patches of the same minor version.
        """
    static let examples = [
        ActionExample(
            "Check that an upgrade to etcd 3.5 is complete.",
            """
            - action: check-release
              with: {release: "3.5"}
              retry: {attempts: 10, backoff: 2s}
            """)
    ]
    static let changesCluster = false
    static let traits: Set<ActionTrait> = [.check]

    @Argument("A minor version such as 3.6, or a patch version such as 3.6.11.") var release: TargetRelease

    struct Outputs: OutputSet {
        @Output("The minor version on which the members have agreed; missing if no member shows it.")
        var clusterVersion: String?
    }

    var reads: [Subject] { [.members] }

    /// What the members say of their versions.
    struct Observation: Sendable {
        var view: ClusterView
        var agreed: String?
    }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Observation {
        let view = try await cluster.view()
        return Observation(view: view, agreed: await cluster.agreedVersion(in: view))
    }

    func predict(_ seen: Observation) throws(StepFailure) -> Prediction<Outputs> {
        let others = seen.view.members.filter { !($0.version.map(release.includes) ?? false) }
        guard others.isEmpty else {
            let list = others.map { member in
                member.version.map { "\(member.reference) runs \($0)" }
                    ?? "\(member.reference) does not report its version"
            }
            throw StepFailure(
                .failed, "not every member runs etcd \(release): \(list.joined(separator: ", "))",
                help: "install etcd \(release) there, and restart the member")
        }
        guard seen.agreed == nil || seen.agreed == release.line else {
            throw StepFailure(
                .failed, "every member runs etcd \(release), but the cluster version is still \(seen.agreed ?? "")",
                help: "wait: the leader changes the cluster version a few seconds after the last member has restarted")
        }
        if let target = seen.view.downgradeTarget {
            throw StepFailure(
                .failed, "every member runs etcd \(release), but the downgrade to \(target) has not ended",
                help: "wait: the leader ends it a few seconds after the last member has restarted")
        }
        var outputs = Outputs()
        outputs.clusterVersion = seen.agreed
        return Prediction(
            outputs: outputs, notes: seen.agreed == nil ? ["no member shows the cluster version at /version"] : [])
    }
}
