import ClusterObservation
import EtcdClient
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord

extension Reply {
    static let memberAdded = Reply(
        check: { line, cluster in
            let list = try await cluster.client.memberList(linearizable: true)
            let urls = line.sortedPeerURLs
            let isLearner = line.has("learner")
            guard !list.members.flatMap(\.peerURLs).contains(where: urls.contains) else {
                throw repeatedAddition(to: list.members, asLearner: isLearner, version: await version(of: cluster))
            }
            return Prepared(json: { run in
                var new = Member(id: UInt64(run.newMember, radix: 16) ?? 0, name: "", peerURLs: urls, clientURLs: [])
                new.isLearner = isLearner
                let members = (list.members + [new]).sorted { $0.id < $1.id }
                return .message([
                    "header": list.header.json, "member": new.json, "members": .array(members.map(\.json)),
                ])
            })
        },
        lines: { line, run in
            guard case .text(let members)? = run.result("initial_cluster") else { return nil }
            return [sentence(about: run.newMember, "added to", run.cluster?.id ?? ""), ""]
                + variables(ofNewMember: line, among: members)
        },
        request: { try await DirectWrite($1).addMember($0) })

    static let memberUpdated = ofMember("updated in", mustChange: false) { line, members, index in
        let others = members.filter { $0.id != members[index].id }.flatMap(\.peerURLs)
        guard !others.contains(where: line.sortedPeerURLs.contains) else { throw takenURL }
        members[index].peerURLs = line.sortedPeerURLs
    } request: { line, client, id in
        try await client.memberUpdate(id, peerURLs: line.sortedPeerURLs)
    }

    static let memberPromoted = ofMember("promoted in") { _, members, index in
        guard members[index].isLearner else { throw rejection("can only promote a learner member") }
        members[index].isLearner = false
    } request: { _, client, id in
        try await client.memberPromote(id)
    }

    static let memberRemoved = ofMember("removed from") { _, members, index in
        members.remove(at: index)
    } request: { _, client, id in
        try await client.memberRemove(id)
    }

    static let leaderMoved = Reply(
        check: { line, cluster in
            let id = try line.memberID()
            _ = try await cluster.leader()
            guard try await cluster.client.memberList().members.contains(where: { $0.id == id && !$0.isLearner })
            else { throw rejection("bad leader transferee") }
            return Prepared(json: { _ in .object([]) })
        },
        lines: { _, run in
            let old = run.cluster?.leader ?? ""
            let new = if case .leader(let member)? = run.madeChanges.last { member.id } else { old }
            return ["Leadership transferred from \(old) to \(new)"]
        },
        request: { try await DirectWrite($1).moveLeader(to: $0.memberID()) })

    static func sentence(about member: String, _ verb: String, _ cluster: String) -> String {
        "Member \(EtcdctlText.padded(member)) \(verb) cluster \(EtcdctlText.padded(cluster))"
    }

    /// - Parameter members: the value of `--initial-cluster`.
    static func variables(ofNewMember line: EtcdctlLine, among members: String) -> [String] {
        let variables: KeyValuePairs = [
            "NAME": line.operands[0], "INITIAL_CLUSTER": members,
            "INITIAL_ADVERTISE_PEER_URLS": line["peer-urls"] ?? "", "INITIAL_CLUSTER_STATE": "existing",
        ]
        return variables.map { "ETCD_\($0)=\(EtcdctlText.quoted($1.utf8))" }
    }

    private static func removalOfHealthy(_ run: RunRecord) -> String? {
        guard case .memberRemove(let removed)? = run.madeChanges.last,
            let member = run.cluster?.members.first(where: { $0.id == removed.id }),
            member.isHealthy || member.worksOutOfReach
        else { return nil }
        return "\(removed) was healthy, and has been removed for good; its data directory cannot be used to rejoin"
    }

    private static let takenURL = rejection("Peer URLs already exists")

    /// etcd looks at the voters before it looks at the URL, and a voter that was just added has not started.
    private static func repeatedAddition(to members: [Member], asLearner: Bool, version: String?) -> ScriptForm.Failure
    {
        let voters = members.filter { !$0.isLearner }
        let started = voters.count { !$0.name.isEmpty }
        guard started < voters.count else { return takenURL }
        let keepsQuorum = started >= (voters.count + 1) / 2 + 1
        if keepsQuorum, let version, ServerVersion.addsBesideDeadVoter(version) { return takenURL }
        return rejection(
            asLearner || keepsQuorum ? "unhealthy cluster" : "re-configuration failed due to not enough started members"
        )
    }

    /// The version of the first endpoint that responds. The request fails in any case, so no response is no error.
    private static func version(of cluster: DirectRead) async -> String? {
        for endpoint in cluster.client.endpoints {
            if let status = try? await cluster.client.status(of: endpoint, options: cluster.options) {
                return status.version
            }
        }
        return nil
    }

    /// A change of the member that the first operand names.
    ///
    /// - Parameters:
    ///   - apply: makes that change to the member list. The endpoint may be gone afterwards.
    ///   - request: sends it to etcd.
    private static func ofMember(
        _ verb: String, mustChange: Bool = true,
        apply: @escaping @Sendable (EtcdctlLine, inout [Member], Int) throws -> Void,
        request: @escaping @Sendable (EtcdctlLine, EtcdClient, UInt64) async throws -> MemberListResponse
    ) -> Reply {
        Reply(
            check: { line, cluster in
                let id = try line.memberID()
                let list = try await cluster.client.memberList(linearizable: true)
                var members = list.members
                guard let index = members.firstIndex(where: { $0.id == id }) else {
                    throw rejection("member not found")
                }
                try apply(line, &members, index)
                return Prepared(json: { _ in
                    .message(["header": list.header.json, "members": .array(members.map(\.json))])
                })
            },
            lines: { line, run in
                for change in run.madeChanges {
                    switch change {
                    case .memberUpdate(let member, _), .memberPromote(let member), .memberRemove(let member):
                        return [sentence(about: member.id, verb, run.cluster?.id ?? "")]
                    default: continue
                    }
                }
                return mustChange ? nil : [sentence(about: line.operands[0], verb, run.cluster?.id ?? "")]
            },
            warning: removalOfHealthy,
            request: { line, cluster in
                try await DirectWrite(cluster).changeMember(line, verb) { try await request(line, $0, $1) }
            })
    }
}

extension EtcdctlLine {
    var sortedPeerURLs: [String] { ConnectionSettings.list(self["peer-urls"] ?? "").sorted() }

    func memberID() throws -> UInt64 {
        guard let id = UInt64(operands[0], radix: 16) else {
            throw UsageError("the member ID must be hexadecimal")
        }
        return id
    }
}

extension RunRecord {
    fileprivate var newMember: String { if case .text(let id)? = result("id") { id } else { "" } }
}
