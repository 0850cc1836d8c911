import EtcdClient
import PlaybookJobs
import PlaybookLanguage

/// The changes of the cluster that a script gets although a guard has objected. See ``Gate``.
extension DirectWrite {
    func addMember(_ line: EtcdctlLine) async throws {
        let added = try await client.memberAdd(peerURLs: line.sortedPeerURLs, isLearner: line.has("learner"))
        let members = added.members.flatMap { member in
            member.peerURLs.map { "\(member.id == added.member.id ? line.operands[0] : member.name)=\($0)" }
        }
        let sentence = Reply.sentence(about: Self.hex(added.member.id), "added to", Self.hex(added.header.clusterID))
        try direct.show(
            [sentence, ""] + Reply.variables(ofNewMember: line, among: members.joined(separator: ",")),
            ["header": added.header.json, "member": added.member.json, "members": .array(added.members.map(\.json))])
    }

    /// A change of the member that the first operand names.
    func changeMember(
        _ line: EtcdctlLine, _ verb: String, _ change: (EtcdClient, UInt64) async throws -> MemberListResponse
    ) async throws {
        let id = try line.memberID()
        let list = try await change(client, id)
        try direct.show(
            [Reply.sentence(about: Self.hex(id), verb, Self.hex(list.header.clusterID))],
            ["header": list.header.json, "members": .array(list.members.map(\.json))])
    }

    func moveLeader(to id: UInt64) async throws {
        let leader = try await direct.leader()
        _ = try await client.moveLeader(to: id, through: leader.endpoint)
        try direct.show(["Leadership transferred from \(Self.hex(leader.id)) to \(Self.hex(id))"], [:])
    }

    func compact(_ request: CompactRequest) async throws {
        _ = try await client.compact(request)
        try direct.write(["compacted revision \(request.revision)"])
    }

    func disarmAlarms() async throws {
        let alarms = try await client.disarm().alarms
        try direct.show(
            alarms.map { "memberID:\($0.memberID) alarm:\($0.kind) " }, ["alarms": .array(alarms.map(\.json))])
    }

    /// One member after the other. A member may still be blocked after a timeout, so the next one is not begun then.
    func defragment(allMembers: Bool) async throws {
        var failure: ScriptForm.Failure?
        for target in try await direct.targets(ofAllMembers: allMembers) {
            do throws(EtcdError) {
                try await client.defragment(target.endpoint)
            } catch {
                failure = Reply.failedDefragmentation(of: target.name, error)
                guard error.outcome != .unknown else { break }
                continue
            }
            try direct.write([Reply.finished(target.name)])
        }
        if let failure { throw failure }
    }

    private static func hex(_ id: UInt64) -> String { String(id, radix: 16) }
}

extension DirectRead {
    /// The leader, which must be at one of the endpoints.
    func leader() async throws -> (id: UInt64, endpoint: EtcdEndpoint) {
        for endpoint in client.endpoints {
            let status = try await client.status(of: endpoint, options: options)
            if status.isLeader { return (status.memberID, endpoint) }
        }
        throw UsageError("no leader endpoint given")
    }
}
