package import BackupStorage
package import ClusterBackup
import EtcdClient
import EtcdSnapshot
package import PlaybookEngine
package import PlaybookRecord

extension RecordedState {
    /// How much of a backup's JSON values stays in memory, so that a plan can name the paths that change.
    private static let mostDocumentBytes = 128 << 20

    /// What a backup shows: all keys, leases, users and roles, but not the state of the members.
    package init(_ backup: OpenedBackup, taken: Timestamp) async throws(BackupProblem) {
        self = try await backup.read { database throws(SnapshotError) in
            let summary = try database.summarize()
            var state = RecordedState(recorded: taken, revision: summary.revision)
            state.oldestRevision = max(summary.compactRevision, 1)
            state.servesKubernetes = summary.hasKubernetesKeys
            state.leases = Set(try database.leases().map(\.id))
            state.prefixes = [[]]
            var access = AccessRules(isOn: summary.isAuthEnabled)
            for user in try database.users() { access.users[user.name] = user.roles }
            for role in try database.roles() {
                access.roles[role.name] = role.permissions.map {
                    Permission(
                        $0.mayRead ? ($0.mayWrite ? .readWrite : .read) : .write,
                        KeyRange(key: $0.key, rangeEnd: $0.rangeEnd))
                }
            }
            state.access = access
            var documentBytes = 0
            try database.forEachKey { key in
                state.keys.append(
                    Key(
                        KeyValue(
                            key: key.key, value: key.value, createRevision: key.createRevision,
                            modRevision: key.modRevision, version: key.version, lease: key.lease)))
                let first = key.value.first { $0 > UInt8(ascii: " ") }
                if first == UInt8(ascii: "{") || first == UInt8(ascii: "["), documentBytes < Self.mostDocumentBytes {
                    documentBytes += key.value.count
                    state.keys[state.keys.count - 1].document = key.value
                }
            }
            state.sortKeys()
            return state
        }
    }
}
