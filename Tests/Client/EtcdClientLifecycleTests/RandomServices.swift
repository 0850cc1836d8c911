import EtcdClient
import EtcdClientLifecycle
import EtcdConcurrency
import EtcdRecipes
import EtcdSandbox
import TestSupport
import Testing

/// What the services have seen and done.
private final class Evidence: Sendable {
    let states = Log<(revision: Int64, values: [String: Int])>()
    let terms = Log<Leadership>()
}

/// A program with a cache, a registration and a leader, behind a proxy of its own.
private struct Instance {
    let name: String
    let proxy: FaultProxy
    let cache: EtcdCache<Int>
    let program: Program

    init(_ name: String, _ configuration: EtcdConfiguration, _ evidence: Evidence) throws {
        self.name = name
        proxy = try FaultProxy(to: configuration.endpoints[0])
        var configuration = configuration
        configuration.endpoints = [proxy.url]
        let client = try EtcdClient(configuration)
        let cache = EtcdCache<Int>(client, prefix: "config/", report: { _ in })
        self.cache = cache
        let follower = Job {
            var values: [String: Int] = [:]
            try await cache.follow { changes in
                values.merge(changes.updated) { $1 }
                for name in changes.removed { values[name] = nil }
                evidence.states.add((changes.revision, values))
                let snapshot = cache.snapshot
                evidence.states.add((snapshot.revision, snapshot.values))
                // Changes are merged meanwhile.
                try? await Task.sleep(for: .milliseconds(20))
            }
        }
        let registration = EtcdRegistration(
            client, target: "shop", name: name, address: name, ttl: .seconds(3), report: { _ in })
        let leader = EtcdLeader(client, name: "election", value: name, ttl: .seconds(3), report: { _ in }) { term in
            evidence.terms.add(term)
            while true {
                try await client.writeFenced(by: term)
                try await Task.sleep(for: .milliseconds(100))
            }
        }
        program = CallOptions.$leaving.withValue(.timeout(.seconds(60))) {
            Program(client, [cache, follower, registration, leader])
        }
    }
}

extension EtcdClient {
    /// Each write has a key of its own, so that etcd's revisions show their order.
    @discardableResult
    fileprivate func writeFenced(by term: Leadership) async throws -> Bool {
        let put = Txn.Operation.put("fenced/\(UInt64.random(in: 0 ... .max))", "\(term.revision)")
        return try await txn(Txn(if: [term.isLeader], then: [put])).succeeded
    }
}

/// Disturbs three services at random, and compares what they have seen and done with etcd.
private struct Fleet {
    let cluster: EtcdCluster
    let configuration: EtcdConfiguration
    /// The only writer of the configuration. It is never cut off.
    let judge: EtcdClient
    var random: SeededGenerator
    let evidence = Evidence()
    var instances: [Instance] = []
    /// The prefix after each of its changes, as etcd has returned it.
    var history: [(revision: Int64, texts: [String: String])] = [(0, [:])]
    var lastNumber = 0

    enum Trouble: CaseIterable {
        case restart, compaction, expiredTokens, cancellation, shutdown, outage, revocation, deletion
    }

