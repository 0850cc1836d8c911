package import PlaybookEngine

extension Catalog {
    /// The actions by job, the common ones first. This is the order of the manual.
    package static let jobs: [(title: String, actions: [any Action.Type])] = [
        (
            "Backup and restore",
            [Snapshot.self, Restore.self, RestoreKeys.self, Rebuild.self]
        ),
        ("Disk space", [Defragment.self, Compact.self, AlarmDisarm.self]),
        (
            "Checks",
            [
                CheckHealth.self, Diagnose.self, CheckHash.self, CheckCertificates.self, ShowStatus.self,
                RecordState.self,
            ]
        ),
        (
            "Members",
            [Restart.self, MemberAdd.self, MemberPromote.self, MemberRemove.self, MemberUpdate.self, MoveLeader.self]
        ),
        (
            "Keys",
            [
                Put.self, Get.self, Delete.self, Sync.self, Import.self, Export.self, Rename.self, Transaction.self,
                Mirror.self,
            ]
        ),
        ("Users and roles", [AuthBootstrap.self, AuthList.self, RotatePassword.self]),
        ("Control flow", [Assert.self, WaitFor.self, Watch.self, Pause.self, Notify.self]),
        (
            "Upgrades",
            [
                CheckUpgrade.self, CheckRelease.self, DowngradeCluster.self, CompareV2.self, MigrateV2.self,
                DeleteV2.self,
            ]
        ),
        ("Leases", [LeaseGrant.self, LeaseList.self, LeaseRevoke.self, LeaseTimeToLive.self]),
        (
            "Single changes to users and roles",
            [
                AuthEnable.self, AuthDisable.self, UserAdd.self, UserDelete.self, UserPasswd.self, UserGrantRole.self,
                UserRevokeRole.self, RoleAdd.self, RoleDelete.self, RoleGrantPermission.self, RoleRevokePermission.self,
            ]
        ),
    ]

    /// All actions, in the order of the manual.
    package static let all = Catalog(jobs.flatMap(\.actions), playbooks: Starter.shipped.map(\.text))
}
