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
        guard let (hashes, agreed) = await Self.majority(in: view, cluster) else { return nil }
        let ids = hashes.filter { !agreed.isOfSameData(as: $0) }.map(\.id)
        guard !ids.isEmpty else { return nil }
        members = view.voters.filter { ids.contains($0.hexID) }
        self.hashes = hashes
        self.view = view
    }

    /// The voters that are not known to have the data of the majority; empty if no majority agrees.
    static func unproven(in view: ClusterView, _ cluster: ClusterReader) async -> [MemberView] {
        guard let (hashes, agreed) = await majority(in: view, cluster) else { return [] }
        let proven = hashes.filter(agreed.isOfSameData).map(\.id)
        return view.voters.filter { !proven.contains($0.hexID) }
    }

    /// The hashes that could be read, and the hash on which a majority agrees.
    private static func majority(in view: ClusterView, _ cluster: ClusterReader) async -> ([MemberHash], MemberHash)? {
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
        return (hashes, agreed)
    }

    /// The failure of a check, with the command that replaces the member.
    var failure: StepFailure {
        let names = HumanValue.list(members.map(\.shortName))
        var remedy = Remedy.replace(members, in: view)
        if remedy.command != nil {
            remedy.help?.append(
                ". To keep its data for an analysis, first save a snapshot with from=\(members[0].shortName)")
        }
        remedy.meaning = "A majority agrees, and the data of \(names) differs."
        return StepFailure(.failed, "members hold different data: \(hashes.map(\.inWords).joined(separator: "; "))")
            .advising(remedy)
    }
}

extension Remedy {
    /// The way to get rid of the first of these corrupt members, and then of the alarm.
    static func replace(_ corrupt: [MemberView], in view: ClusterView) -> Remedy {
        let member = corrupt[0]
        let down = view.voters.filter { !$0.isServing && $0.id != member.id }
        guard down.isEmpty else { return .repairOnHost(down.map(\.shortName)) }
        guard !view.accusesOthers(than: corrupt) else {
            let accused = HumanValue.list(view.corruptMembers.map(\.shortName))
            return Remedy(
                help:
                    "the alarm names \(accused), but the hashes point to \(member.shortName). Usually a corrupt leader has "
                    + "accused a good member; rarely, a majority has the same damage. Save a snapshot of each with "
                    + "from=NAME, and compare them with diff. Then remove the wrong one with member-remove, and set "
                    + "even-if-healthy and disarm-corrupt")
        }
        // The playbook would take a healthy member for the replacement, and cannot add a second learner.
        guard !member.isHealthy, view.learners.isEmpty, corrupt.count == 1 else {
            return Remedy(
                help: "remove \(member.shortName), and add it again later with an empty data directory",
                command: ["do", "member-remove", "member=id:\(member.hexID)", "disarm-corrupt=true"])
        }
        let inputs = ["failed=id:\(member.hexID)", "name=\(member.name)", "peer_url=\(member.peerURLs.first ?? "")"]
        return Remedy(
            help: "replace \(member.shortName); the run tells you when to start it with an empty data directory",
            command: ["run", "replace-member"] + inputs.flatMap { ["--set", $0] })
    }
}

extension StepFailure {
    /// The failure of a check that has found different revisions.
    init(_ difference: RevisionDifference) {
        let message = "\(difference.problem). \(difference.figures.dropLast())"
        self = StepFailure(.failed, message).advising(difference.remedy)
    }
}

extension ClusterView {
    /// Whether the CORRUPT alarm names a member that is not among these.
    func accusesOthers(than suspects: [MemberView]) -> Bool {
        corruptMembers.contains { accused in !suspects.contains { $0.id == accused.id } }
    }
}

extension MemberHash {
    fileprivate func isOfSameData(as other: MemberHash) -> Bool {
        hash == other.hash && revision == other.revision && compactRevision == other.compactRevision
    }
}
