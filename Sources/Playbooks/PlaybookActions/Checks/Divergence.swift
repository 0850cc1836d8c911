import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// The voters whose data differs from the data of a majority, under a CORRUPT alarm.
///
/// The alarm stops all writes, so a member that has caught up must have the same revision and hash as the others.
struct Divergence {
    let members: [MemberView]
    private let hashes: [MemberHash]
    private let view: ClusterView

    /// Nil without that alarm, if no majority agrees, or if no voter that could be hashed differs.
    init?(in view: ClusterView, _ cluster: ClusterReader) async {
        guard view.hasAlarm(.corrupt), !cluster.isRecorded else { return nil }
        let hashes = await concurrently(view.servingVoters.filter { !$0.isPlanned }) { member -> MemberHash? in
            guard let response = try? await cluster.hash(of: member, revision: 0) else { return nil }
            return MemberHash(member, response.header.revision, response)
        }.compactMap(\.self)
        // A corrupt leader accuses a good member. But members can also be damaged in the same way, so a majority counts
        // only with a member that the alarm does not name.
        let accused = view.corruptMembers.map(\.hexID)
        let witnesses = hashes.filter { !accused.contains($0.id ?? "") }
        guard let agreed = witnesses.first(where: { hashes.count(where: $0.isOfSameData) >= view.quorum }) else {
            return nil
        }
        let ids = hashes.filter { !agreed.isOfSameData(as: $0) }.map(\.id)
        guard !ids.isEmpty else { return nil }
        members = view.voters.filter { ids.contains($0.hexID) }
        self.hashes = hashes
        self.view = view
    }

    /// The failure of a check, with the command that replaces the member.
    var failure: StepFailure {
        let names = HumanValue.list(members.map(\.shortName))
        let member = members[0]
        var remedy = Remedy.replace(member, in: view)
        remedy.help?.append(". To keep its data for an analysis, first save a snapshot with from=\(member.shortName)")
        remedy.meaning = "A majority agrees, and the data of \(names) differs."
        return StepFailure(.failed, "members hold different data: \(hashes.map(\.inWords).joined(separator: "; "))")
            .advising(remedy)
    }
}

extension Remedy {
    /// The way to get rid of a corrupt member, and of its alarm.
    static func replace(_ member: MemberView, in view: ClusterView) -> Remedy {
        let down = view.voters.filter { !$0.isServing && $0.id != member.id }
        guard down.isEmpty else { return .repairOnHost(down.map(\.shortName)) }
        // The playbook would take a healthy member for the replacement, and cannot add a second learner.
        guard !member.isHealthy, view.learners.isEmpty, view.corruptMembers.count <= 1 else {
            return Remedy(
                help: "remove \(member.shortName), and add it again later with an empty data directory",
                command: RepairCommand.removeMember.words + ["member=id:\(member.hexID)", "disarm-corrupt=true"])
        }
        let inputs = ["failed=id:\(member.hexID)", "name=\(member.name)", "peer_url=\(member.peerURLs.first ?? "")"]
        return Remedy(
            help: "replace \(member.shortName); the run tells you when to start it with an empty data directory",
            command: ["run", "replace-member"] + inputs.flatMap { ["--set", $0] })
    }
}

extension MemberHash {
    fileprivate func isOfSameData(as other: MemberHash) -> Bool {
        hash == other.hash && revision == other.revision && compactRevision == other.compactRevision
    }
}
