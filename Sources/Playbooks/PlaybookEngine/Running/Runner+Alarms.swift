import ClusterObservation
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

extension Runner {
    /// A warning if successful maintenance ends with an alarm, because "Done" suggests that the cluster takes writes.
    ///
    /// It makes a call only if the run began under an alarm.
    func warningAboutAlarms() async -> String? {
        guard isMaintenance, let client = setting.client, let view = plan.view,
            view.hasAlarm(.noSpace) || view.hasAlarm(.corrupt)
        else { return nil }
        guard let response = try? await client.alarms(options: .timeout(.seconds(5))) else {
            return "the run began under an alarm, and cannot tell whether it is over; check with etcd-playbook health"
        }
        let active = response.alarms.map(\.kind)
        if active.contains(.corrupt) {
            return "the CORRUPT alarm is still active, so the cluster rejects requests; "
                + "etcd-playbook health shows the next step"
        }
        guard active.contains(.noSpace) else { return nil }
        return "the NOSPACE alarm is still active, so the cluster rejects writes; "
            + "to reclaim space and clear the alarm, use \(RepairCommand.recoverSpace)"
    }

    /// Whether a step works on the members or their storage.
    private var isMaintenance: Bool {
        setting.playbook.allSteps.contains { step in
            setting.catalog.action(named: step.action)?.changesCluster == true && setting.needs[step.number] != .keys
        }
    }
}
