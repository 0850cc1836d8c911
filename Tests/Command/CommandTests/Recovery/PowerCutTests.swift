import EtcdClient
import EtcdSandbox
import Foundation
import Synchronization
import TestSupport
import Testing

/// The way of docs/tasks/quorum-lost.md, as the clients of the cluster see it.
@Suite("A cluster that loses its power", .startsProcesses)
struct PowerCutTests {
    private let folder: PlaybookFolder

    init() throws { folder = try PlaybookFolder() }

    @Test("All writes return, no old member undoes the restore, and a watching client sees each step")
    func powerCut() async throws {
        try await withEtcdCluster(.three(.v35)) { cluster in
            let endpoints = cluster.endpoints
            var configuration = EtcdConfiguration(endpoints: endpoints)
            configuration.requestTimeout = .seconds(5)
            configuration.dialKeepAliveTime = .seconds(10)
            try await withEtcdClient(configuration) { client in
                try await client.put("app/stage", "before the backup")
                let flags = ["--endpoints", endpoints.joined(separator: ",")]
                try folder.playbook("backup", "  - action: snapshot\n    with: {to: backup.db}")
                (try await folder.run(["run", "backup.yaml"] + flags)).expect(0)

                let reader = Reader()
                let writer = Writer()
                async let reading: Void = reader.follow(client)
                async let writing: Void = writer.write(client)
                try await eventually("writes arrive") { reader.number > 20 }

                let survivor = try await cluster.leader()
                let others = cluster.members.filter { $0 !== survivor }
                for member in cluster.members { try member.signal(SIGKILL) }
                for member in cluster.members { await member.kill() }
                let acknowledged = writer.acknowledged
                try await restore(survivor.dataDirectory, to: survivor)
                let saved = try await number(at: survivor)
                #expect(saved >= acknowledged, "writes that etcd had acknowledged are missing")
                try await expectSeen("after the first restore", by: reader, client)

                // A host that was believed lost comes back, with the data and the flags of the old cluster.
                try await others[0].start()
                try await expectSeen("with an old member", by: reader, client)
                #expect(try await client.memberList().members.map(\.name) == [survivor.name])

                await survivor.kill()
                try await restore(folder.file("backup.db"), to: survivor)
                try await expectSeen("after the second restore", by: reader, client)

                writer.stop()
                await writing
                let left = try await client.get(prefix: "app/").keyValues
                try await eventually("the reader has what the cluster has") {
                    reader.keys == Dictionary(uniqueKeysWithValues: left.map { ($0.keyText, $0.valueText) })
                }
                reader.stop()
                // Ends its watch.
                try await client.put("app/stage", "end")
                await reading
            }
        }
    }

    /// Restores a new cluster of one member, in the place and at the address of an old one.
    private func restore(_ source: String, to member: ClusterMember) async throws {
        let new = folder.file("new.etcd")
        let restored = try await folder.run(
            "snapshot", "restore", source, "--data-dir", new, "--name", member.name, "--initial-cluster",
            "\(member.name)=\(member.peerURL)", "--bump-revision", "auto")
        restored.expect(0)
        try member.eraseData()
        try FileManager.default.moveItem(atPath: new, toPath: member.dataDirectory)
        try await member.start()
        try await member.waitUntilHealthy()
    }

    private func number(at member: ClusterMember) async throws -> Int {
        try await withEtcdClient(EtcdConfiguration(url: member.clientURL)) { client in
            Int(try await client.get("app/number")?.valueText ?? "") ?? 0
        }
    }

    /// Whether a write of this moment reaches the reader, through its watch or because it read again after an error.
    private func expectSeen(_ stage: String, by reader: Reader, _ client: EtcdClient) async throws {
        try await eventually("the cluster accepts a write \(stage)") {
            (try? await client.put("app/stage", stage)) != nil
        }
        try await eventually("the reader sees the cluster \(stage)", within: .seconds(60)) {
            reader.keys["app/stage"] == stage
        }
    }
}

/// Keeps a copy of the keys, as applications do: it reads them, watches them, and reads them again after an error.
private final class Reader: Sendable {
    private struct State {
        var keys: [String: String] = [:]
        var isStopped = false
    }
    private let state = Mutex(State())

    var keys: [String: String] { state.withLock { $0.keys } }
    var number: Int { Int(keys["app/number"] ?? "") ?? 0 }
    private var isStopped: Bool { state.withLock { $0.isStopped } }
    func stop() { state.withLock { $0.isStopped = true } }

    func follow(_ client: EtcdClient) async {
        while !isStopped {
            do {
                let found = try await client.get(prefix: "app/")
                let pairs = found.keyValues.map { ($0.keyText, $0.valueText) }
                state.withLock { $0.keys = Dictionary(uniqueKeysWithValues: pairs) }
                try await client.watch(prefix: "app/", startRevision: found.header.revision + 1) { watch in
                    for try await update in watch {
                        apply(update)
                        if isStopped { return }
                    }
                }
            } catch { try? await Task.sleep(for: .milliseconds(50)) }
        }
    }

    private func apply(_ update: WatchUpdate) {
        state.withLock { state in
            for event in update.events {
                state.keys[event.keyValue.keyText] = event.kind == .put ? event.keyValue.valueText : nil
            }
        }
    }
}

/// Writes one number after the other.
private final class Writer: Sendable {
    private let state = Mutex((acknowledged: 0, isStopped: false))

    /// The last number that etcd has acknowledged.
    var acknowledged: Int { state.withLock { $0.acknowledged } }
    func stop() { state.withLock { $0.isStopped = true } }

    func write(_ client: EtcdClient) async {
        var number = 0
        while !state.withLock({ $0.isStopped }) {
            number += 1
            if (try? await client.put("app/number", "\(number)")) != nil {
                state.withLock { [number] in $0.acknowledged = number }
            } else {
                try? await Task.sleep(for: .milliseconds(50))
            }
        }
    }
}
