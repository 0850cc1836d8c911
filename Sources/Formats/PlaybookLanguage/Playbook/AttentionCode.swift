/// The kinds of trouble that a run can report although it has succeeded. A code never gets a new meaning.
package enum AttentionCode: String, Sendable, Hashable, Codable, CaseIterable {
    // The cluster's condition at the end of a run.
    case memberDown = "member-down"
    case noQuorum = "no-quorum"
    case noSpaceAlarm = "nospace-alarm"
    case corruptAlarm = "corrupt-alarm"
    case membersDiffer = "members-differ"
    case quotaNearlyFull = "quota-nearly-full"
    case certificateExpiring = "certificate-expiring"
    case peerLinkMissing = "peer-link-missing"
    case healthUnknown = "health-unknown"

    // Backups.
    case massDeletion = "mass-deletion"
    case revisionFell = "revision-fell"
    case otherClusterBackups = "other-cluster-backups"
    case backupNotCompared = "backup-not-compared"
    case deletedForRoom = "deleted-for-room"
    case retentionFailed = "retention-failed"
    case backupFromFuture = "backup-from-future"
    case backupOutdated = "backup-outdated"

    // What a step has found, or has left behind.
    case peerCertificateExpiring = "peer-certificate-expiring"
    case twoVoters = "two-voters"
    case restoreIncomplete = "restore-incomplete"
    case rebuildUnfinished = "rebuild-unfinished"
    case kubernetesLockedOut = "kubernetes-locked-out"

    // The run itself.
    case lockLost = "lock-lost"
    case changeLeftOut = "change-left-out"
    case journalIncomplete = "journal-incomplete"

    /// Whether it describes the cluster at the end of a run, and so repeats until somebody repairs the cluster.
    package var isCondition: Bool {
        switch self {
        case .memberDown, .noQuorum, .noSpaceAlarm, .corruptAlarm, .membersDiffer, .quotaNearlyFull,
            .certificateExpiring, .peerLinkMissing, .healthUnknown:
            true
        default: false
        }
    }

    /// Whether it says that the cluster has lost data. Only one run finds that, so somebody must hear of it then.
    package var isLoss: Bool { [.massDeletion, .revisionFell].contains(self) }

    /// Whether it is a condition in which members or the whole cluster do not serve.
    package var isOutage: Bool {
        [.memberDown, .noQuorum, .noSpaceAlarm, .corruptAlarm, .healthUnknown].contains(self)
    }
}
