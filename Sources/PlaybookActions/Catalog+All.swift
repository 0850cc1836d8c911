package import PlaybookEngine

extension Catalog {
    /// All actions, in the order of the manual.
    package static let all = Catalog([
        // Space and backups
        Defragment.self, Compact.self, AlarmDisarm.self, Snapshot.self, Restore.self, RestoreKeys.self,
        Rebuild.self,
        // Checks
        CheckHealth.self, Diagnose.self, CheckHash.self, CheckCertificates.self, CheckUpgrade.self, CheckRelease.self,
        ShowStatus.self, RecordState.self,
        // Members
        MemberAdd.self, MemberPromote.self, MemberUpdate.self, MemberRemove.self, MoveLeader.self, Restart.self,
        DowngradeCluster.self,
        // Users and roles
        AuthList.self, AuthBootstrap.self, AuthEnable.self, AuthDisable.self, UserAdd.self, UserDelete.self,
        UserPasswd.self, RotatePassword.self, UserGrantRole.self, UserRevokeRole.self, RoleAdd.self, RoleDelete.self,
        RoleGrantPermission.self, RoleRevokePermission.self,
        // Keys and leases
        Put.self, Get.self, Delete.self, Rename.self, Transaction.self, Export.self, Import.self, Sync.self,
        Mirror.self,
        CompareV2.self, MigrateV2.self, DeleteV2.self, LeaseGrant.self, LeaseList.self, LeaseRevoke.self,
        LeaseTimeToLive.self,
        // The course of a run
        Assert.self, WaitFor.self, Watch.self, Pause.self, Notify.self,
    ])
}
