import ClusterObservation
package import EtcdClient
import EtcdSnapshot
import Glibc

extension NodeCluster {
    /// The client URLs of the other members, if the only endpoint is the member of this host and that is down.
    ///
    /// While it responds, it tells the others itself, and the files may name hosts that are gone.
    package var substitutes: [String] {
        guard let own = onlyLocalEndpoint, own.isClosed else { return [] }
        return others(than: own).map(\.description)
    }

    /// Turns a client to the other members, if the only endpoint is the member of this host and that is blocked.
    ///
    /// A member accepts connections during its defragmentation, so only a read shows the block. That read uses the
    /// connection which the client needs anyway.
    package func addSubstitutes(to client: EtcdClient) async {
        guard let own = onlyLocalEndpoint, client.endpoints == [own], await client.isBlocked() else { return }
        let others = others(than: own)
        guard !others.isEmpty else { return }
        client.setEndpoints([own] + others)
        client.avoid([own])
    }

    private var onlyLocalEndpoint: EtcdEndpoint? {
        guard let member, endpoints.count == 1, let own = try? EtcdEndpoint(endpoints[0]) else { return nil }
        return localURLs(of: member.clientListeners).contains(own.description) ? own : nil
    }

    private func others(than own: EtcdEndpoint) -> [EtcdEndpoint] {
        guard let member else { return [] }
        let known = member.knownClientURLs.compactMap { try? EtcdEndpoint($0) }
        let local = (localURLs(of: member.clientListeners) + member.clientURLs).compactMap { try? EtcdEndpoint($0) }
        return known.filter { $0.usesTLS == own.usesTLS && !local.contains($0) }
            .sorted { $0.description < $1.description }
    }
}

extension EtcdClient {
    /// Whether a read of the member's own database gets no response. An error of the server or of TLS is a response.
    fileprivate func isBlocked() async -> Bool {
        var request = GetRequest(key: "health")
        request.serializable = true
        request.countOnly = true
        var options = CallOptions.timeout(.seconds(2))
        options.maxRetries = 0
        do {
            _ = try await get(request, options: options)
            return false
        } catch {
            return error.isSilent || error.isUnreachable || error.code == .deadlineExceeded
        }
    }
}

/// The URLs with TLS at which clients on this host reach a member with these listeners, those of the loopback first.
func localURLs(of listeners: [String]) -> [String] {
    let endpoints = listeners.compactMap { try? EtcdEndpoint($0) }.filter { $0.usesTLS && $0.socketPath == nil }.map {
        ["0.0.0.0", "::"].contains($0.host) ? EtcdEndpoint(usesTLS: true, host: "127.0.0.1", port: $0.port) : $0
    }
    return (endpoints.filter(\.isOnThisHost) + endpoints.filter { !$0.isOnThisHost }).map(\.description)
}

extension MemberSettings {
    /// The voters as its data has them, or else `--initial-cluster`, which lacks those that joined later.
    fileprivate var knownClientURLs: [String] {
        let stopped = try? EtcdDatabase(path: dataFolder).summarizeCluster()
        let stored = (stopped ?? (try? EtcdDatabase.summarizeCluster(inUse: dataFolder)))?.members ?? []
        guard !stored.isEmpty else { return initialCluster.compactMap { clientURL(ofPeer: $0.url) } }
        // The database of older etcd 3.5 versions keeps a promoted member as a learner, and kubeadm adds learners.
        let voters = stored.filter { !$0.isLearner }
        return (voters.count > 1 ? voters : stored).compactMap {
            $0.clientURLs.first ?? $0.peerURLs.first.flatMap(clientURL)
        }
    }

    /// The host of a peer, with the client port of this member.
    private func clientURL(ofPeer url: String) -> String? {
        guard let own = clientURLs.first.flatMap({ try? EtcdEndpoint($0) }), let peer = try? EtcdEndpoint(url) else {
            return nil
        }
        return EtcdEndpoint(usesTLS: own.usesTLS, host: peer.host, port: own.port).description
    }
}

extension EtcdEndpoint {
    /// Whether nothing listens at this address of the host itself.
    fileprivate var isClosed: Bool {
        var hints = addrinfo()
        hints.ai_flags = AI_NUMERICHOST
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, "\(port)", &hints, &found) == 0, let address = found?.pointee else { return false }
        defer { freeaddrinfo(found) }
        let descriptor = Glibc.socket(address.ai_family, address.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var limit = timeval(tv_sec: 1, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        return connect(descriptor, address.ai_addr, address.ai_addrlen) != 0
    }
}
