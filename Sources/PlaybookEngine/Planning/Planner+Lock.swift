import EtcdClient
package import PlaybookLanguage
import PlaybookRecord

extension Planner {
    /// Makes the plan of a run that may wait for the lock. While another run has taken a member away, guards refuse
    /// the plan, so it is made again after that run.
    ///
    /// - Parameter timeout: how long to wait; nil for not at all.
    package static func plan(_ setting: RunSetting, waitingForLock timeout: PlaybookDuration?) async -> Plan {
        guard let timeout, setting.isLocked, let client = setting.client else { return await plan(setting) }
        let (key, end) = (LockKey(setting.playbook.lock.key, client), ContinuousClock.now + timeout.duration)
        var hasRetried = false
        while true {
            let plan = await plan(setting)
            guard plan.refusal != nil else { return plan }
            var hasWaited = false
            while ContinuousClock.now < end, let held = try? await key.look() {
                if !hasWaited {
                    setting.log.report(.planning("waiting for the run lock: \(held.holder?.words ?? "held")"))
                }
                hasWaited = true
                guard (try? await Task.sleep(for: .milliseconds(250), clock: .continuous)) != nil else { return plan }
            }
            // The other run may have ended just after the plan.
            guard ContinuousClock.now < end, hasWaited || !hasRetried else { return plan }
            hasRetried = !hasWaited
        }
    }
}
