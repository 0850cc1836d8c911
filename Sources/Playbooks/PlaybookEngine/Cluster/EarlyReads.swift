import EtcdClient
import Synchronization

/// Keys that a single change reads while the cluster is being observed, which saves a round trip for each. Its
/// transaction compares the lock and does not depend on the key, so they may be a moment old.
final class EarlyReads: Sendable {
    private let responses = Mutex<[GetRequest: GetResponse]>([:])

    /// A read that fails is made again by the code that needs it.
    func read(_ key: [UInt8], with client: EtcdClient) async {
        let request = GetRequest(.key(key))
        guard let response = try? await client.get(request) else { return }
        // After the observation, the key may have been read again already.
        responses.withLock { if !Task.isCancelled { $0[request] = response } }
    }

    /// Each response is used once.
    func take(_ request: GetRequest) -> GetResponse? {
        responses.withLock { $0.isEmpty ? nil : $0.removeValue(forKey: request) }
    }
}
