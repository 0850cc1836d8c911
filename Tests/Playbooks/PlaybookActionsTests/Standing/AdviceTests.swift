import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookEngine
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

extension OnRealClusters {
    /// Stops random playbooks at every call, and does what the last line says. etcd's history is the judge.
    @Suite("Following the advice after any interruption", .startsProcesses)
    struct Advice {
        @Test(
            "It leads to the result of an undisturbed run, or says to start a new one",
            arguments: Repetitions.first(3, of: UInt64(0)..<6))
        func briefly(number: UInt64) async throws {
            try await stopEverywhere(standingSeed &* 1_002 &+ number, oneIn: 3)
        }

        @Test("The same for many playbooks", arguments: 6..<30)
        func atLength(number: UInt64) async throws {
            try await stopEverywhere(standingSeed &* 1_002 &+ number, oneIn: 1)
        }

        @Test(
            "With calls and repeated entries, it leads to the result of the playbook written out",
            arguments: Repetitions.first(1, of: UInt64(0)..<12))
        func composed(number: UInt64) async throws {
            try await stopEverywhere(standingSeed &* 1_002 &+ number, oneIn: 3, isComposed: true)
        }

        /// - Parameter oneIn: the share of the reads to stop at.
        private func stopEverywhere(_ seed: UInt64, oneIn: Int, isComposed: Bool = false) async throws {
            try await withEtcdCluster(.one) { cluster in
                try await withEtcdClient(cluster.clientConfiguration) { client in
                    let invented = InventedPlaybook(seed: seed)
                    let playbook = isComposed ? invented.inBothForms.composed : invented
                    let server = GRPCTransport()
                    defer { server.shutdown() }
                    var random = SeededGenerator(seed: seed)
                    var calm = try await AdviceTrial(playbook, "calm/", cluster, client, server)
                    let (record, calls) = try await calm.run(stopping: nil)
                    try #require(record?.verdict == .done, "seed \(seed): \(record?.problems ?? "")\n\(playbook.steps)")
                    let expected = try await calm.writes()
                    if isComposed {
                        var written = try await AdviceTrial(
                            invented.inBothForms.written, "written/", cluster, client, server)
                        _ = try await written.run(stopping: nil)
                        try #require(try await written.writes() == expected, "seed \(seed):\n\(invented.steps)")
                    }
                    for (call, isChange) in calls.enumerated() where isChange || random.once(in: oneIn) {
                        for how in StoppingTransport.Stop.allCases where isChange || how.mattersForReads {
                            var trial = try await AdviceTrial(playbook, "\(call)-\(how)/", cluster, client, server)
                            let problems = try await trial.problems(
                                stopping: (call, how), compacting: random.once(in: 5), expecting: expected)
                            #expect(
                                problems.isEmpty,
                                "seed \(seed), \(how) at call \(call):\n\(playbook.steps)\n\(trial.story.joined(separator: "\n"))"
                            )
                        }
                    }
                }
            }
        }
    }
}

/// One run of a playbook, with all of its resumptions.
private struct AdviceTrial {
    private let playbook: InventedPlaybook
    private let prefix: String
    private let configuration: EtcdConfiguration
    private let client: EtcdClient
    private let server: GRPCTransport
    private let folder: TemporaryFolder
    private let journal = DyingJournal()
    /// The last revision whose changes are in `history`.
    private var revision: Int64
    /// The changes of the playbook: `key=value`, or the key alone for a deletion.
    private var history: [String] = []
    private(set) var story: [String] = []

    init(
        _ playbook: InventedPlaybook, _ prefix: String, _ cluster: EtcdCluster, _ client: EtcdClient,
        _ server: GRPCTransport
    ) async throws {
        self.playbook = playbook
        self.prefix = prefix
        self.client = client
        self.server = server
        configuration = cluster.clientConfiguration
        folder = try TemporaryFolder(prefix: "advice")
        for (name, pairs) in playbook.files {
            let lines = pairs.sorted { $0.key < $1.key }.map { "\"\(prefix)\($0.key)\": \"\($0.value)\"" }
            try Data("{\(lines.joined(separator: ", "))}".utf8).write(to: URL(filePath: folder.file(name + ".json")))
        }
        let puts = playbook.seeded.map { Txn.Operation.put(PutRequest(key: prefix + $0.key, value: $0.value)) }
        revision = try await client.txn(Txn(then: puts)).header.revision
    }