    mutating func play() async throws {
        for _ in 0..<3 { instances.append(try start()) }
        try await settle()
        for trouble in Trouble.allCases.shuffled(using: &random) {
            try await write()
            try await cause(trouble, at: random.number(0...2))
            try await write()
            if !random.once(in: 3) { try await settle() }
        }
        try await settle()
        for instance in instances { try await stop(instance) }
        for term in evidence.terms.all { #expect(try await !judge.writeFenced(by: term)) }
        judgeStates()
        let writes = try await judge.get(prefix: "fenced/").keyValues.sorted { $0.modRevision < $1.modRevision }
        let terms = writes.compactMap { Int64($0.valueText) }
        #expect(!terms.isEmpty && terms == terms.sorted(), "a former leader has written")
    }

    private mutating func start() throws -> Instance {
        lastNumber += 1
        return try Instance("pod-\(lastNumber)", configuration, evidence)
    }

    private mutating func cause(_ trouble: Trouble, at index: Int) async throws {
        let instance = instances[index]
        switch trouble {
        case .restart:
            let member = cluster.members[0]
            await member.terminate(within: .milliseconds(random.number(0...500)))
            try await member.start()
            try await cluster.waitUntilHealthy()
            try await eventually("the judge is connected") { (try? await judge.get(prefix: "none")) != nil }
        case .compaction:
            instance.proxy.refuse()
            try await write()
            try await compact()
            instance.proxy.heal()
        case .expiredTokens: try await cluster.waitUntilTokensExpire(user: "root", password: "secret")
        case .cancellation, .shutdown:
            try await eventually("the group runs") { instance.cache.isReady }
            if trouble == .shutdown { try await stop(instance) } else { await instance.program.cancel() }
            instance.proxy.stop()
            instances[index] = try start()
        case .outage:
            instance.proxy.refuse()
            try await eventually("the leases have expired") { try await keys(of: instance).isEmpty }
            try await write()
            if random.once(in: 2) { try await compact() }
            instance.proxy.heal()
        case .revocation: for pair in try await keys(of: instance) { _ = try? await judge.leaseRevoke(pair.lease) }
        case .deletion: for pair in try await keys(of: instance) { try await judge.delete(pair.key) }
        }
    }

    private func compact() async throws {
        try await judge.compact(CompactRequest(revision: judge.put("filler", "").header.revision))
    }

    /// Writes some transactions of several keys, with deletions and typing mistakes. Former leaders try to write, too.
    private mutating func write() async throws {
        for _ in 0..<random.number(1...4) {
            var operations: [Txn.Operation] = []
            for name in ["a", "b", "c", "d", "e"].shuffled(using: &random).prefix(random.number(1...4)) {
                lastNumber += 1
                let text = random.once(in: 5) ? "\(lastNumber)x" : "\(lastNumber)"
                operations.append(random.once(in: 4) ? .delete("config/" + name) : .put("config/" + name, text))
            }
            let revision = try await judge.txn(Txn(then: operations)).header.revision
            let pairs = try await judge.get(prefix: "config/", revision: revision).keyValues
            let texts = pairs.map { (String($0.keyText.dropFirst("config/".count)), $0.valueText) }
            history.append((revision, Dictionary(uniqueKeysWithValues: texts)))
        }
        for term in evidence.terms.all { try await judge.writeFenced(by: term) }
    }

    /// The registration and the candidacy.
    private func keys(of instance: Instance) async throws -> [KeyValue] {
        let candidates = try await judge.get(prefix: "election/").keyValues.filter { $0.valueText == instance.name }
        let address = try await judge.get("shop/" + instance.name)
        return candidates + [address].compactMap(\.self)
    }

    private func stop(_ instance: Instance) async throws {
        try await instance.program.shutDown()
        #expect(try await keys(of: instance).map(\.keyText) == [], "\(instance.name) has stopped")
        instance.proxy.stop()
    }

    /// Waits until the living services, and only they, are registered and up to date, and one of them works.
    private func settle() async throws {
        let names = instances.map { "shop/" + $0.name }.sorted()
        try await eventually("\(names) are registered") {
            try await judge.get(prefix: "shop/").keyValues.map(\.keyText) == names
        }
        let revision = try await judge.put("filler", "").header.revision
        for instance in instances {
            try await instance.cache.wait(forRevision: revision)
            let snapshot = instance.cache.snapshot
            #expect(snapshot.revision >= revision)
            evidence.states.add((snapshot.revision, snapshot.values))
        }
        try await eventually("a leader works") {
            try await judge.get(prefix: "fenced/").keyValues.contains { $0.modRevision > revision }
        }
    }

    private func judgeStates() {
        for state in evidence.states.all {
            let past = history.filter { $0.revision <= state.revision }.map(\.texts)
            let texts = past.last ?? [:]
            for name in Set(texts.keys).union(state.values.keys) {
                let found = state.values[name]
                var allowed = [texts[name].flatMap { Int($0) }]
                // The cache keeps the last good value that it has seen, and an outage can hide some from it.
                if texts[name]?.hasSuffix("x") == true { allowed += past.map { $0[name].flatMap { Int($0) } } }
                #expect(allowed.contains(found), "\(name) at revision \(state.revision), where etcd has \(texts)")
            }
        }
    }
}

extension OnClusters {
    @Suite("Services under random troubles", .startsProcesses, .serialized)
    struct RandomServices {
        @Test(
            "Caches show true states, services return, former leaders cannot write, and stopped services leave no key",
            arguments: Repetitions.first(1, of: 1...12 as ClosedRange<UInt64>))
        func random(seed: UInt64) async throws {
            try await OnClusters.withLogins(tokenTTL: "5s") { cluster, configuration in
                try await withEtcdClient(configuration) { judge in
                    var fleet = Fleet(
                        cluster: cluster, configuration: configuration, judge: judge,
                        random: SeededGenerator(seed: seed))
                    try await fleet.play()
                }
            }
        }
    }
}
