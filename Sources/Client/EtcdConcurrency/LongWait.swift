/// A task has waited long for a lock or a leadership that another task of the same session holds.
///
/// That is harmless if the holder is only slow. If the holder waits for this task, neither will ever go on.
/// ``EtcdSession/reportLongWaits(after:to:)`` chooses where such waits are reported.
public struct LongWait: Sendable, CustomStringConvertible {
    /// The name of the lock or the election.
    public let name: String
    /// How long the task has waited for this holder.
    public let duration: Duration

    /// What the task waits for, and what to do about it.
    public var description: String {
        "a task has waited \(duration.components.seconds)s for \"\(name)\", which another task of the same session "
            + "holds. If these tasks are meant to share it, create the EtcdMutex or EtcdElection with `owner: .session`."
    }

    /// When a wait is long, and who is told.
    struct Reporter: Sendable {
        var delay = Duration.seconds(10)
        /// A program that hangs has usually not prepared for it, so the default is visible.
        var report: @Sendable (LongWait) -> Void = { writeToStandardError("EtcdConcurrency: \($0)") }
    }
}