    /// Runs or resumes the playbook in one process.
    ///
    /// - Returns: its record, nil if it was killed; and for each of its calls, whether it can change something.
    mutating func run(
        stopping stop: (call: Int, how: StoppingTransport.Stop)?, assuming assumption: Assumption? = nil
    ) async throws -> (record: RunRecord?, calls: [Bool]) {
        // A block that is repeated as a whole is meant to write again what is missing.
        let isQuiet = playbook.repeatsBlocks && stop?.how == .lostRequest
        let transport = StoppingTransport(server, stopping: stop) { [self] in if !isQuiet { try await application() } }
        let steps = playbook.steps.replacing("@", with: prefix).replacing("#", with: folder.file(""))
        let called = playbook.called.mapValues { $0.replacing("#", with: folder.file("")) }
        let before = ParsedJournal(try journal.records)
        let record = try await withEtcdClient(configuration, over: transport) { [journal, playbook] client in
            var session = PlaybookSession(client: client)
            session.version = playbook.version
            session.included = called
            let (signals, signal) = AsyncStream.makeStream(of: Void.self)
            let process = Task { [session] in
                for await _ in signals {}
                let planned = try await session.plan(steps)
                var setting = planned.setting
                setting.journal = JournalOfProcess(lines: journal, process: transport)
                setting.history = before
                setting.consent.assumption = assumption
                return before == nil ? await Runner.run(planned.plan, setting) : await Runner.resume(setting)
            }
            transport.onSignal { process.cancel() }
            signal.finish()
            return try await process.value
        }
        story.append(transport.isDead ? "killed" : "\(record.problems) \(record.error?.help ?? "")")
        return (transport.isDead ? nil : record, transport.calls)
    }

    /// What is wrong after the operator has followed the advice to its end.
    mutating func problems(
        stopping stop: (call: Int, how: StoppingTransport.Stop), compacting: Bool, expecting expected: [String]
    ) async throws -> [String] {
        var problems: [String] = []
        var record = try await run(stopping: stop).record
        if stop.how == .signal, let record, record.verdict != .done, record.verdict != .interrupted {
            problems.append("a signal is reported as \(record.verdict)")
        }
        var next: NextStep?
        for commands in 1... {
            let history = ParsedJournal(try journal.records)
            next = record.flatMap { NextStep(after: $0, "resume", nil) }
            guard record == nil || history?.end == nil || next?.lines[0].hasPrefix("To resume") == true else { break }
            guard commands < 4 else { return ["the advice goes in a circle"] }
            try await application()
            _ = try await writes()
            if compacting, commands == 1 { try await client.compact(CompactRequest(revision: revision)) }
            let asks = next?.lines.last?.contains("--assume") == true
            if asks, !compacting { problems.append("it asks, although the history is complete") }
            // The operator knows what has happened.
            let wasSent = stop.how == .killAfter || stop.how == .lostResponse
            record = try await run(stopping: nil, assuming: asks ? (wasSent ? .done : .undone) : nil)
                .record
        }
        let writes = try await writes()
        story.append("wrote    \(writes)\nexpected \(expected)")
        problems += judge(writes, expected, mayRepeat: playbook.repeatsBlocks && stop.how == .lostRequest)
        if record?.verdict == .done {
            let same = playbook.repeatsBlocks ? Set(writes) == Set(expected) : writes == expected
            if !same { problems.append("it ends with 0, and has another result than an undisturbed run") }
        } else if !playbook.hasWayOut {
            problems.append("it does not come to its end")
        } else if next == nil, record?.steps.contains(where: { $0.error?.help != nil }) != true {
            problems.append("it fails without advice")
        }
        story += problems
        return problems
    }

    /// What must hold however the run has ended.
    private func judge(_ writes: [String], _ expected: [String], mayRepeat: Bool) -> [String] {
        var problems: [String] = []
        var flags: Set<Substring> = []
        for (index, write) in writes.enumerated() {
            if !mayRepeat, writes[..<index].contains(write) { problems.append("\(write) was sent twice") }
            if !expected.contains(write), !write.hasSuffix("=rescued") { problems.append("\(write) was not asked for") }
            if let flag = write.wholeMatch(of: /flag\/(n\d+)(=up)?/) {
                if flag.2 == nil { flags.remove(flag.1) } else { flags.insert(flag.1) }
            }
            for match in write.matches(of: /under-(n\d+)/) where !flags.contains(match.1) {
                problems.append("\(write) was written without its flag")
            }
        }
        return problems + flags.map { "flag \($0) was not cleaned up" }
    }

    /// Takes the new orders, and writes the deleted keys again.
    private func application() async throws {
        let pairs = try await client.get(prefix: prefix).keyValues
        for pair in pairs where pair.keyText.hasPrefix(prefix + "order/") && pair.valueText != "seeded" {
            try await client.delete(DeleteRequest(.key(pair.key)))
        }
        for key in playbook.seeded.keys
        where key.hasPrefix("old/") && !pairs.contains(where: { $0.keyText == prefix + key }) {
            try await client.put(PutRequest(key: prefix + key, value: "application"))
        }
    }

    /// The changes of the playbook, as a watch of etcd delivers them.
    mutating func writes() async throws -> [String] {
        let end = try await client.put(PutRequest(key: prefix + "end", value: "application")).header.revision
        let events = try await client.watch(WatchRequest(.prefix(prefix), startRevision: revision + 1)) { watch in
            var events: [WatchEvent] = []
            while events.last?.keyValue.modRevision != end { events += try await watch.next().events }
            return events
        }
        revision = end
        for event in events {
            let key = String(event.keyValue.keyText.dropFirst(prefix.count))
            let value = event.keyValue.valueText
            if event.kind == .delete {
                if !key.hasPrefix("order/") { history.append(key) }
            } else if value != "application" {
                history.append("\(key)=\(value)")
            }
        }
        return history
    }
}
