package import PlaybookRecord

extension Page {
    /// What was deleted or overwritten, with numbers to choose from.
    package init(_ record: LostKeysRecord) {
        self.init("Deleted and overwritten keys")
        let start = [
            record.firstRevision.map { "since revision \($0)" }, record.backup.map { "in \($0)" },
        ].compactMap(\.self).joined(separator: ", or ")
        guard !record.keys.isEmpty else {
            prose("No such key was deleted or overwritten \(start).")
            return
        }
        let hasTimes = record.keys.contains { $0.time != nil }
        var table = TextTable(titles: ["", "key", "change", "revision"] + (hasTimes ? ["time"] : []))
        table.isWholeInPipes = true
        for (index, key) in record.keys.enumerated() {
            table.rows.append(
                [
                    .init("\(index + 1)", isNumber: true), .init(key.object ?? "\(key.key)"),
                    .init(Self.words(key)), .init(key.revision.map { "\($0)" } ?? "", isNumber: true),
                ] + (hasTimes ? [.init(key.time.map { "\($0)" } ?? "")] : []))
        }
        add(.table(table))
        if record.omitted > 0 {
            prose("\(HumanValue.count(record.omitted, "more key")); show them with --limit, or choose with --prefix")
        }
        gap()
        let numbered = zip(Int(1)..., record.keys).filter { _, key in key.change == .deleted || key.leftOut == nil }
        var reasons: [String?] = [nil]
        for (_, key) in numbered where !reasons.contains(key.leftOut) { reasons.append(key.leftOut) }
        for reason in reasons {
            let numbers = numbered.filter { $0.1.leftOut == reason }.map(\.0)
            if !numbers.isEmpty {
                prose(Self.ranges(numbers), label: reason.map { "Left out (\($0)): " } ?? "Proposed: ")
            }
        }
        prose("Deleted or overwritten \(start).")
    }

    /// As `1-3,7`.
    private static func ranges(_ numbers: [Int]) -> String {
        let all = Set(numbers)
        return zip(numbers.filter { !all.contains($0 - 1) }, numbers.filter { !all.contains($0 + 1) })
            .map { $0 == $1 ? "\($0)" : "\($0)-\($1)" }.joined(separator: ",")
    }

    private static func words(_ key: LostKeysRecord.Key) -> String {
        switch key.change {
        case .deleted: key.exists ? "deleted, but exists" : "deleted"
        case .overwritten: "overwritten"
        }
    }
}
