import Diagnosis
import EtcdLogs
import Foundation
import PlaybookRecord
import TestSupport
import Testing

/// A model writes the logs of three members in a random form, and knows what it has planted. Foundation writes its
/// times and its JSON.
@Suite("Random logs")
struct RandomLogTests {
    private enum Prefix: CaseIterable {
        case none, journal, journalISO, kubectl, kubectlWithTimes, runtime, compose, docker
    }

    private enum Format: CaseIterable {
        case json, text, console
    }

    private struct Entry {
        var time: Date
        var member: Int
        var message: String
        var fields: [(String, String)] = []
        /// The words of etcd 3.4.
        var text: String
    }

    private static let secret = "hunter2-the-value"
    private static let ids = ["b71f75320dc06a6c", "23284278a2d8a0e6", "cc4a03f30001902d"]
    private static let night = Date(timeIntervalSince1970: 1_798_077_000)

    private static func written(_ time: Date, _ format: String, hours: Int) -> String {
        let formatter = DateFormatter()
        formatter.locale = Locale(identifier: "en_US_POSIX")
        formatter.dateFormat = format
        formatter.timeZone = TimeZone(secondsFromGMT: hours * 3600)
        return formatter.string(from: time)
    }

    private static func quoted(_ text: String) throws -> String {
        String(decoding: try JSONEncoder().encode(text), as: UTF8.self).replacing("\\/", with: "/")
    }

    private static func line(_ entry: Entry, _ format: Format, hours: Int) throws -> String {
        let time = written(entry.time, "yyyy-MM-dd'T'HH:mm:ss.SSSXX", hours: hours)
        let fields = try entry.fields.map { "\"\($0.0)\":\(format == .console ? " " : "")\(try quoted($0.1))" }
        switch format {
        case .json:
            let head = ["\"level\":\"warn\"", "\"ts\":\"\(time)\"", "\"caller\":\"wal/wal.go:805\""]
            return "{" + (head + ["\"msg\":\(try quoted(entry.message))"] + fields).joined(separator: ",") + "}"
        case .console: return "\(time)\twarn\twal/wal.go:805\t\(entry.message)\t{\(fields.joined(separator: ", "))}"
        case .text: return "\(written(entry.time, "yyyy-MM-dd HH:mm:ss.SSS", hours: 0)) W | etcdserver: \(entry.text)"
        }
    }

    private static func wrapped(_ line: String, of name: String, at time: Date, _ prefix: Prefix, hours: Int) throws
        -> String
    {
        let iso = written(time, "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", hours: hours)
        switch prefix {
        case .none: return line
        case .journal: return "\(written(time, "MMM dd HH:mm:ss", hours: hours)) host-\(name) k3s[81]: \(line)"
        case .journalISO: return "\(iso) host-\(name) k3s[81]: \(line)"
        case .kubectl: return "[pod/etcd-\(name)/etcd] \(line)"
        case .kubectlWithTimes: return "[pod/etcd-\(name)/etcd] \(iso) \(line)"
        case .runtime:
            let middle = line.count / 2
            return "\(iso) stderr P \(line.prefix(middle))\n\(iso) stderr F \(line.dropFirst(middle))"
        case .compose: return "\u{1B}[36m\(name)-1  | \u{1B}[0m\(line)"
        case .docker: return "{\"log\":\(try quoted(line + "\n")),\"stream\":\"stderr\",\"time\":\"\(iso)\"}"
        }
    }

