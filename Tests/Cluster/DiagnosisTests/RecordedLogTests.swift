import Diagnosis
import EtcdLogs
import EtcdSandbox
import Foundation
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

/// `recorded.tar.gz` has logs of etcd 3.4 to 3.7 with provoked faults: `starts/CAUSE.SITUATION.VERSION.log` of one member,
/// and `clusters/SITUATION/` of all members.
@Suite("Recorded logs")
struct RecordedLogTests {
    private typealias Files = [(name: String, lines: [String])]
    private let folder: TemporaryFolder

    init() async throws {
        folder = try TemporaryFolder(prefix: "recorded")
        let archive = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Logs/recorded.tar.gz").path
        try #require(try await ToolRun.run("tar", ["-xzf", archive, "-C", folder.path]).status == .exited(0))
    }

    private func files(in path: String) throws -> Files {
        try namesInFolder(folder.file(path)).sorted().map { name in
            (
                name,
                try readBytes(folder.file("\(path)/\(name)")).split(separator: 10).map {
                    String(decoding: $0, as: UTF8.self)
                }
            )
        }
    }

    private func diagnose(_ files: Files) -> DiagnosisRecord {
        var reader = LogReader()
        for file in files {
            reader.begin(file.name)
            reader.take(Array(file.lines.joined(separator: "\n").utf8)[...])
            reader.end()
        }
        return LogDiagnosis(reader).record
    }

    private func causes(_ files: Files) -> Set<String> { Set(diagnose(files).problems.map(\.cause.rawValue)) }

    @Test("Each failed start has its cause, and corrupt needs a proof")
    func starts() throws {
        let all = try files(in: "starts")
        #expect(all.count == 233)
        for file in all { #expect(causes([file]) == [String(file.name.prefix { $0 != "." })], "\(file.name)") }
    }

    @Test("Each fault of a cluster has its cause, and planned work is no problem")
    func clusters() throws {
        let expected: [String: Cause] = [
            "blocked-peer-port": .noLink, "certificate-lacks-address": .peerCertificate, "corrupt-database": .damaged,
            "deleted-data-directory": .dataLost, "disk-stall": .diskStalls, "full-disk": .diskFull,
            "new-members-found-empty-cluster": .ownCluster, "newer-data": .failedStart, "quota": .quota,
            "removed-flag": .unknownFlag, "removed-member-starts": .removed, "waits-for-quorum": .memberDown,
            "skipped-version": .failedStart, "v2-data": .failedStart,
        ]
        for name in try namesInFolder(folder.file("clusters")) {
            let record = diagnose(try files(in: "clusters/\(name)"))
            #expect(record.problems.first?.cause == expected[String(name.dropLast(4))], "\(name)")
            if name.hasPrefix("newer-data") { #expect(record.problems.first?.figures.contains(/3\.6.*3\.7/) == true) }
        }
    }

    @Test("Lines that no rule knows are grouped and shown without values, and do not change the exit code")
    func unexplained() {
        let lines = (10..<40).map { second in
            #"{"level":"warn","ts":"2026-12-24T02:15:\#(second).000Z","msg":"tide \#(second) is high","#
                + #""request":"hunter2","error":"\#(second < 30 ? "full moon" : "storm")"}"#
        }
        let record = diagnose([("m1.log", lines)])
        #expect(record.unexplained?.map(\.count) == [20, 10] && record.exitCode == 0)
        #expect(!"\(record)".contains("hunter2"))
    }

    @Test(
        "The causes stay the same among other programs' lines, wrapped, split and reordered",
        arguments: Repetitions.first(1, of: UInt64(1)...10))
    func disguised(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let clusters = try namesInFolder(folder.file("clusters")).sorted().map { ($0, try files(in: "clusters/\($0)")) }
        for (name, plain) in try Repetitions.first(
            40, of: (clusters + files(in: "starts").map { ($0.name, [$0]) }).shuffled(using: &dice))
        {
            let form = Int.random(in: 0..<4, using: &dice)
            var pieces: Files = []
            for (number, file) in plain.enumerated() {
                var lines = try disguise(file.lines, host: "host\(number)", form: form, &dice)[...]
                while !lines.isEmpty {
                    let count = Int.random(in: 20...max(20, file.lines.count), using: &dice)
                    let isReversed = lines.count >= count && Bool.random(using: &dice)
                    pieces.append(
                        (
                            "\(pieces.count)-export",
                            isReversed ? lines.prefix(count).reversed() : Array(lines.prefix(count))
                        ))
                    lines = lines.dropFirst(count)
                }
            }
            let found = causes(pieces.shuffled(using: &dice))
            let expected = causes(plain)
            #expect(found == expected, "\(name), form \(form)")
        }
    }

    private static let strangers = [
        ("kubelet", "panic: runtime error: invalid memory address"), ("etcd-backup", "Error: no space left on device"),
        ("systemd", "etcd-backup.service: Main process exited, code=killed, status=9/KILL"),
        ("shop", #"{"level":"fatal","caller":"shop/main.go:1","msg":"listen: address already in use"}"#),
    ]

    private func disguise(_ lines: [String], host: String, form: Int, _ dice: inout SeededGenerator) throws -> [String]
    {
        let times = lines.map { line -> Int64? in
            let start = line.utf8.prefix(30).firstIndex(of: UInt8(ascii: "2")) ?? line.endIndex
            return Timestamp(reading: line[start...].prefix(23).replacing(" ", with: "T") + "Z")?.milliseconds
        }
        var clock = times.compactMap(\.self).first ?? 1_798_077_000_000
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return try zip(lines, times).flatMap { line, own in
            // A collector has a time for the lines of a stack trace, too.
            clock = own.map { max($0, clock) } ?? clock + 1
            let others = Self.strangers.filter { _ in Int.random(in: 0..<40, using: &dice) == 0 }
            return try ([("etcd", line)] + others).map { program, text in
                let time = Timestamp(milliseconds: clock)
                let id = program.count
                let syslog = "\(time) \(host) \(program)[\(id)]: \(text)"
                let fields: [String: String]
                switch form {
                case 0: return syslog
                case 1:
                    fields = [
                        "__REALTIME_TIMESTAMP": "\(clock)000", "_HOSTNAME": host, "SYSLOG_IDENTIFIER": program,
                        "_PID": "\(id)", "MESSAGE": text,
                    ]
                case 2: fields = ["@timestamp": "\(time)", "message": syslog]
                default: return "[pod/\(program == "etcd" ? "etcd" : "shop")-\(host)/\(program)] \(time) \(text)"
                }
                return String(decoding: try encoder.encode(fields), as: UTF8.self)
            }
        }
    }
}
