package import PlaybookRecord

extension Page {
    /// Each incident with its keys and its command, and then the other keys. The keys have numbers to choose from.
    ///
    /// - Parameter most: how many keys of each incident are shown.
    package init(_ record: LostKeysRecord, most: Int) {
        self.init("Deleted and overwritten keys")
        let start = [
            record.firstRevision.map { "since revision \($0)" }, record.backup.map { "in \($0)" },
        ].compactMap(\.self).joined(separator: ", or ")
        guard !record.keys.isEmpty else {
            prose("No such key was deleted or overwritten \(start).")
            if record.backup == nil, record.firstRevision ?? 0 > 2 {
                prose("To find keys that were lost before the last compaction, pass a backup with --from.")
            }
            return
        }
        let all = record.incidents ?? []
        let shown = Array(all.filter { !$0.routine }.prefix(8) + all.filter(\.routine).prefix(4))
        var listed: Set<Int> = []
        for row in shown {
            prose(
                Self.words(row),
                label: row.routine ? "Routine: " : row.proposed && record.guess == nil ? "Proposed: " : "")
            addKeys((row.keys ?? []).filter { listed.insert($0).inserted }, of: record, most: most)
            add(.lines([row.command]))
            gap()
        }
        let others = Dictionary(grouping: record.keys.indices.filter { !listed.contains($0) }) {
            record.keys[$0].leftOut
        }
        for (reason, positions) in others.sorted(by: { $0.value[0] < $1.value[0] }) where most > 0 {
            prose(reason.map { "Left out (\($0)):" } ?? "Proposed:")
            addKeys(positions, of: record, most: all.isEmpty ? .max : most)
            gap()
        }
        if all.count > shown.count { prose("There are more incidents; choose with --prefix, or see --format json.") }
        guard most > 0 else { return }
        if record.omitted > 0 {
            prose("\(HumanValue.count(record.omitted, "more key")); show them with --limit, or choose with --prefix")
        }
        prose("Deleted or overwritten \(start).")
        for line in LostKeysRecord.State.lines(record.states ?? []) where all.isEmpty { prose(line) }
        if let guess = record.guess { prose("Nothing is proposed, because \(guess).") }
    }

    private mutating func addKeys(_ positions: [Int], of record: LostKeysRecord, most: Int) {
        guard most > 0, !positions.isEmpty else { return }
        let lines = positions.prefix(most).map { position in
            let key = record.keys[position]
            let when = (key.time?.description ?? key.revision.map { "revision \($0)" }).map { ", \($0)" } ?? ""
            return "\(position + 1)  \(key.object ?? "\(key.key)") (\(Self.words(key))\(when))"
        }
        add(.lines(lines + (positions.count > most ? ["and more; --verbose lists them"] : [])))
    }

    private static func words(_ row: LostKeysRecord.Incident) -> String {
        let counts = [(row.deleted, "deleted"), (row.overwritten, "overwritten")].filter { $0.0 > 0 }
        let spaces = (row.namespaces ?? []).isEmpty ? "" : " in namespace \(HumanValue.list(row.namespaces ?? []))"
        let position =
            row.kinds.map { "\(spaces) (\($0.joined(separator: ", ")))" }
            ?? "\(row.deleted + row.overwritten > 1 ? " under" : ":") \(row.prefix)"
        let time = row.time.map { row.backup == nil ? ", at \($0)" : ", since the backup of \($0)" } ?? ""
        return counts.map { "\(HumanValue.count($0, "key")) \($1)" }.joined(separator: " and ") + position + time
            + (row.deleted > 0 && row.missing == 0 ? "; they exist again" : "")
    }

    private static func words(_ key: LostKeysRecord.Key) -> String {
        switch key.change {
        case .deleted: key.exists ? "deleted, but exists" : "deleted"
        case .overwritten: "overwritten"
        }
    }
}

extension LostKeysRecord.State {
    /// Says from which states the keys come.
    package static func lines(_ states: [Self]) -> [String] {
        let used = states.filter(\.proposed)
        let most = 5
        var lines = used.prefix(most).map { state in
            "Proposing \(HumanValue.count(state.keys, "key")) from \(state.name)"
                + (state.when ?? (state.source == .cluster ? "; etcd does not record its time" : "")) + "."
        }
        if used.count > most { lines.append("More keys come from \(HumanValue.count(used.count - most, "state")).") }
        return lines
    }

    private var name: String {
        switch source {
        case .cluster: "revision \(revision ?? 0) of the cluster"
        case .continuous: "revision \(revision ?? 0) in \(backup ?? "")"
        case .snapshot: (revision.map { "revision \($0) in " } ?? "") + "the snapshot \(backup ?? "")"
        }
    }

    private var when: String? { until.map { ", the state until \($0)" } ?? time.map { ", the state at \($0)" } }
}
