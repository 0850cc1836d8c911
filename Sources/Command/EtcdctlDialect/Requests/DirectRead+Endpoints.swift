import EtcdClient
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// The commands `endpoint` and `member list` of etcdctl. Those of `endpoint` print what responds, and then fail if an
/// endpoint did not.
extension DirectRead {
    /// Each endpoint that has failed has had its line, and etcdctl adds no other.
    struct EndpointsFailed: Error {}

    /// An endpoint, and its name in the output.
    typealias Target = (name: String, endpoint: EtcdEndpoint)

    /// The client's endpoints as they were typed, or the client URLs of all members.
    func targets(ofAllMembers: Bool) async throws -> [Target] {
        guard !ofAllMembers else {
            do {
                return try await memberList().members.flatMap(\.clientURLs).map { ($0, try EtcdEndpoint($0)) }
            } catch let error as EtcdError where isForScripts {
                throw SessionFailure(
                    .failed, "failed to fetch endpoints from etcd cluster member list: " + error.asInEtcdctl)
            }
        }
        let names = typedEndpoints.count == client.endpoints.count ? typedEndpoints : client.endpoints.map { "\($0)" }
        return zip(names, client.endpoints).map { ($0, $1) }
    }

    /// etcdctl fails without a quorum. Under its own name, the tool then shows the list that one member knows.
    private func memberList() async throws -> MemberListResponse {
        try await client.memberList(linearizable: isForScripts)
    }

    func members() async throws {
        let found = try await memberList()
        guard printer.format != .fields else { return try write(found.header.fields + found.members.flatMap(\.fields)) }
        if printer.format == .json, printer.isHex { return try write([found.hexadecimalJSON.line]) }
        let rows = found.members.map { member -> [String] in
            [
                String(member.id, radix: 16), member.name.isEmpty ? "unstarted" : "started", member.name,
                member.peerURLs.joined(separator: ","), member.clientURLs.joined(separator: ","), "\(member.isLearner)",
            ]
        }
        try show(
            ["ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER"], rows,
            .message(["header": found.header.json, "members": .array(found.members.map(\.json))]))
    }

    func health(ofAllMembers: Bool) async throws {
        let targets = try await targets(ofAllMembers: ofAllMembers)
        let results = await concurrently(targets.map(\.endpoint)) { [client, options] endpoint in
            await Self.health(of: client.pinned(to: endpoint), options)
        }
        var rows: [[String]] = []
        var list: [JSONValue] = []
        for (name, (took, problem)) in zip(targets.map(\.name), results) {
            rows.append([name, "\(problem == nil)", took, problem ?? ""])
            var fields: [(name: String, value: JSONValue)] = [
                ("endpoint", .string(name)), ("health", .bool(problem == nil)), ("took", .string(took)),
            ]
            if let problem { fields.append(("error", .string(problem))) }
            list.append(.object(fields))
            guard printer.format == .simple else { continue }
            if let problem {
                complain("\(name) is unhealthy: failed to commit proposal: \(problem)")
            } else {
                try write(["\(name) is healthy: successfully committed proposal: took = \(took)"])
            }
        }
        if printer.format != .simple { try show(["ENDPOINT", "HEALTH", "TOOK", "ERROR"], rows, .array(list)) }
        if results.contains(where: { $0.problem != nil }) { throw SessionFailure(.failed, "unhealthy cluster") }
    }

    private static func health(of member: EtcdClient, _ options: CallOptions) async -> (took: String, problem: String?)
    {
        let start = ContinuousClock.now
        var problem: String?
        do throws(EtcdError) { _ = try await member.get(GetRequest(key: "health"), options: options) } catch {
            // A member asks the leader before it checks the permission.
            if error.code != .permissionDenied { problem = error.asInEtcdctl }
        }
        let took = EtcdctlText.duration(start.duration(to: .now))
        guard problem == nil else { return (took, problem) }
        guard let alarms = try? await member.alarms(options: options).alarms else {
            return (took, "Unable to fetch the alarm list")
        }
        return (took, alarms.isEmpty ? nil : "Active Alarm(s): " + alarms.map { "\($0.kind) " }.joined())
    }

    func status(ofAllMembers: Bool) async throws {
        let (found, failure) = try await ask(for: "status", ofAllMembers) { [client, options] in
            try await client.status(of: $0, options: options)
        }
        let titles = [
            "ENDPOINT", "ID", "VERSION", "DB SIZE", "IS LEADER", "IS LEARNER", "RAFT TERM", "RAFT INDEX",
            "RAFT APPLIED INDEX", "ERRORS",
        ]
        let list = found.map {
            JSONValue.message(["Endpoint": .string($0), "Status": $1.json])
        }
        if printer.format == .fields {
            try write(found.flatMap { $1.fields(at: $0) })
        } else {
            try show(titles, found.map { [$0] + $1.cells }, .array(list))
        }
        if let failure { throw isForScripts ? EndpointsFailed() : failure }
    }

    func hashes(at revision: Int64, ofAllMembers: Bool) async throws {
        let (found, failure) = try await ask(for: "hash", ofAllMembers) { [client, options] in
            try await client.hashKV(of: $0, revision: revision, options: options)
        }
        let list = found.map { name, response in
            let fields = JSONValue.message([
                "header": response.header.json, "hash": .whole(response.hash),
                "compact_revision": .whole(response.compactRevision),
            ])
            return JSONValue.message(["Endpoint": .string(name), "HashKV": fields])
        }
        try show(["ENDPOINT", "HASH"], found.map { [$0, "\($1.hash)"] }, .array(list))
        if let failure { throw failure }
    }

