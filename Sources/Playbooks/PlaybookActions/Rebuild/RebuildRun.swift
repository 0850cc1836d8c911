import BackupStorage
import ClusterBackup
import ClusterObservation
import ClusterReading
import EtcdSnapshot
import KubernetesPods
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// The course of a rebuild. No host is switched before all hosts have the new data, so an interrupted run either begins
/// again or only finishes the switch.
struct RebuildRun: Sendable {
    @Indirect var step: Rebuild
    @Indirect var seen: Rebuild.Observation
    let executor: ChangeExecutor
    private var inspection: RebuildInspection { RebuildInspection(step: step, seen: seen, reader: executor.reader) }
    var limit: Duration { step.memberTimeout.duration }

    /// A failure also says what runs on each host.
    func run() async throws(StepFailure) -> RebuildWork.Proof {
        do {
            let proof = try await switchAll()
            await outlastStamp()
            return proof
        } catch {
            guard !Task.isCancelled else { throw error }
            // Once the pods run again, no temporary pod reads their volumes.
            let started =
                (try? await seen.pods?.set.presentReplicas()) ?? 0 > 0 ? try? await seen.pods?.set.states() : nil
            let states =
                if let started {
                    started.map { "the pod \($0.name) \($0.trouble ?? "runs")" }
                } else {
                    await concurrently(seen.layout.hosts) { await state(of: $0) }
                }
            executor.note("now: \(states.joined(separator: "; "))")
            executor.note(
                "to go back, stop etcd where it has the new data, replace the directory member there with "
                    + "member.before-\(seen.script.stamp), and start etcd on all hosts. With a separate wal-dir, "
                    + "first replace its .wal files with those in before-\(seen.script.stamp), if that exists")
            if let set = seen.pods?.set, started == nil {
                executor.note(
                    "to start the pods without finishing the rebuild: "
                        + CommandWords.line(set.kubectl.words + set.scaling(down: false)))
            }
            await outlastStamp()
            throw error
        }
    }

