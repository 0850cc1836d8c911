import ArgumentParser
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
            let variables: KeyValuePairs = [
                "NAME": line.operands[0], "INITIAL_CLUSTER": members,
                "INITIAL_ADVERTISE_PEER_URLS": line["peer-urls"] ?? "", "INITIAL_CLUSTER_STATE": "existing",
            ]
            return [run.sentence(about: run.newMember, "added to"), ""]
                + variables.map { "ETCD_\($0)=\(EtcdctlText.quoted($1.utf8))" }
        })

    static let memberUpdated = ofMember("updated in", mustChange: false) { line, members, index in
        let others = members.filter { $0.id != members[index].id }.flatMap(\.peerURLs)
        guard !others.contains(where: line.sortedPeerURLs.contains) else { throw takenURL }
        members[index].peerURLs = line.sortedPeerURLs
    }

    static let memberPromoted = ofMember("promoted in") { _, members, index in
        guard members[index].isLearner else { throw rejection("can only promote a learner member") }
        members[index].isLearner = false
    }

    static let memberRemoved = ofMember("removed from") { _, members, index in members.remove(at: index) }

    static let leaderMoved = Reply(
        check: { line, cluster in
            let id = try line.memberID()
            for endpoint in cluster.client.endpoints {
                let status = try await cluster.client.status(of: endpoint, options: cluster.options)
                guard status.leader == status.memberID else { continue }
                guard try await cluster.client.memberList().members.contains(where: { $0.id == id && !$0.isLearner })
                else { throw rejection("bad leader transferee") }
                return Prepared(json: { _ in .object([]) })
            }
            throw ValidationError("no leader endpoint given")
        },
        lines: { _, run in
            let old = run.cluster?.leader ?? ""
            let new = if case .leader(let member)? = run.madeChanges.last { member.id } else { old }
            return ["Leadership transferred from \(old) to \(new)"]
        })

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
    /// - Parameter apply: makes that change to the member list. The endpoint may be gone afterwards.
    private static func ofMember(
        _ verb: String, mustChange: Bool = true,
        apply: @escaping @Sendable (EtcdctlLine, inout [Member], Int) throws -> Void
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
                        return [run.sentence(about: member.id, verb)]
                    default: continue
                    }
                }
                return mustChange ? nil : [run.sentence(about: line.operands[0], verb)]
            })
    }
}

extension EtcdctlLine {
    fileprivate var sortedPeerURLs: [String] { ConnectionSettings.list(self["peer-urls"] ?? "").sorted() }

    fileprivate func memberID() throws -> UInt64 {
        guard let id = UInt64(operands[0], radix: 16) else {
            throw ValidationError("the member ID must be hexadecimal")
        }
        return id
    }
}

extension RunRecord {
    fileprivate var newMember: String { if case .text(let id)? = result("id") { id } else { "" } }

    fileprivate func sentence(about member: String, _ verb: String) -> String {
        "Member \(EtcdctlText.padded(member)) \(verb) cluster \(EtcdctlText.padded(cluster?.id ?? ""))"
    }
}
