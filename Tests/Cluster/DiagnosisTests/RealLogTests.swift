import Diagnosis
import EtcdLogs
import EtcdSandbox
import Foundation
import PlaybookRecord
import SystemTools
import Testing

/// The files are the journals of three test hosts, one after the other, from the trials in `Tests/Suites/Diagnosis`. Those
/// with a version in their name are the log of one member.
@Suite("Logs of real servers")
struct RealLogTests {
    static func path(_ name: String) -> String {
        URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Logs/\(name).log.gz").path
    }

    static func read(_ path: String) throws -> DiagnosisRecord {
        var reader = LogReader()
        try reader.read(path: path) { false }
        return LogDiagnosis(reader).record
    }

    @Test(
        "The cause and the member are named, and nothing else",
        arguments: [
            ("bad-pages", ["damaged m2"]), ("certificate-dates", ["peer-certificate m1 m2 m3"]),
            ("container-limit", ["killed m3"]), ("crowded-host", ["paused m1"]),
            ("login-storm", ["many-logins m1", "many-logins m2"]), ("long-lists", ["large-reads m2"]),
            ("lost-packets", ["no-link m1"]), ("lost-packets-bad-record", ["no-link m2"]),
            ("one-slow-ssd", ["disk-stalls m1"]),
            ("second-of-two", ["member-down m2"]),
            ("shared-storage", ["disk-or-pause m1"]),
            ("slow-machines", ["disk-stalls m1", "disk-stalls m2", "disk-stalls m3"]), ("small-host", ["killed m2"]),
            ("started-before-added", ["own-cluster m3"]), ("stopped-by-supervisor", ["restart-loop m3"]),
            ("wrong-owner", ["permission-denied m3"]),
        ])
    func causes(name: String, expected: [String]) throws {
        let record = try Self.read(Self.path(name))
        #expect(record.findings.map { ([$0.cause.rawValue] + $0.members).joined(separator: " ") } == expected)
        #expect(record.exitCode == 1 && record.logs?.first?.notUnderstood == 0)
        #expect(record.findings.allSatisfy { $0.evidence?.line.isEmpty == false })
        // A log alone proves neither the member list nor a quorum.
        #expect(!record.findings.contains { $0.now.contains(/aside|replace-member|member-remove/) })
    }

    @Test("A full database is found although no line names the alarm", arguments: ["3.6", "3.7"])
    func quota(version: String) throws {
        #expect(try Self.read(Self.path("quota-\(version)")).problems.map(\.cause).contains(.quota))
    }

    @Test("The timeline has the cause, then the election, then the end")
    func timeline() throws {
        let events = try #require(Self.read(Self.path("crowded-host")).timeline).drop { $0.kind != .cause }
        #expect(events.map(\.kind).filter { $0 != .symptom } == [.cause, .election, .end])
        #expect(events.first { $0.kind == .election }?.members == ["m2"])
    }

    @Test("A compressed file that is cut off is read up to there, and says so")
    func cutOff() throws {
        let folder = try TemporaryFolder(prefix: "logs")
        let bytes = try readBytes(Self.path("slow-machines"))
        try writeFile(folder.file("cut.gz"), Array(bytes.prefix(bytes.count / 2)))
        try writeFile(folder.file("twice.gz"), bytes + bytes)
        let cut = try Self.read(folder.file("cut.gz"))
        let twice = try Self.read(folder.file("twice.gz"))
        #expect(cut.logs?.first?.problem != nil && cut.problems.first?.members == ["m1"])
        let whole = try Self.read(Self.path("slow-machines"))
        #expect(twice.logs?.first?.problem == nil && twice.findings == whole.findings)
        #expect(twice.logs?.first?.lines == whole.logs?.first.map { 2 * $0.lines })
    }
}