    /// Hosts know a rebuild by its stamp, so a later run that began in the same second would take this run's data for
    /// its own. The wait comes last, where it adds no downtime and an interruption changes no result.
    private func outlastStamp() async {
        while Timestamp.now().stamp == seen.script.stamp, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(50))
        }
    }

    private func state(of host: RebuildHost) async -> String {
        let check = await host.run("check", seen.script, within: .seconds(10), executor.reader)
        guard check.problem == nil else { return "the state of \(host.name) is unknown" }
        let data = check.isSwitched(by: seen.script) ? "the new" : check.size > 0 ? "its old" : "no"
        return "\(host.name) \(check.isRunning ? "runs" : "is not running,") with \(data) data"
    }

    private func switchAll() async throws(StepFailure) -> RebuildWork.Proof {
        let start = ContinuousClock.now
        var layout = seen.layout
        var script = seen.script
        let proof = if let proof = layout.proof { proof } else { try await prepare() }
        layout.proof = proof
        script.cluster = proof.cluster
        // Pods that an interrupted run has started with the new data keep running.
        let hasNewData = seen.layout.proof != nil && seen.facts?.checks.allSatisfy { $0.isSwitched(by: script) } == true
        let isStarted = seen.pods?.set.isInRebuild == false && (hasNewData || layout.hasSwitched)
        let pods = isStarted ? nil : seen.pods
        if pods != nil, seen.layout.proof != nil { try await perform(.stop, layout, script) }
        try await pods?.expectDown(executor.reader)
        // A volume that has lost the new data since then has no copy to install. The proof names its member.
        let replies = isStarted && !hasNewData ? [] : try await perform(.install, layout, script)
        try await pods?.expectDown(executor.reader)
        try await pods?.scaleUp(executor.reader)
        let kept = zip(layout.kept, replies).flatMap { host, reply in
            [reply.facts["kept"], reply.facts["log"]].compactMap { $0.map { "\(host.name):\($0)" } }
        }
        if !kept.isEmpty {
            executor.note("the old data is kept in \(kept.joined(separator: ", "))")
            let location = seen.pods == nil ? "" : " in the data directory"
            let hasLog = replies.contains { $0.facts["log"] != nil }
            let log = hasLog ? " replace the .wal files with those in before-\(script.stamp)," : ""
            executor.note(
                """
                to undo the rebuild, stop etcd on all hosts; on the hosts that have old data, move the directory \
                member away, rename member.before-\(script.stamp) to member\(location),\(log) and start etcd
                """)
        }
        try await RebuildProof(run: self, proof: proof).establish()
        await adoptBackups(proof)
        if layout.kept.count == 1 {
            executor.note("the new cluster has only one member; add more with the playbook add-member")
        }
        executor.note("the rebuild took \(HumanValue.duration(start.duration(to: .now) / .seconds(1)))")
        return proof
    }

    /// Leaves all old members stopped, and the new data beside the old.
    private func prepare() async throws(StepFailure) -> RebuildWork.Proof {
        let checks = seen.facts?.checks ?? []
        var script = seen.script
        guard let backup = seen.backup else {
            script.revision = seen.facts?.revision
            try await perform(.stop, seen.layout, script)
            let disks = try await inspection.fetch(zip(seen.layout.hosts, checks))
            let source = try disks.source(named: step.fromMember)
            let all = disks.all.map { "\($0.name) has revision \($0.summary.revision)" }.joined(separator: ", ")
            executor.note("uses the data of \(source.name): \(all)")
            return try await send(source.backup, checks, above: disks.all.map(\.summary.revision).max())
        }
        // After an interruption, only the disks show how far the old cluster had got.
        let disks = seen.layout.hasStopped ? try? await inspection.fetch(zip(seen.layout.hosts, checks)) : nil
        let revision = disks?.all.map(\.summary.revision).max() ?? seen.facts?.revision
        let proof = try await send(backup, checks, above: revision)
        if seen.serves { try await saveCurrentState() }
        // The copy can have taken minutes.
        script.revision = max(try await inspection.expectNoRecovery() ?? 0, revision ?? 0)
        try await perform(.stop, seen.layout, script)
        return proof
    }

    private func saveCurrentState() async throws(StepFailure) {
        var snapshot = try await step.saving(executor.reader)
        // An interrupted run may have saved an earlier state under this name.
        snapshot.overwrite = !executor.reader.earlierCalls.isEmpty
        var found = try await snapshot.observe(executor.reader)
        // Each rebuild gives new IDs, so the copies of two rebuilds are always those of several clusters.
        found.severalClusters = nil
        _ = try await snapshot.act(found, try snapshot.predict(found), through: executor)
        executor.note(
            "the state before this run is also saved as a snapshot; to restore it, repeat this rebuild with "
                + CommandWords.line(["from=\(snapshot.to)", "go-back=true"])
        )
    }

    private func send(_ source: OpenedBackup, _ checks: [RebuildHost.Reply], above revision: Int64?)
        async throws(StepFailure)
        -> RebuildWork.Proof
    {
        executor.reader.wait(for: "\(source.name) to be checked and restored")
        // The copy of a rehearsal has no client certificates.
        let hasUser = await executor.reader.ownUser() != nil
        let data = try await RebuildData(
            source, for: seen.layout.kept, isDisk: seen.backup == nil,
            withoutAuth: executor.reader.isRehearsal && !hasUser,
            above: [revision, step.revisionAbove].compactMap(\.self).max())
        let isStopped = seen.layout.hasStopped || seen.backup == nil
        try inspection.expectRoom(for: data.restored.summary.sizeAfterRewrite, checks, isStopped: isStopped)
        var script = seen.script
        script.cluster = data.clusterID
        script.revision = seen.backup == nil ? revision : nil
        let proof = try await alongside({ await data.proof() }) { proof throws(StepFailure) in
            try await perform(.send, seen.layout, script) { try await data.send(to: $0.name, through: $1) }
            return await proof.value()
        }
        data.restored.notes.filter { !data.restored.losses.contains($0) }.forEach(executor.note)
        // The plan of a rebuild from a backup has this entry already.
        for loss in data.restored.losses where seen.backup == nil { executor.add(.missingWrites(loss, in: "the disk")) }
        do { return try proof.get() } catch { throw StepFailure(error) }
    }

    /// Runs one command on all of its hosts at the same time.
    @discardableResult
    func perform(
        _ phase: RebuildWork.Phase, _ layout: RebuildLayout, _ script: HostScript,
        transfer: @escaping @Sendable (RebuildHost, ChildProcess) async throws -> Void = { _, _ in }
    ) async throws(StepFailure) -> [RebuildHost.Reply] {
        let effects = layout.effects(phase)
        let made = { (replies: [RebuildHost.Reply]) in zip(effects, replies).filter { $1.problem == nil }.map(\.0) }
        let replies = try await executor.perform(effects, made: made) { _ in
            if phase == .stop { try await seen.pods?.scaleDown(executor.reader) }
            let replies = await concurrently(phase == .stop ? layout.hosts : layout.kept) { host in
                await host.run(phase.rawValue, script, within: limit, executor.reader) { try await transfer(host, $0) }
            }
            // A copy changes nothing that etcd uses. The other commands can fail halfway.
            if phase != .send, var failure = Self.failure(.unknown, replies) {
                if Task.isCancelled { failure.message = "interrupted while the commands on the hosts were running" }
                failure.help =
                    phase == .stop
                    ? "etcd may be stopped on all hosts. Resume to finish the rebuild, or start etcd to keep the old data"
                    : "etcd may be stopped, and some hosts may have the new data. Resume to finish the rebuild"
                throw failure
            }
            return replies
        }
        if let failure = Self.failure(.failed, replies) { throw failure }
        return replies
    }

    static func failure(_ kind: StepFailure.Kind, _ replies: [RebuildHost.Reply]) -> StepFailure? {
        let problems = replies.compactMap(\.problem)
        guard !problems.isEmpty else { return nil }
        return StepFailure(
            kind, problems.joined(separator: "; "), help: "correct the cause, then resume", next: .resume)
    }
}
