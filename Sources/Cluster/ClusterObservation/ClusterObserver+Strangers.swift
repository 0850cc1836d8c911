import EtcdClient
import SystemTools

extension ClusterObserver {
    /// Adds to a view whether something responds at the members' peer URLs. If this host reaches none of them, they may be
    /// on a network of their own, and nothing is added.
    package func tryPeerURLs(in view: inout ClusterView) async {
        let responding = await respondAtPeerURLs(view.members)
        guard responding.contains(true) else { return }
        for (index, responds) in responding.enumerated() { view.members[index].respondsToPeers = responds }
    }

    /// For each member, whether something responds to this host at one of its peer URLs.
    func respondAtPeerURLs(_ members: [MemberView]) async -> [Bool] {
        await concurrently(members) { member in
            for url in member.peerURLs where await responds(atPeerURL: url) { return true }
            return false
        }
    }

    private func responds(atPeerURL url: String) async -> Bool {
        guard let endpoint = try? EtcdEndpoint(url) else { return false }
        var options = CallOptions.timeout(min(timeout, .seconds(1)))
        options.maxRetries = 0
        do throws(EtcdError) {
            _ = try await client.peerURLs(knownAt: endpoint, options: options)
            return true
        } catch {
            // Peers often require a certificate that this client does not have. Then the server responds, too.
            return !error.isUnreachable && error.code != .deadlineExceeded
        }
    }

    /// Why an added member has not joined yet, found out from its peer URLs; nil if they do not show it.
    func absence(of member: Member, among members: [Member]) async -> String? {
        let others = Set(members.lazy.filter { $0.id != member.id }.flatMap(\.peerURLs))
        for url in member.peerURLs {
            guard let endpoint = Self.endpoint(advertised: url, like: client.endpoints.first) else { continue }
            let limit = min(timeout, .seconds(1))
            do throws(EtcdError) {
                let known = try await client.peerURLs(knownAt: endpoint, options: .timeout(limit))
                guard known.isDisjoint(with: others) else { return nil }
                return
                    """
                    the member at \(url) belongs to another cluster: it was started with --initial-cluster-state new, \
                    or with an old data directory; stop it, empty its data directory and start it with \
                    --initial-cluster-state existing
                    """
            } catch {
                guard error.outcome == .notSent, error.code != .tls else { continue }
                return
                    """
                    nothing responds at \(url); if etcd exits there immediately, either etcd was started before \
                    member-add, or its data directory was not empty. Empty the data directory and start etcd again \
                    with --initial-cluster-state existing
                    """
            }
        }
        return nil
    }
}
