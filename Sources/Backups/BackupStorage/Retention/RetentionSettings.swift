import Digests
import EtcdSnapshot
import PlaybookRecord

/// The retention that a step asks for. A default never deletes what a setting has kept, so the series' record can raise it.
package struct RetentionSettings: Sendable {
    /// The raw value is the name of the argument, and of the field in a record.
    package enum Number: String, CaseIterable, Sendable {
        case keep
        case daily = "keep-daily"
        case weekly = "keep-weekly"
        case monthly = "keep-monthly"
        case yearly = "keep-yearly"
    }

    /// The numbers that the step has.
    private let numbers: [Number: Int]
    /// Those of them that somebody has set, and that are no input's default.
    let chosen: [Number: Int]
    package var detectsMassDeletions = true

    package init(_ numbers: [Number: Int], defaults: Set<Number> = []) {
        self.numbers = numbers
        chosen = numbers.filter { !defaults.contains($0.key) }
    }

    /// The recorded numbers that take the place of the step's own.
    func raised(by recorded: [Number: Int]) -> [Number: Int] {
        recorded.filter { chosen[$0.key] == nil && $0.value > own($0.key) }
    }

    func retention(after recorded: [Number: Int]) -> Retention {
        let raised = raised(by: recorded)
        func count(_ number: Number) -> Int { raised[number] ?? own(number) }
        var retention = Retention(
            newest: count(.keep), daily: count(.daily), weekly: count(.weekly), monthly: count(.monthly),
            yearly: count(.yearly))
        retention.newestIfShort = own(.keep)
        retention.detectsMassDeletions = detectsMassDeletions
        return retention
    }

    private func own(_ number: Number) -> Int { max(numbers[number] ?? 0, number == .keep ? 1 : 0) }
}

/// The numbers of retention that were set for one cluster in a series.
///
/// Each owner has a hidden file of its own, so that the runs of two clusters never replace each other's record.
package struct RetentionRecord: Sendable {
    let file: BackupAddress
    let owner: BackupOwner
    /// When it was written, in milliseconds since 1970. Of a cluster's records, the latest one that has a number counts.
    let time: Int64
    let numbers: [RetentionSettings.Number: Int]

    private struct Stored: HiddenRecord {
        static let currentVersion = 1

        var version = currentVersion
        var owner: [String: String]
        var time: Int64
        var numbers: [String: Int]
    }

    /// A record that replaces these earlier ones, whatever the clock says.
    init(
        _ numbers: [RetentionSettings.Number: Int], of owner: BackupOwner, in series: BackupSeries,
        after earlier: [RetentionRecord]
    ) {
        file = Self.file(of: owner, in: series)
        self.owner = owner
        self.numbers = numbers
        time = earlier.map { $0.time + 1 }.reduce(Timestamp.now().milliseconds, max)
    }

    init(reading file: BackupAddress, _ stores: BackupStores) async throws(BackupProblem) {
        let stored = try await Stored(reading: file, stores)
        guard let owner = BackupOwner(fields: stored.owner), stored.time < .max,
            stored.numbers.allSatisfy({ RetentionSettings.Number(rawValue: $0) != nil && (0...10_000).contains($1) })
        else { throw BackupProblem(.damaged, "\(file) is corrupt") }
        self.file = file
        self.owner = owner
        time = stored.time
        numbers = RetentionSettings.Number.allCases.reduce(into: [:]) { $0[$1] = stored.numbers[$1.rawValue] }
    }

    package func write(_ stores: BackupStores) async throws(BackupProblem) {
        let named = Dictionary(uniqueKeysWithValues: numbers.map { ($0.key.rawValue, $0.value) })
        try await Stored(owner: owner.fields, time: time, numbers: named).write(to: file, stores)
    }

    /// The name does not depend on the members, so that replacing them adds no file.
    static func file(of owner: BackupOwner, in series: BackupSeries) -> BackupAddress {
        var fields = owner.fields
        fields["etcd-members"] = nil
        if owner.members.count > 1 { fields["etcd-marks"] = nil }
        let text = fields.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
        return series.address(of: start(in: series) + Array(SHA256Hasher.hash(Array(text.utf8)).prefix(8)).hexadecimal)
    }

    /// Whether a name is that of a record, and not that of its temporary file.
    static func isName(_ name: String, in series: BackupSeries) -> Bool {
        name.hasPrefix(start(in: series)) && name.count == start(in: series).count + 16
    }

    private static func start(in series: BackupSeries) -> String { ".\(series.prefix)\(series.suffix).retention-" }
}

extension [RetentionRecord] {
    /// What the records of one cluster say together.
    var numbers: [RetentionSettings.Number: Int] {
        sorted { $0.time < $1.time }.reduce(into: [:]) { all, record in all.merge(record.numbers) { $1 } }
    }
}
