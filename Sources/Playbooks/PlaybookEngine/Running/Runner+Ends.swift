import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// What prevents a run from starting another step: time limits, a lost lock, a lost lease, or a signal.
extension Runner {
    mutating func stopReason(before path: StepPath, _ place: Placement) -> StepFailure? {
        end(at: place)?.overdue ?? loss(at: place) ?? (isToldToStop ? .stopped : nil)
            ?? cleanedUp(before: path, place) ?? obstacle(at: path, place.time?.overdue ?? lostLease(at: place))
            ?? badEnd(before: path)
    }

    // A run ends a list at its first failure.
    func goesOn(after failure: StepFailure, _ place: inout Placement) -> Bool { false }

    /// Why a run that started only for its backups stops before its first change: the plan knows that the run would
    /// fail.
    private func badEnd(before path: StepPath) -> StepFailure? {
        guard configuration.history == nil, !configuration.log.hasChanged, !locking.leavesWork,
            let failure = outcome.plannedFailure,
            let planned = plan.steps.first(where: { $0.path == path }),
            planned.changesCluster || planned.certainFailure?.kind == .unreachable
        else { return nil }
        return failure
    }

    /// Why a block stops here: as in the interrupted run, otherwise for this reason. It is written to the journal, because
    /// a rescue may follow.
    mutating func obstacle(at path: StepPath, _ reason: StepFailure?) -> StepFailure? {
        if let before = course.take(\.obstacle, at: path) { return StepFailure(before.reason) }
        guard let reason = course.afterInterruption(reason) else { return nil }
        course.record(.obstacle(JournalObstacle(path, FailureRecord(reason))))
        return reason
    }

    /// Whether the run was told to stop.
    var isToldToStop: Bool { course.afterInterruption(Task.isCancelled) == true }

    /// Determines the deadline of the run.
    ///
    /// - Returns: why the run must not start now; nil if it may.
    mutating func findEnd() -> StepFailure? {
        end = configuration.host.end
        guard let window = configuration.playbook.window else { return nil }
        do throws(StepFailure) {
            end = try RunDeadline(window).sooner(configuration.host.end)
            return nil
        } catch { return error }
    }

    /// The deadline that applies here; nil if there is none.
    func end(at place: Placement) -> RunDeadline? { place.comesAlways ? nil : course.afterInterruption(end) }

    /// Why no step may start without the lock.
    private func loss(at place: Placement) -> StepFailure? {
        place.comesAlways ? nil : course.afterInterruption(locking.lock?.loss)
    }

    /// Why no step may start without its lease.
    private func lostLease(at place: Placement) -> StepFailure? {
        // The step that was interrupted there only finds out what became of its calls.
        place.isCleanedUp ? nil : place.leases.lazy.compactMap(\.loss).first
    }
}
