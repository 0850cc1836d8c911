import ClusterObservation
import ClusterReading
import EtcdClient
import Foundation
import PlaybookEngine
import PlaybookRecord
import Synchronization
import TestSupport
import Testing

@testable import PlaybookActions

/// What members of etcd 3.6 and 3.7 answered through their JSON gateway. `.ci/run` has no servers of these releases.
@Suite("Answers of etcd 3.6 and 3.7")
struct RecordedMemberTests {
    /// Why a plan of this step fails on the recorded member; nil if it does not.
    private static func blocker(_ name: String, _ step: String) async throws -> String? {
        let member = try RecordedMember(name)
        var configuration = EtcdConfiguration(endpoints: [member.url])
        configuration.wireFormat = .jsonGateway
        return try await withEtcdClient(configuration) { client in
            let plan = try await PlaybookSession(client: client).plan(step, isOnlyPlanned: true).plan
            return plan.blocker?.message
        }
    }

    @Test(
        "An upgrade is refused, with the reason",
        arguments: [
            ("3.6.14", "3.7", nil), ("3.6.14", "3.8", "one minor version at a time"),
            ("3.6.14-downgrading", "3.7", "a downgrade to 3.5 is in progress"),
            ("3.7.1", "3.6", "would be a downgrade"),
            ("3.6.14", "3.6.15", nil), ("3.7.1", "3.7", nil),
        ])
    func upgrade(member: String, target: String, reason: String?) async throws {
        let blocker = try await Self.blocker(member, "- {action: check-upgrade, with: {to: \"\(target)\"}}")
        #expect(reason.map { blocker?.contains($0) == true } ?? (blocker == nil), "\(blocker ?? "no blocker")")
    }

    @Test(
        "Requests of etcd 3.5 are ruled out by the log, or by a new raft snapshot that the check causes",
        arguments: [("3.6.14", 0), ("3.6.14-restarted", 0), ("3.6.14-upgraded", 5)])
    func raftLogs(name: String, leastEntries: Int) async throws {
        let member = try RecordedMember(name)
        var configuration = EtcdConfiguration(endpoints: [member.url])
        configuration.wireFormat = .jsonGateway
        try await withEtcdClient(configuration) { client in
            let reader = DirectReader(client)
            var facts = try await UpgradeFacts.read(reader.view(), to: try #require(TargetRelease("3.7")), reader)
            let before = member.raftLog.length
            try await facts.checkRaftLogs(reader) { _ in }
            #expect(facts.uncertainLogs == [])
            #expect((leastEntries...10).contains(member.raftLog.length - before))
            #expect(facts.findings.contains { $0.cure.contains("--feature-gates=InitialCorruptCheck=true") })
        }
    }

    @Test(
        "A downgrade that the servers refuse, or that is in progress, is refused",
        arguments: [
            ("3.6.14", "enable: \"3.4\"", "cannot be downgraded to 3.4"),
            ("3.7.1", "validate: \"3.4\"", "cannot be downgraded to 3.4"),
            ("3.6.14-downgrading", "enable: \"3.4\"", "a downgrade to 3.5 is in progress"),
            ("3.6.14-downgrading", "enable: \"3.5\"", nil), ("3.6.14-downgrading", "cancel: true", nil),
        ])
    func downgrade(member: String, arguments: String, reason: String?) async throws {
        let blocker = try await Self.blocker(member, "- {action: downgrade, with: {\(arguments)}}")
        #expect(reason.map { blocker?.contains($0) == true } ?? (blocker == nil), "\(blocker ?? "no blocker")")
    }
}

/// A web server that answers each path with what a member answered there.
private struct RecordedMember {
    private struct Answer: Decodable {
        var status: Int
        var body: String
    }

    /// Its raft log. Every second entry causes a raft snapshot, as with `--snapshot-count=1`.
    final class RaftLog: Sendable {
        private let entries = Mutex(0)

        var length: Int { entries.withLock(\.self) }
        func append() { entries.withLock { $0 += 1 } }
    }

    private let server: RawServer
    let raftLog: RaftLog

    var url: String { "http://127.0.0.1:\(server.port)" }

    init(_ name: String) throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../../StoredFiles/RecordedMembers/\(name).json").standardizedFileURL
        let answers = try JSONDecoder().decode([String: Answer].self, from: Data(contentsOf: file))
        let raftLog = RaftLog()
        self.raftLog = raftLog
        server = try RawServer { connection in
            while let head = connection.readHead() {
                let lines = head.lowercased().split(separator: "\r\n")
                let length = lines.first { $0.hasPrefix("content-length:") }?.split(separator: " ").last.flatMap {
                    Int($0)
                }
                _ = connection.read(exactly: length ?? 0)
                let path = head.split(separator: " ").dropFirst().first?.split(separator: "?").first ?? ""
                let host = lines.first { $0.hasPrefix("host:") }?.dropFirst(6) ?? ""
                let answer = answers[String(path)] ?? Answer(status: 404, body: "404 page not found\n")
                if path == "/v3/maintenance/alarm" { raftLog.append() }
                let body = answer.body.replacing("ENDPOINT", with: "http://\(host)")
                    .replacing("SNAPSHOTS", with: "\(raftLog.length / 2)")
                let type = body.hasPrefix("{") ? "application/json" : "text/plain"
                connection.write(
                    "HTTP/1.1 \(answer.status) Recorded\r\nContent-Type: \(type)\r\nContent-Length: \(body.utf8.count)"
                        + "\r\n\r\n\(body)")
            }
        }
    }
}
