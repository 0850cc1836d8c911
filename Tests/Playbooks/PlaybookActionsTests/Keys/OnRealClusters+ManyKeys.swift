import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    /// The tests take turns: etcd applies one write at a time, and a request that waits for too long times out.
    @Suite("Many keys and large values", .serialized, .cluster(.patient, on: [.v35]))
    struct ManyKeys {}
}

extension ClusterOptions {
    /// One member that gives up on a request after 9 s: etcd waits for 5 s and two election timeouts.
    static let patient: ClusterOptions = {
        var options = one
        options.election = .seconds(2)
        return options
    }()
}

extension OnRealClusters.ManyKeys {
    /// Writes keys such as `prefix10007`.
    private static func fill(_ client: EtcdClient, _ prefix: String, _ count: Int, bytes: Int = 1) async throws {
        let value = [UInt8](repeating: 0x78, count: bytes)
        let size = min(128, max(1, (1 << 20) / bytes))
        for start in stride(from: 0, to: count, by: size) {
            let puts = (start..<min(start + size, count)).map { number in
                Txn.Operation.put(PutRequest(key: Array("\(prefix)\(100_000 + number)".utf8), value: value))
            }
            try await client.txn(Txn(then: puts))
        }
    }

    @Test("get returns every key in order, with and without a limit")
    func get() async throws {
        try await OnRealClusters.onCluster(of: .v35) { session in
            try await Self.fill(session.client, "n1/", 700)
            let expected = (0..<700).map { RecordedValue.text("n1/\(100_000 + $0)") }
            let all = try await session.run("- action: get\n  with: {prefix: n1/}")
            #expect(all.output("keys") == .list(expected), "\(all.problems)")
            #expect(all.output("values") == .list(expected.map { _ in .hidden(1) }))
            let some = try await session.run("- action: get\n  with: {prefix: n1/, limit: 120, keys-only: true}")
            #expect(some.output("keys") == .list(Array(expected.prefix(120))))
            #expect(some.output("count") == .integer(700))
            #expect(some.output("values") == .list([]))
        }
    }

    @Test("Values are read in parts, also if they are much larger than those before them")
    func largeValues() async throws {
        try await OnRealClusters.onCluster(of: .v35) { session in
            try await Self.fill(session.client, "n2/a", 600)
            try await Self.fill(session.client, "n2/b", 40, bytes: 1 << 20)
            let run = try await session.run(
                "- {id: read, action: get, with: {prefix: n2/}}\n"
                    + "- {action: assert, with: {that: [\"len(steps.read.outputs.values) == 640\"]}}\n"
                    + "- {action: mirror, with: {prefix: n2/, to-prefix: n3/}}")
            #expect(run.verdict == .done, "\(run.problems)")
            let copied = try await session.client.get(GetRequest(.prefix("n3/"))).keyValues
            #expect(copied.count == 640 && copied.reduce(0) { $0 + $1.value.count } == 600 + 40 << 20)
        }
    }

    @Test("The time limit of a step replaces the one for requests when a range is read or deleted")
    func slowRequests() async throws {
        let cluster = try TestCluster.of(.v35)
        let proxy = try FaultProxy(to: cluster.endpoints[0])
        var configuration = EtcdConfiguration(endpoints: [proxy.url])
        configuration.requestTimeout = .seconds(1)
        try await withEtcdClient(configuration) { client in
            try await Self.fill(client, "n4/", 3)
            for (limit, verdict) in [("", Verdict.failed), ("\n  timeout: 1m", .done)] {
                var planned = try await PlaybookSession(client: client).plan(
                    "- action: get\n  with: {prefix: n4/}\(limit)")
                planned.setting.log = RunLog { event in
                    if case .stepStarted = event { proxy.faults = .delayed(.milliseconds(700)) }
                }
                let run = await planned.run()
                proxy.heal()
                #expect(run.verdict == verdict, "\(limit): \(run.problems)")
            }
        }
    }

    @Test("More than 100,000 keys are deleted in several transactions, and counted together")
    func deletion() async throws {
        try await OnRealClusters.onCluster(of: .v35) { session in
            try await Self.fill(session.client, "n5/", 100_001)
            let run = try await session.run("- action: delete\n  with: {prefix: n5/, expect-count: 100001}")
            #expect(run.verdict == .done, "\(run.problems)")
            #expect(run.output("deleted") == .integer(100_001))
            #expect(run.steps[0].effects.map(\.outcome) == [.done])
            #expect(run.steps[0].notes.contains { $0.contains("several transactions") })
            let after = try await session.client.get(GetRequest(.prefix("n5/")))
            #expect(after.count == 0)
            guard case .integer(let last)? = run.output("revision") else { throw CancellationError() }
            var beforeLast = GetRequest(.prefix("n5/"))
            beforeLast.revision = last - 1
            beforeLast.countOnly = true
            #expect(try await session.client.get(beforeLast).count < 100_001)
        }
    }

    @Test(
        "A change that is stopped between two of its transactions is not called done",
        arguments: [
            ("delete", "{prefix: n6/}", 100_001), ("rename", "{prefix: n6/, to: n7/}", 300),
            ("mirror", "{prefix: n6/, to-prefix: n7/}", 300),
        ])
    func stoppedInParts(action: String, arguments: String, count: Int) async throws {
        try await OnRealClusters.onCluster(of: .v35) { session in
            var session = session
            session.version = 2
            let old = "n6\(action)/"
            let new = "n7\(action)/"
            try await Self.fill(session.client, old, count)
            let own = arguments.replacing("n6/", with: old).replacing("n7/", with: new)
            var planned = try await session.plan("- {action: \(action), with: \(own)}")
            planned.setting.log = RunLog { event in
                if case .effectEnded = event { withUnsafeCurrentTask { $0?.cancel() } }
            }
            let step = await Task { [planned] in await planned.run() }.value.steps[0]
            var request = GetRequest(.prefix(action == "delete" ? old : new))
            request.countOnly = true
            let found = Int(try await session.client.get(request).count)
            #expect((1..<count).contains(found))
            let parts = step.effects.filter { $0.id.hasSuffix(":part") }
            let rest = step.effects.filter { !$0.id.hasSuffix(":part") }
            #expect(step.changed && !rest.isEmpty && rest.allSatisfy { $0.outcome == .failed })
            #expect(parts.map(\.change) == rest.map(\.change) && parts.allSatisfy { $0.outcome == .done })
            let note = try #require(step.notes.first { $0.hasPrefix("only some of the keys were changed") })
            if action == "delete" { #expect(note.text.hasSuffix(": \(count - found) deleted")) }
            try await session.client.delete(DeleteRequest(.prefix(old)))
        }
    }
}
