import BackupStorage
import ClusterBackup
import ClusterObservation
import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookActions
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

/// Real servers are the judge: a plan against their recorded state is their own plan, or says what it does not know.
@Suite("Plans against recorded states, compared with live ones", .startsProcesses)
struct RecordedPlansOnClusters {
    /// What a reviewer sees of a step.
    private struct Seen: Equatable {
        var status: StepRecord.Status
        var effects: [String]
        var guards: [String]
        var outputs: [RecordedOutput]
        var error: String?
        var notes: [String]

        init(_ step: StepRecord, withGuards: Bool) {
            status = step.status
            // Each look at the members adds to their logs, which moves the sizes of their databases.
            func steady(_ text: String) -> String {
                text.replacing(/\d+KiB|(estimate|reclaim): Optional\(.*?\)/, with: "SIZE")
            }
            effects = step.effects.map {
                steady("\($0.id) \($0.kind) \($0.change) \($0.before ?? "") \($0.after ?? "") \($0.outcome)")
            }
            guards = withGuards ? step.guards.map { "\($0.name) \($0.ruling)" } : []
            // These have the response times of the members.
            outputs = step.outputs.filter { $0.name != "members" }
            error = step.error?.message
            // Only a plan without the cluster says what an unknown step intends.
            notes = step.status == .undetermined ? [] : step.notes.texts.map(steady)
        }
    }

    private enum Trouble: CaseIterable { case none, memberDown, authentication }

    @Test("Random playbooks on random clusters", arguments: Trouble.allCases)
    private func random(trouble: Trouble) async throws {
        var random = SeededGenerator(seed: UInt64(53 + (Trouble.allCases.firstIndex(of: trouble) ?? 0)))
        let folder = try TemporaryFolder()
        var compared = 0
        var unknown = 0
        try await withEtcdCluster(.three) { cluster in
            var configuration = cluster.clientConfiguration
            if trouble == .memberDown { try await cluster.followers()[0].kill() }
            if trouble == .authentication {
                try await withEtcdClient(configuration) { client in
                    _ = try await client.roleAdd("root")
                    _ = try await client.userAdd("root", password: "root-password")
                    _ = try await client.userGrantRole("root", role: "root")
                    _ = try await client.authEnable()
                }
                configuration.username = "root"
                configuration.password = "root-password"
            }
            try await withEtcdClient(configuration) { client in
                var live = PlaybookSession(client: client, catalog: .all, secrets: ["P": "a-long-password"])
                live.version = 2
                for round in 0..<2 {
                    try await RandomPlaybook.change(client, &random)
                    var sources = try await states(live, folder)
                    for number in 0..<30 {
                        let steps = try RandomPlaybook.steps(folder, withMembers: number < 5, &random)
                        var problems: [String] = []
                        // On a busy host, a link can seem to be missing in one observation and not in the next.
                        for attempt in 0..<3 where attempt == 0 || !problems.isEmpty {
                            if attempt > 0 { sources = try await states(live, folder) }
                            problems = try await differences(steps, live, sources, &compared, &unknown)
                        }
                        #expect(problems == [], "round \(round), playbook \(number):\n\(steps)")
                    }
                }
            }
        }
        #expect(compared > 2 * unknown && unknown > 5, "\(compared) steps were compared, and \(unknown) are unknown")
    }

    /// The state of a file of `record-state`, and that of a snapshot.
    private func states(_ live: PlaybookSession, _ folder: TemporaryFolder) async throws -> [RecordedState] {
        let path = folder.file("state.yaml")
        let snapshot = folder.file("snapshot.db")
        let run = try await live.run(
            """
            - {action: record-state, with: {to: \(path), prefixes: [/a/, /b/, /a/1]}}
            - {action: snapshot, with: {to: \(snapshot), overwrite: true}}
            """)
        try #require(run.verdict == .done, "\(run.problems)")
        let text = try #require(readFile(path, limit: 1 << 20))
        #expect(!text.contains("secret-value") && !text.contains("-password"))
        let state = try RecordedState(Array(text.utf8), name: path)
        #expect(state.text == text)
        #expect(try await JSONSchemaCheck.problems(in: [state.fields.text], against: "state.schema.json") == [])
        let backup = try await OpenedBackup.open(BackupSource(snapshot, BackupReader(BackupStores(environment: [:]))))
        return [state, try await RecordedState(backup, taken: .now())]
    }