    /// A script may ask a member that it has only just started, and etcdctl waits for that member.
    var options: CallOptions { CallOptions(waitsForReady: isForScripts) }

    private func ask<Response: Sendable>(
        for subject: String, _ ofAllMembers: Bool, _ call: @escaping @Sendable (EtcdEndpoint) async throws -> Response
    ) async throws -> (found: [(String, Response)], failure: (any Error)?) {
        let targets = try await targets(ofAllMembers: ofAllMembers)
        let results = await concurrently(targets.map(\.endpoint)) { endpoint -> Result<Response, any Error> in
            do { return .success(try await call(endpoint)) } catch { return .failure(error) }
        }
        var found: [(String, Response)] = []
        var failure: (any Error)?
        for (target, result) in zip(targets, results) {
            do { found.append((target.name, try result.get())) } catch {
                let reason = (error as? EtcdError)?.asInEtcdctl ?? "\(error)"
                complain("Failed to get the \(subject) of endpoint \(target.name) (\(reason))")
                failure = error
            }
        }
        return (found, failure)
    }

    private func show(_ titles: [String], _ rows: [[String]], _ json: JSONValue) throws {
        switch printer.format {
        case .json: try write([json.line])
        case .table: try write(EtcdctlText.table(titles, rows))
        case .simple, .fields: try write(rows.map { $0.joined(separator: ", ") })
        }
    }

    private func complain(_ line: String) { printer.output.console.show(line + "\n") }
}

extension EtcdError {
    /// The words that scripts look for. etcdctl keeps trying to connect, so it reports most outages as a timeout.
    var asInEtcdctl: String {
        if code == .leaseNotFound { return "etcdserver: requested lease not found" }
        let isOutage = code == .deadlineExceeded || family == .connection && !isFromServer && !isAboutTLSFile
        return isOutage ? "context deadline exceeded" : message
    }
}

extension MemberListResponse {
    /// With `--hex`, etcdctl 3.5.16 has other fields, and misspells one of them.
    fileprivate var hexadecimalJSON: JSONValue {
        func hex(_ id: UInt64) -> JSONValue { .string(String(id, radix: 16)) }
        func list(_ urls: [String]) -> JSONValue { urls.isEmpty ? .null : .texts(urls) }
        let head = JSONValue.object([
            ("cluster_id", hex(header.clusterID)), ("member_id", hex(header.memberID)),
            ("raft_term", .whole(header.raftTerm)),
        ])
        let rows = members.map { member in
            JSONValue.object([
                ("ID", hex(member.id)), ("name", .string(member.name)), ("peerURLs", list(member.peerURLs)),
                ("clientURLS", list(member.clientURLs)),
            ])
        }
        return .object([("header", head), ("members", .array(rows))])
    }
}

extension Member {
    fileprivate var fields: [String] {
        func lines(_ title: String, _ texts: [String]) -> [String] {
            texts.flatMap { KeyPrinter.fields([title: EtcdctlText.quoted($0.utf8)]) }
        }
        let addresses = lines("Name", [name]) + lines("PeerURL", peerURLs) + lines("ClientURL", clientURLs)
        return KeyPrinter.fields(["ID": id]) + addresses + KeyPrinter.fields(["IsLearner": isLearner]) + [""]
    }
}

extension Status {
    fileprivate var cells: [String] {
        [
            String(header.memberID, radix: 16), version, EtcdctlText.size(dbSize), "\(leader == header.memberID)",
            "\(isLearner)", "\(raftTerm)", "\(raftIndex)", "\(raftAppliedIndex)", errors.joined(separator: ", "),
        ]
    }

    /// The last three fields are those of etcd 3.6, and older servers leave them out.
    fileprivate var json: JSONValue {
        let downgrade = JSONValue.message([
            "enabled": .bool(downgradeTarget != nil), "targetVersion": .string(downgradeTarget ?? ""),
        ])
        return .message([
            "header": header.json, "version": .string(version), "dbSize": .whole(dbSize), "leader": .whole(leader),
            "raftIndex": .whole(raftIndex), "raftTerm": .whole(raftTerm), "raftAppliedIndex": .whole(raftAppliedIndex),
            "errors": .texts(errors), "dbSizeInUse": .whole(dbSizeInUse), "isLearner": .bool(isLearner),
            "storageVersion": .string(storageVersion), "dbSizeQuota": .whole(dbSizeQuota),
            "downgradeInfo": storageVersion.isEmpty && downgradeTarget == nil ? nil : downgrade,
        ])
    }

    fileprivate func fields(at name: String) -> [String] {
        let own = KeyPrinter.fields([
            "Version": EtcdctlText.quoted(version.utf8), "DBSize": dbSize, "Leader": leader, "IsLearner": isLearner,
            "RaftIndex": raftIndex, "RaftTerm": raftTerm, "RaftAppliedIndex": raftAppliedIndex,
            "Errors": "[\(errors.joined(separator: " "))]", "Endpoint": EtcdctlText.quoted(name.utf8),
        ])
        return header.fields + own + [""]
    }
}
