import ClusterObservation
import EtcdClient
import PlaybookLanguage
import Synchronization

/// The logins that a plan and its run have made. Each costs etcd a bcrypt hash, so none is repeated while etcd's revision
/// of its users and roles stays the same. If that revision cannot be read, nothing is reused.
final class KnownLogins: Sendable {
    struct Login: Hashable {
        let user: String
        let password: String
    }

    /// What is known at one revision of the users and roles.
    final class Memory: Sendable {
        let results = Mutex<[Login: Bool]>([:])
        let clients = Mutex<[Login: EtcdClient]>([:])
    }

    private struct State {
        var mayAsk = false
        var latest: (revision: UInt64, memory: Memory)?
    }

    private let state = Mutex(State())

    /// Decides whether etcd may be asked for the revision. That request crashes a member that runs 3.4, so every member
    /// must be known to run a later version, and no step may wait for a restart, which could be a downgrade.
    func consider(_ view: ClusterView?, _ configuration: RunConfiguration) {
        let members = view?.members ?? []
        let areNew = members.allSatisfy { member in member.version.map { !ServerVersion.isOlder($0, "3.5.0") } ?? false
        }
        let waits = configuration.playbook.allSteps.contains {
            configuration.catalog.action(named: $0.action)?.has(.waitsForOthers) == true
        }
        state.withLock { $0.mayAsk = !members.isEmpty && areNew && !waits }
    }

    /// What still holds now; an empty memory if the users or roles have changed, or if that is unknown.
    func current(asking client: EtcdClient?) async -> Memory {
        guard let client, state.withLock({ $0.mayAsk }) else { return Memory() }
        let status = try? await client.authStatus()
        return state.withLock { state in
            // A user without the role root would be denied each time.
            if status == nil { state.mayAsk = false }
            guard let status, status.enabled else {
                state.latest = nil
                return Memory()
            }
            if let latest = state.latest, latest.revision == status.authRevision { return latest.memory }
            let memory = Memory()
            state.latest = (status.authRevision, memory)
            return memory
        }
    }
}
