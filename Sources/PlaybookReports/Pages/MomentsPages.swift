package import PlaybookRecord

extension Page {
    /// The moments that can be restored, the gaps between them, and the snapshots.
    package init(_ record: MomentsRecord) {
        self.init(record.histories.isEmpty ? "Backups" : "Moments", title: record.place)
        for history in record.histories {
            add(.heading("History \(history.name)"))
            for span in history.spans {
                if span.from == span.to, span.firstRevision == span.lastRevision {
                    prose("\(span.from), revision \(span.firstRevision)", label: "one moment ", tone: .good)
                } else {
                    prose(
                        "from \(span.from) to \(span.to), revisions \(span.firstRevision) to \(span.lastRevision)",
                        label: "any moment ", tone: .good)
                }
                for gap in history.gaps where gap.firstRevision == span.lastRevision + 1 {
                    prose(
                        "changes are missing, so \(HumanValue.revisions(gap.firstRevision...gap.lastRevision)) cannot be restored",
                        label: "gap ", tone: .doubtfulHead)
                }
            }
            if history.spans.isEmpty {
                prose("its snapshot is missing, so nothing can be restored", label: "gap ", tone: .doubtfulHead)
            }
            gap()
            add(.table(Self.snapshots(history.snapshots, withPaths: false)))
            prose("\(HumanValue.count(history.segments, "file")) with changes, \(HumanValue.size(history.bytes))")
            gap()
        }
        if !record.backups.isEmpty {
            add(.table(Self.snapshots(record.backups, withPaths: true)))
            gap()
        }
        guard !record.backups.isEmpty || record.histories.contains(where: { !$0.spans.isEmpty }) else { return }
        let key = record.backups.last?.path.hasSuffix(".age") == true ? " --decrypt-with KEY-FILE" : ""
        let command = "etcd-playbook snapshot restore \(record.place)\(key)"
        prose(
            record.histories.isEmpty
                ? "To restore the newest: \(command)" : "To restore one: \(command) --at TIME, or --revision NUMBER")
    }

    private static func snapshots(_ snapshots: [MomentsRecord.Snapshot], withPaths: Bool) -> TextTable {
        var table = TextTable(titles: ["snapshot taken", "revision", "size"] + (withPaths ? ["path"] : []))
        for snapshot in snapshots {
            let revision = snapshot.revision == 0 ? "-" : "\(snapshot.revision)"
            let cells =
                ["\(snapshot.taken)", revision, HumanValue.size(snapshot.bytes)] + (withPaths ? [snapshot.path] : [])
            table.rows.append(cells.map { .init($0) })
        }
        return table
    }

    /// One line for each change.
    package init(_ record: KeyChangesRecord) {
        self.init("Changes", title: record.place)
        if record.omitted > 0 { prose("\(HumanValue.count(record.omitted, "older change")) left out") }
        var table = TextTable(titles: ["time", "revision", "", "key"])
        table.isWholeInPipes = true
        for change in record.changes {
            table.rows.append([
                .init("\(change.time)"), .init("\(change.revision)"), .init(change.isDeletion ? "deleted" : "written"),
                .init("\(change.key)"),
            ])
        }
        add(.table(table))
        defer { failure(record.error) }
        guard let last = record.changes.last else {
            if record.error == nil { prose("The keys did not change\(record.since.map { " since \($0)" } ?? "").") }
            return
        }
        let before = record.revisionBefore ?? last.before
        gap()
        prose(
            "To see the state before the last \(before == last.before ? "one" : "deletions"): etcd-playbook diff \(record.place) "
                + "--revision \(before); to restore it: etcd-playbook snapshot restore \(record.place) --revision \(before)"
        )
    }
}
