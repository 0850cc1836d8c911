package import PlaybookRecord

extension Page {
    /// A list of runs, one per line.
    ///
    /// - Parameter hasOthers: whether filters have left out a run.
    package init(_ runs: [JournalSummary], hasOthers: Bool = false) {
        self.init("Runs")
        guard !runs.isEmpty else {
            prose(hasOthers ? "None of the runs here matches the filters." : "There are no journals of runs here.")
            return
        }
        var table = TextTable(titles: [
            "id", "started (UTC)", "playbook", "result", "changed", "by", "etcd user", "time", "cluster", "commit",
        ])
        // The id begins with the time of the start.
        table.optional = ["started (UTC)", "time"]
        table.isWholeInPipes = true
        for run in runs {
            let time = run.ended.map { Double($0.milliseconds - run.started.milliseconds) / 1000 }
            // An invalid playbook has no name.
            let name = run.playbook.isEmpty ? run.path.split(separator: "/").last.map(String.init) ?? "" : run.playbook
            let changes = run.changes == 0 ? "-" : HumanValue.count(run.changes, "step")
            let commit = run.commit.map { String($0.prefix(7)) } ?? "-"
            table.rows.append([
                .init(run.run), .init(run.started.minute), .init(name), Self.state(run), .init(changes),
                .init(run.actor ?? run.user ?? "-"), .init(run.etcdUsers?.joined(separator: ", ") ?? "-"),
                .init(time.map(HumanValue.duration) ?? "-"),
                .init(run.clusterName), .init(commit),
            ])
        }
        if runs.allSatisfy({ $0.commit == nil }) { table.remove("commit") }
        if runs.allSatisfy({ $0.etcdUsers == nil }) { table.remove("etcd user") }
        if let grid = HistoryGrid(runs) { add(.picture(grid.markup)) }
        add(.table(table))
        if runs.contains(where: { $0.error != nil || !$0.alerts.isEmpty }) { gap() }
        for run in runs {
            if let error = run.error { prose(error.message, label: "\(run.run): ", tone: .bad) }
            for entry in run.alerts { prose(entry.headline, label: "\(run.run): ", tone: .doubtful) }
        }
    }

    private static func state(_ run: JournalSummary) -> TextTable.Cell {
        let times = run.resumed == 0 ? "" : ", resumed \(run.resumed == 1 ? "once" : "\(run.resumed) times")"
        switch run.state {
        case JournalSummary.running: return .init("running" + times)
        case JournalSummary.cutOff: return .init("cut off" + times, .doubtful)
        case Verdict.done.rawValue where !run.alerts.isEmpty: return .init("done, needs attention" + times, .doubtful)
        case Verdict.done.rawValue: return .init("done" + times, .good)
        default: return .init(run.state + times, .bad)
        }
    }
}

extension Page {
    /// The holder of a run lock.
    package init(_ lock: LockRecord) {
        self.init("Lock")
        let key = VisibleText.line(lock.key)
        guard lock.isHeld, let holder = lock.holder else {
            prose(
                lock.isHeld
                    ? "The lock \(key) is held by a key that etcd-playbook did not create."
                    : "No run holds the lock \(key).")
            return
        }
        let step = holder.step.map { [Fact("step", $0)] } ?? []
        let end = lock.secondsLeft.map { "in \($0) s, unless its run renews it" } ?? "never"
        let facts = [
            Fact("lock", lock.key), Fact("run", holder.run), Fact("playbook", holder.playbook),
            Fact("by", "\(holder.user)@\(holder.host), process \(holder.process)"), Fact("since", "\(holder.since)"),
        ]
        add(.facts(facts + step + [Fact("ends", end)], column: 8))
    }
}

extension Page {
    /// A command that has no result.
    package init(_ record: ErrorRecord) {
        self.init("Error")
        failure(record.error)
        result = Result(subject: "Result", word: "none", details: ["exit code \(record.exitCode)"], tone: .badHead)
    }
}

extension JournalSummary {
    /// The cluster as its operator calls it, or else the start of its id.
    var clusterName: String { context ?? cluster.map { String($0.prefix(8)) } ?? "-" }
}