    private func differences(
        _ steps: String, _ live: PlaybookSession, _ states: [RecordedState], _ compared: inout Int, _ unknown: inout Int
    ) async throws -> [String] {
        let started = Timestamp.now()
        let planned = try await live.plan(steps, started: started, isOnlyPlanned: true)
        let truth = planned.record
        var problems: [String] = []
        for var state in states {
            // Which of two equal members takes over as leader depends on what was measured at that instant.
            for (index, member) in (state.view?.members ?? []).enumerated() {
                guard let now = planned.plan.view?.member(member.id), let status = now.status else { continue }
                state.view?.members[index].disk = now.disk
                state.view?.members[index].status?.latency = status.latency
                state.view?.members[index].status?.raftIndex = status.raftIndex
                state.view?.members[index].status?.raftAppliedIndex = status.raftAppliedIndex
            }
            // Neither a cluster nor a secret is there.
            var session = live
            session.recorded = state
            session.secrets = [:]
            let plan = try await session.plan(steps, started: started, isOnlyPlanned: true).record
            var isKnown = true
            for (real, recorded) in zip(truth.steps, plan.steps) {
                let words = (recorded.notes.texts + [recorded.error?.message ?? ""]).joined()
                guard !words.contains("the recorded state does not contain") else {
                    isKnown = false
                    unknown = unknown + 1
                    if real.status == .failed || real.status == .refused || real.action == StepRecord.groupAction {
                        break
                    }
                    continue
                }
                guard isKnown || recorded.status == .planned else { continue }
                compared += 1
                let expected = Seen(real, withGuards: state.view != nil)
                let found = Seen(recorded, withGuards: state.view != nil)
                if expected != found {
                    problems.append("live: \(expected)\nrecorded: \(found)".replacing("PlaybookRecord.", with: ""))
                }
            }
            if isKnown,
                truth.steps.count != plan.steps.count || truth.verdict != plan.verdict || truth.changed != plan.changed
                    || truth.confirmation != plan.confirmation
            {
                problems.append("live: \(truth.problems)\nrecorded: \(plan.problems)")
            }
            if truth.changed == true, plan.changed != true { problems.append("a change is not announced") }
        }
        var offline = live
        offline.isOffline = true
        offline.secrets = [:]
        let intent = try await offline.plan(steps, started: started, isOnlyPlanned: true).record
        if truth.steps.contains(where: { $0.effects.contains { $0.kind == .destructive } }), intent.error == nil,
            intent.confirmation != .name
        {
            problems.append("the offline plan does not announce the confirmation")
        }
        return problems
    }
}

/// Changes and steps around few names, so that they often meet. The prefix /c/ is not recorded.
private enum RandomPlaybook {
    private static let values = ["1", "2", "secret-value", "secret-valuf", ""]

    private static func key(_ random: inout SeededGenerator) -> String {
        pick(["/a/", "/a/", "/a/", "/b/", "/b/", "/c/"], &random) + pick(["1", "10", "2", "é ${x}"], &random)
    }

    private static func pick<Item>(_ items: [Item], _ random: inout SeededGenerator) -> Item {
        items[Int.random(in: items.indices, using: &random)]
    }

    static func change(_ client: EtcdClient, _ random: inout SeededGenerator) async throws {
        _ = try? await client.leaseGrant(ttl: 36_000, id: 0x71)
        // A recorded state cannot tell that a lease has no keys, which would let a defragmentation keep the leader.
        _ = try await client.put(PutRequest(key: Array("/c/held".utf8), value: [], lease: 0x71))
        for _ in 0..<9 {
            _ = try await client.put(
                PutRequest(
                    key: Array(key(&random).utf8), value: Array(pick(values, &random).utf8),
                    lease: pick([0, 0, 0, 0x71], &random)))
        }
        let revision = try await client.put(PutRequest(key: Array("/b/".utf8) + [0xFF, 0], value: [0xFF])).header
            .revision
        if Bool.random(using: &random) {
            _ = try await client.compact(CompactRequest(revision: revision - 4, physical: true))
        }
        let user = pick(["ann", "no"], &random)
        let role = pick(["app", "007"], &random)
        _ = try? await client.userAdd(user, password: "a-long-password")
        _ = try? await client.roleAdd(role)
        _ = try await client.userGrantRole(user, role: role)
        for range in [KeyRange.prefix("/a/"), .key("/b/1"), .all, .range("/a/", "/c")] where Bool.random(using: &random)
        {
            _ = try await client.roleGrantPermission(
                role, Permission(pick([.read, .write, .readWrite], &random), range))
        }
    }