    @Test("Each form gives the planted stalls with their member, times and count, and no value", arguments: 0..<60)
    func forms(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let prefix = Prefix.allCases[Int(seed % 8)]
        let format = Format.allCases[Int(seed % 3)]
        let hours = Int.random(in: -11...12, using: &dice)
        let culprit = Int.random(in: 0..<3, using: &dice)
        let stalls = (0..<Int.random(in: 0...6, using: &dice)).map { _ in
            (end: Double(Int.random(in: 100...20_000, using: &dice)), took: Double(Int.random(in: 2...9, using: &dice)))
        }
        var entries = (0..<3).map { member in
            Entry(
                time: Self.night, member: member, message: "starting an etcd server",
                fields: [("name", "m\(member)"), ("local-member-id", Self.ids[member])], text: "name = m\(member)")
        }
        for stall in stalls {
            let time = Self.night + stall.end
            let took = "\(stall.took)s"
            entries.append(
                Entry(
                    time: time, member: culprit, message: "slow fdatasync", fields: [("took", took)],
                    text: "sync duration of \(took), expected less than 1s"))
        }
        // Failed requests that nothing explains are quoted. This one even looks like another line.
        let request = "header:<ID:1 > put:<key:\"\(Self.secret)\" Val:\"\(Self.secret) \"msg\":\"slow fdatasync\"\" >"
        for second in 30_000..<30_003 {
            entries.append(
                Entry(
                    time: Self.night + Double(second), member: 0, message: "apply request took too long",
                    fields: [("took", "2s"), ("request", request), ("error", "context canceled")],
                    text:
                        "request \(try Self.quoted(request)) with result \"error:context canceled\" took too long (2s) to execute"
                ))
        }
        entries = entries.enumerated().sorted { ($0.element.time, $0.offset) < ($1.element.time, $1.offset) }.map(
            \.element)

        // Members share a file only if the prefix tells them apart.
        let isShared = ![.none, .runtime, .docker].contains(prefix) && Bool.random(using: &dice)
        var reader = LogReader(now: Timestamp(milliseconds: 1_798_400_000_000))
        var others = 0
        for members in isShared ? [[0, 1, 2]] : [[0], [1], [2]].shuffled(using: &dice) {
            var lines = ["of a line that was cut\",\"took\":\"9s\"}"]
            for entry in entries where members.contains(entry.member) {
                var written = [try Self.line(entry, format, hours: hours)]
                if Bool.random(using: &dice) { written.append("I1224 02:15:00.123456      81 lease.go:250] Resetting") }
                others += written.count - 1
                lines += try written.map {
                    try Self.wrapped($0, of: "m\(entry.member)", at: entry.time, prefix, hours: hours)
                }
            }
            let text = (lines + ["{\"level\":\"wa"]).joined(separator: Bool.random(using: &dice) ? "\r\n" : "\n")
            let utf16: [UInt8] = [0xFF, 0xFE] + text.utf8.flatMap { (byte: UInt8) -> [UInt8] in [byte, 0] }
            var bytes = (seed % 5 == 0 ? utf16 : Array(text.utf8))[...]
            reader.begin("file")
            while !bytes.isEmpty {
                let count = Int.random(in: 3...400, using: &dice)
                reader.take(bytes.prefix(count))
                bytes = bytes.dropFirst(count)
            }
            reader.end()
        }

        let record = LogDiagnosis(reader).record
        #expect(record.findings.map(\.cause) == (stalls.isEmpty ? [] : [.diskStalls]) + [.notFound])
        #expect(record.findings.map(\.members) == (stalls.isEmpty ? [] : [["m\(culprit)"]]) + [["m0"]])
        if let first = stalls.map({ $0.end - $0.took }).min(), let last = stalls.map(\.end).max() {
            let evidence = try #require(record.findings.first?.evidence)
            let times = [first, last].map { Int64((Self.night + $0).timeIntervalSince1970) * 1000 }
            #expect([evidence.first.milliseconds, evidence.last.milliseconds] == times)
            #expect(evidence.count == stalls.count && evidence.isOver)
        }
        #expect(record.logs?.map(\.notUnderstood) == (isShared ? [2] : [2, 2, 2]))
        #expect(record.logs?.map(\.ofOtherPrograms).reduce(0, +) == others)
        #expect(!String(decoding: try JSONEncoder().encode(record), as: UTF8.self).contains("hunter2"))
    }

    @Test(
        "Mangled lines never end the program, and each one is counted",
        arguments: Repetitions.first(2, of: UInt64(0)..<8))
    func mangled(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let fields = [
            ("took", "99999999999999999999h3.5s"), ("remote-peer-id", Self.ids[1]), ("error", "dial tcp: x509: a"),
        ]
        let messages = [
            "slow fdatasync", "prober detected unhealthy status", "apply request took too long", "Running: ",
            "raft.node: \(Self.ids[0]) elected leader \(Self.ids[1]) at term 99999999999999999999", "panic: a",
        ]
        var reader = LogReader()
        reader.begin("file")
        for number in 0..<600 {
            let message = messages[Int.random(in: 0..<messages.count, using: &dice)]
            let entry = Entry(
                time: Self.night + Double(number), member: 0, message: message, fields: fields, text: message)
            let line = try Self.line(entry, Format.allCases[number % 3], hours: 1)
            var bytes = Array(
                try Self.wrapped(
                    line, of: "m0", at: entry.time, Prefix.allCases.filter { $0 != .runtime }[number % 7], hours: 1
                ).utf8)
            for _ in 0..<Int.random(in: 0...4, using: &dice) {
                let byte = Array("\"\\9 :|[{}\t0".utf8).randomElement(using: &dice) ?? 0
                bytes[Int.random(in: 0..<bytes.count, using: &dice)] = byte
            }
            let isCut = Int.random(in: 0..<4, using: &dice) == 0
            reader.take((bytes.prefix(isCut ? Int.random(in: 30...200, using: &dice) : .max) + [0x0A])[...])
        }
        reader.end()
        #expect(LogDiagnosis(reader).record.logs?.first?.lines == 600)
    }
}
