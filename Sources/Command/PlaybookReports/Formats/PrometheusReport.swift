import PlaybookLanguage
package import PlaybookRecord

/// A run as a text file for node_exporter's textfile collector.
///
/// Most values describe this run. The time of the last success changes only after a success, and the size of the last
/// snapshot only after a snapshot; otherwise they are copied from the replaced file. Series of other playbooks and
/// clusters in that file are kept.
///
/// Series are identified by playbook and cluster. If another file in the folder already has such series, for example
/// because a playbook is scheduled twice with different inputs, they also get the label `file`: node_exporter drops one
/// of two equal series. The series `cluster_info` adds the name of the context to these labels.
package struct PrometheusReport {
    static let prefix = "etcd_playbook_"

    /// The label `cluster` of rehearsals: each runs on a new cluster, whose id never returns.
    private static let copy = "rehearsal"

    private let record: RunRecord
    private let old: [PrometheusSample]
    private var resolvesConditions = false
    private let playbook: String
    private let cluster: String
    /// The labels `cluster` of the series that this run replaces. A restore gives the cluster of a context a new ID.
    private let ownClusters: Set<String>
    /// Nil if the run has none.
    private let context: String?
    /// The label `file`; nil if the series are unique without it.
    private let file: String?

    /// - Parameters:
    ///   - previous: the content of the replaced file; nil if there is none.
    ///   - folder: the file's name and the other files that a collector reads; nil if there are none.
    ///   - resolvesConditions: whether a condition for which the record has no entry drops to 0.
    package static func render(
        _ record: RunRecord, previous: String?, folder: MetricsFolder? = nil, resolvesConditions: Bool = false
    ) -> String {
        let old = previous.flatMap { PrometheusSample.parse($0) } ?? []
        var report = PrometheusReport(record, old, folder)
        report.resolvesConditions = resolvesConditions
        let kept = old.filter { !report.isOwn($0) }
        return Metric.allCases.map { metric in
            let name = prefix + metric.rawValue
            let samples = kept.filter { $0.name == name } + report.samples(metric)
            guard !samples.isEmpty else { return "" }
            return "# HELP \(name) \(metric.help)\n# TYPE \(name) gauge\n" + samples.map(\.line).joined()
        }.joined()
    }

    /// Whether such a report may replace a file: the file is empty or was written by this project.
    package static func mayReplace(_ text: String) -> Bool { PrometheusSample.parse(text) != nil }

    private init(_ record: RunRecord, _ old: [PrometheusSample], _ folder: MetricsFolder?) {
        self.record = record
        self.old = old
        let name = record.playbook.name
        playbook = name.isEmpty ? Self.only("playbook", old) ?? "" : name
        let own = old.filter { [playbook] in $0["playbook"] == playbook }
        let isRehearsal = record.rehearsal != nil
        context = record.context ?? record.cluster?.context
        cluster = isRehearsal ? Self.copy : record.cluster?.id ?? Self.earlierCluster(of: context, own) ?? ""
        let ofContext = own.filter { [context] in context != nil && $0["context"] == context }
        let earlier = isRehearsal ? [] : ofContext.compactMap { $0["cluster"] }.filter { $0 != Self.copy }
        ownClusters = Set(earlier + [cluster, ""])
        file = folder.flatMap { [playbook, cluster] in $0.hasSeries(of: playbook, cluster) ? $0.file : nil }
    }

    // A run without a valid playbook or a reachable cluster updates the series of the previous run. Otherwise an alert
    // on them would resolve.
    private static func only(_ label: String, _ samples: [PrometheusSample]) -> String? {
        let values = Set(samples.compactMap { $0[label] })
        return values.count == 1 ? values.first : nil
    }

    private static func earlierCluster(of context: String?, _ samples: [PrometheusSample]) -> String? {
        guard let context else { return only("cluster", samples) }
        let named = samples.filter { $0["context"] != nil }
        if let cluster = only("cluster", named.filter { $0["context"] == context }) { return cluster }
        let others = Set(named.map { $0["cluster"] })
        return only("cluster", samples.filter { !others.contains($0["cluster"]) })
    }

    // If the cluster was unknown before, the series have no cluster label. A playbook that was invalid had no name, until
    // a run succeeds.
    private func isOwn(_ sample: PrometheusSample) -> Bool {
        if sample["playbook"] == "", record.verdict == .done { return true }
        return sample["playbook"] == playbook && sample["cluster"].map(ownClusters.contains) == true
    }

    private var labels: [(String, String)] {
        [("playbook", playbook), ("cluster", cluster)] + (file.map { [("file", $0)] } ?? [])
    }

    private enum Metric: String, CaseIterable {
        case lastRun = "last_run_timestamp_seconds"
        case lastSuccess = "last_success_timestamp_seconds"
        case lastExitCode = "last_exit_code"
        case duration = "duration_seconds"
        case stepFailures = "step_failures"
        case snapshotSize = "snapshot_size_bytes"
        case reclaimed = "reclaimed_bytes"
        case recovery = "recovery_seconds"
        case backupTime = "backup_timestamp_seconds"
        case backupKeys = "backup_keys"
        case attention
        case clusterInfo = "cluster_info"

        /// Do not change this text: node_exporter skips a metric whose help differs between two files.
        var help: String {
            switch self {
            case .lastRun: "When the last run ended."
            case .lastSuccess: "When a run last succeeded; 0 if no run has succeeded yet."
            case .lastExitCode: "The exit code of the last run."
            case .duration: "How long the last run took."
            case .stepFailures: "How many steps of the last run did not succeed."
            case .snapshotSize: "The size of the last snapshot that was taken."
            case .reclaimed: "Bytes that a member returned to its file system in the last run."
            case .recovery: "How long the last rehearsal took from a snapshot to a healthy cluster."
            case .backupTime: "When the backup was taken that the last rehearsal used."
            case .backupKeys: "How many keys that backup has."
            case .attention: "Whether the last run found this trouble, and the playbook does not accept it."
            case .clusterInfo: "The context through which the last run addressed the cluster; always 1."
            }
        }
    }

    private func samples(_ metric: Metric) -> [PrometheusSample] {
        let figures = RunFigures(record: record)
        switch metric {
        case .lastRun: return [sample(metric, ended)]
        case .lastSuccess: return [sample(metric, record.verdict == .done ? ended : kept(metric) ?? "0")]
        case .lastExitCode: return [sample(metric, "\(record.exitCode)")]
        case .duration: return [sample(metric, JUnitReport.time(record.run.seconds ?? 0))]
        case .stepFailures: return [sample(metric, "\(figures.failures.count)")]
        case .snapshotSize:
            let size = figures.snapshots.last.map { "\($0)" } ?? kept(metric)
            return size.map { [sample(metric, $0)] } ?? []
        case .reclaimed: return reclaimed
        case .recovery:
            return record.rehearsal?.recoverySeconds.map { [sample(metric, JUnitReport.time($0))] } ?? []
        case .backupTime:
            return record.rehearsal?.written.map { [sample(metric, "\($0.milliseconds / 1000)")] } ?? []
        case .backupKeys: return record.rehearsal?.keys.map { [sample(metric, "\($0)")] } ?? []
        case .attention: return attention
        case .clusterInfo:
            return context.map { [PrometheusSample(Self.prefix + metric.rawValue, labels + [("context", $0)], "1")] }
                ?? []
        }
    }

    // Every code has a series, so that it drops to 0.
    private var attention: [PrometheusSample] {
        let name = Self.prefix + Metric.attention.rawValue
        let raised = Set(record.alerts.map(\.code))
        return AttentionCode.allCases.map { code in
            let earlier = old.first { $0.name == name && isOwn($0) && $0["code"] == code.rawValue }?.value
            let isAccepted = record.acceptedEntries.contains { $0.code == code }
            let kept = code.isCondition && !resolvesConditions && !isAccepted ? earlier : nil
            let value = raised.contains(code) ? "1" : kept ?? "0"
            return PrometheusSample(name, labels + [("code", code.rawValue)], value)
        }
    }

    // A member that was skipped reclaimed 0 bytes; a playbook without a defragmentation has no such series.
    private var reclaimed: [PrometheusSample] {
        guard record.steps.contains(where: { $0.presentation.has(.reclaimsSpace) }) else { return [] }
        return MemberFigures.all(record).map { member in
            PrometheusSample(
                Self.prefix + Metric.reclaimed.rawValue, labels + [("member", member.label)],
                "\(member.reclaimed ?? 0)")
        }
    }

    private var ended: String {
        let time = record.run.ended ?? record.run.started
        return JUnitReport.time(Double(time.milliseconds) / 1000)
    }

    private func kept(_ metric: Metric) -> String? {
        old.first { $0.name == Self.prefix + metric.rawValue && isOwn($0) }?.value
    }

    private func sample(_ metric: Metric, _ value: String) -> PrometheusSample {
        PrometheusSample(Self.prefix + metric.rawValue, labels, value)
    }
}