    static func steps(_ folder: TemporaryFolder, withMembers: Bool, _ random: inout SeededGenerator) throws -> String {
        let steps = try (0..<Int.random(in: 1...3, using: &random)).map {
            try step(folder.file("keys-\($0).json"), &random)
        }
        return ((withMembers ? [ofMembers(&random), ofMembers(&random)] : []) + steps).map { "- {action: \($0)}" }
            .joined(separator: "\n")
    }

    private static func ofMembers(_ random: inout SeededGenerator) -> String {
        let member = pick(["m1", "m2", "m3"], &random)
        return pick(
            [
                "defragment, with: {min-reclaim: 0B}", "move-leader, with: {to: \(member)}",
                "member-remove, with: {member: \(member)}",
                "member-add, with: {name: m4, peer-urls: ['http://127.0.0.1:1'], learner: false}",
                "restart, timeout: 1h",
                "check-health, on-failure: continue", "check-hash, on-failure: continue",
                "alarm-disarm, with: {alarm: NOSPACE}",
                "defragment, for-each: members, with: {members: ['id:${{ member.id }}']}",
            ], &random)
    }

    private static func step(_ file: String, _ random: inout SeededGenerator) throws -> String {
        func key() -> String { "{hex: '\(Array(Self.key(&random).utf8).map { String($0, radix: 16) }.joined())'}" }
        let first = key()
        let second = key()
        let value = "'\(pick(values, &random))'"
        let prefix = pick(["/a/", "/b/", "/a/1", "/c/", "/"], &random)
        let lease = pick(["'71'", "'72'"], &random)
        let user = pick(["ann", "'no'"], &random)
        let role = pick(["app", "'007'"], &random)
        let pairs = ["1", "10", "2"].filter { _ in Bool.random(using: &random) }.map {
            "\"/a/\($0)\": \"\(pick(values, &random))\""
        }
        try writeFile(file, Array("{\(pairs.joined(separator: ", "))}".utf8))
        let compare = pick(
            [
                "value: {eq: \(value)}", "value: {ne: \(value)}", "value: {gt: \(value)}", "version: {gt: 1}",
                "create-revision: {eq: 0}",
            ], &random)
        return pick(
            [
                "put, with: {key: \(first), value: \(value)}", "put, with: {key: \(first), value: \(value)}",
                "put, with: {key: \(first), value: \(value), always: true}",
                "put, with: {key: \(first), value: \(value), only-if: absent}",
                "put, with: {key: \(first), value: \(value), lease: \(lease)}",
                "put, with: {key: \(first), ignore-value: true}",
                "put, with: {key: {hex: 2f622fff00}, value: {hex: \(pick(["ff", "fe"], &random))}}",
                "delete, with: {key: \(first)}", "delete, with: {prefix: \(prefix)}",
                "get, with: {prefix: \(prefix), limit: 2}",
                "get, show-values: true, with: {key: \(first)}", "get, with: {prefix: \(prefix), revision: 8}",
                "import, with: {from: \(file)}", "import, with: {from: \(file), existing: fail}",
                "sync, with: {prefix: /a/, from: \(file), allow-empty: true}",
                "rename, with: {prefix: /a/, to: /b/}",
                "txn, with: {if: [{key: \(first), \(compare)}], then: [{put: {key: \(second), value: \(value)}}], else: [{delete: {prefix: \(prefix)}}]}",
                "txn, with: {if: [{prefix: \(prefix), \(compare)}], then: [{put: {key: \(second), value: \(value)}}]}",
                "compact, with: {keep-revisions: \(pick([1, 6, 1000], &random))}", "lease-revoke, with: {id: \(lease)}",
                "user-add, with: {user: \(user), password: {env: P}}", "user-delete, with: {user: \(user)}",
                "user-grant-role, with: {user: \(user), role: \(role)}", "role-delete, with: {role: \(role)}",
                "role-grant-permission, with: {role: \(role), read: {prefix: /a/}}", "auth-list",
            ], &random)
    }
}
