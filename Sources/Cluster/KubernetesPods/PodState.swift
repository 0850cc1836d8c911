import PlaybookRecord

/// What Kubernetes knows about one pod.
package struct PodState: Sendable, Equatable {
    package let name: String
    package private(set) var exists = false
    package private(set) var isReady = false
    /// The container whose log says most: etcd, or an init container that has not finished.
    package private(set) var container: String
    /// Whether that container runs now, and whether it has run before.
    package private(set) var isRunning = false
    package private(set) var hasEnded = false
    package private(set) var restarts = 0
    /// Whether its last end was a kill for memory.
    package private(set) var ranOutOfMemory = false
    /// Why etcd does not run, as the rest of a sentence that begins with "its pod"; nil if Kubernetes shows no reason.
    package private(set) var trouble: String?

    init(_ name: String, _ pod: Manifest.Pod?, etcd: String) {
        self.name = name
        container = etcd
        trouble = "does not exist"
        guard let pod else { return }
        let conditions = pod.status?.conditions ?? []
        exists = true
        isReady = conditions.contains { $0.type == "Ready" && $0.status == "True" }
        let phase = pod.status?.phase ?? "Pending"
        let preparing = pod.status?.initContainerStatuses?.last {
            phase == "Pending" && $0.state?["terminated"]?.exitCode != 0
                && $0.state?["waiting"]?.reason != "PodInitializing"
        }
        guard let status = preparing ?? pod.status?.containerStatuses?.first(where: { $0.name == etcd }) else {
            let reason = pod.status?.message ?? conditions.first { $0.status == "False" }?.message
            trouble = "is \(phase)" + Self.detail(reason)
            return
        }
        let waiting = status.state?["waiting"]
        let end = status.state?["terminated"] ?? status.lastState?["terminated"]
        container = status.name
        restarts = status.restartCount ?? 0
        hasEnded = end != nil
        isRunning = status.state?["running"] != nil
        ranOutOfMemory = end?.reason == "OOMKilled"
        let who = preparing == nil ? "the container" : "the init container \(container)"
        if isRunning, isReady || end == nil {
            trouble = preparing == nil ? nil : "waits for \(who)"
        } else if let end, waiting == nil || waiting?.reason == "CrashLoopBackOff" {
            let state = waiting == nil ? "is not ready" : "is in CrashLoopBackOff"
            let how = ranOutOfMemory ? "ran out of memory (OOMKilled)" : "exited with code \(end.exitCode ?? 0)"
            trouble =
                "\(state) after \(HumanValue.count(restarts, "restart")): \(who) \(how)"
                + Self.detail(end.reason == "StartError" ? end.message : nil)
        } else {
            trouble = "is in \(waiting?.reason ?? phase)" + Self.detail(waiting?.message)
        }
    }

    /// The scheduler appends its attempts at preemption, which never name the cause.
    private static func detail(_ message: String?) -> String {
        message.map {
            ": " + $0.replacing(/\.?( (no new claims to deallocate, )?preemption: .*)?$/, with: "").prefix(300)
        } ?? ""
    }
}