/// One line of a Prometheus text file: `name{label="value"} 12`.
package struct PrometheusSample: Sendable, Hashable {
    package var name: String
    package var labels: [Label]
    /// The value exactly as in the file.
    package var value: String

    package struct Label: Sendable, Hashable {
        package var name: String
        package var value: String
    }

    init(_ name: String, _ labels: [(String, String)], _ value: String) {
        self.name = name
        self.labels = labels.map { Label(name: $0.0, value: $0.1) }
        self.value = value
    }

    package subscript(_ label: String) -> String? { labels.first { $0.name == label }?.value }

    var line: String {
        let list = labels.map { "\($0.name)=\"\(Self.escape($0.value))\"" }.joined(separator: ",")
        return "\(name){\(list)} \(value)\n"
    }

    private static func escape(_ text: String) -> String {
        text.replacingBytes(of: "\\", with: "\\\\").replacingBytes(of: "\"", with: "\\\"")
            .replacingBytes(of: "\n", with: "\\n")
    }

    /// The samples of a file that this project wrote; nil if a line has another form.
    package static func parse(_ text: String) -> [PrometheusSample]? {
        var samples: [PrometheusSample] = []
        for line in text.split(separator: "\n") where !line.hasPrefix("#") {
            guard let sample = PrometheusSample(line: line) else { return nil }
            samples.append(sample)
        }
        return samples
    }

    /// This project's samples in a file that may also have others.
    static func own(in text: String) -> [PrometheusSample] {
        text.split(separator: "\n").filter { $0.hasPrefix(PrometheusReport.prefix) }
            .compactMap { PrometheusSample(line: $0) }
    }

    /// As characters, a quote and a combining mark after it would be one.
    private typealias Scalars = Substring.UnicodeScalarView

    private init?(line: Substring) {
        let line = line.unicodeScalars
        guard let opening = line.firstIndex(of: "{"), let closing = line.lastIndex(of: "}"), opening < closing
        else { return nil }
        name = String(line[..<opening])
        value = String(line[line.index(after: closing)...].drop { $0 == " " })
        guard name.hasPrefix(PrometheusReport.prefix), Double(value) != nil,
            let labels = Self.labels(line[line.index(after: opening)..<closing])
        else { return nil }
        self.labels = labels
    }

    private static func labels(_ text: Scalars) -> [Label]? {
        var rest = text
        var labels: [Label] = []
        while !rest.isEmpty {
            guard let equals = rest.firstIndex(of: "=") else { return nil }
            let name = String(rest[..<equals])
            rest = rest[rest.index(after: equals)...]
            guard let value = quoted(&rest) else { return nil }
            labels.append(Label(name: name, value: value))
            if rest.first == "," { rest = rest.dropFirst() }
        }
        return labels
    }

    /// Takes a quoted string from the start of `rest`.
    private static func quoted(_ rest: inout Scalars) -> String? {
        guard rest.popFirst() == "\"" else { return nil }
        var value = ""
        while let scalar = rest.popFirst() {
            switch scalar {
            case "\"": return value
            case "\\":
                guard let escaped = rest.popFirst() else { return nil }
                value.unicodeScalars.append(escaped == "n" ? "\n" : escaped)
            default: value.unicodeScalars.append(scalar)
            }
        }
        return nil
    }
}

/// The folder of a metrics file: a collector reads all the files in it as one text.
package struct MetricsFolder: Sendable {
    /// The name of the written file, for example `backup.prom`.
    package var file: String
    /// The contents of the other metrics files, including those of other programs.
    package var others: [String]

    package init(file: String, others: [String]) {
        self.file = file
        self.others = others
    }

    /// Whether another file has series of this playbook and cluster without the label `file`.
    func hasSeries(of playbook: String, _ cluster: String) -> Bool {
        others.contains { text in
            PrometheusSample.own(in: text).contains {
                $0["playbook"] == playbook && $0["cluster"] == cluster && $0["file"] == nil
            }
        }
    }
}
