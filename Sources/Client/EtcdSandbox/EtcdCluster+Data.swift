public import EtcdClient

extension EtcdCluster {
    /// The client configuration for the cluster: every running member, with the client certificate that it requires.
    ///
    /// Server certificates are not verified; tests of TLS use their own configuration.
    public var clientConfiguration: EtcdConfiguration {
        var configuration = EtcdConfiguration(endpoints: members.filter(\.isRunning).map(\.clientURL))
        configuration.requestTimeout = .seconds(60)
        guard let tls = options.tls else { return configuration }
        configuration.insecureSkipTLSVerify = true
        guard tls.requiresClientCertificate else { return configuration }
        configuration.certFile = tls.server.certificate
        configuration.keyFile = tls.server.key
        return configuration
    }

    /// Writes `keys` keys under `prefix`, numbered from 0, with random values of `valueBytes` bytes.
    ///
    /// - Parameter client: the client to write with; nil for one of the cluster's own, which requires that
    ///   authentication is disabled.
    public func fill(
        keys: Int, valueBytes: Int, prefix: String = "sandbox/", client: EtcdClient? = nil
    ) async throws {
        let batch = max(1, min(options.maxTxnOps ?? 128, (1 << 20) / max(1, valueBytes)))
        let noise = Noise(length: max(0, valueBytes))
        try await withClient(client) { client in
            for first in stride(from: 0, to: keys, by: batch) {
                let puts = (first..<min(first + batch, keys)).map { number in
                    Txn.Operation.put(
                        PutRequest(key: Array(key(prefix, number).utf8), value: noise.value(number)))
                }
                try await client.txn(Txn(then: puts))
            }
        }
    }

    /// Deletes most of the keys under `prefix` and compacts, so that the databases have free space to defragment. The
    /// keys should be about as large as the first one. Waits until every running member has applied it.
    ///
    /// - Parameters:
    ///   - keepOneIn: keeps one of this many keys.
    ///   - client: the client to write with; nil for one of the cluster's own, which requires that authentication is
    ///     disabled.
    public func fragment(
        prefix: String = "sandbox/", keepOneIn: Int = 4, client: EtcdClient? = nil
    ) async throws {
        try await withClient(client) { client in
            var request = GetRequest(.prefix(prefix))
            request.limit = 1
            let found = try await client.get(request)
            guard let first = found.keyValues.first else { return }
            let keyBytes = Int64(first.key.count + first.value.count)
            let before = try await waitUntilUsed(prefix, client) { $0 >= keyBytes * found.count }

            let kept = Int(found.count) / max(1, keepOneIn)
            let deleted = try await client.delete(DeleteRequest(.range(key(prefix, kept), key(prefix, .max))))
            try await client.compact(CompactRequest(revision: deleted.header.revision, physical: true))
            // Half of the expected free space is enough to see that the compaction has ended; do not wait for less than
            // a few pages.
            let freed = keyBytes * deleted.deleted
            if freed > 4 << 20 { try await waitUntilUsed(prefix, client) { $0 <= before - freed / 2 } }
        }
    }

    /// Writes values until the cluster rejects one because its quota is exceeded; returns the error.
    ///
    /// It overwrites only three keys, so that a compaction and a defragmentation reclaim nearly all of the space.
    @discardableResult
    public func exhaustSpace(prefix: String = "sandbox/", client: EtcdClient? = nil) async throws -> EtcdError {
        var refusal: EtcdError?
        try await withClient(client) { client in
            let value = [UInt8](repeating: 1, count: 100_000)
            let deadline = ContinuousClock.now + .seconds(60)
            var number = 0
            // The reported database size is updated with each commit, every 100 ms, so the number of writes depends on
            // the host.
            while refusal == nil {
                guard ContinuousClock.now < deadline else { throw neverSettled("run out of space") }
                do throws(EtcdError) {
                    try await client.put(PutRequest(key: Array("\(prefix)\(number % 3)".utf8), value: value))
                    number += 1
                } catch {
                    guard error.code == .noSpace else { throw error }
                    refusal = error
                }
            }
        }
        guard let refusal else { throw neverSettled("run out of space") }
        return refusal
    }

    /// Waits until every member's used space is reported correctly, and returns the largest.
    ///
    /// Each member frees pages at its own pace after a compaction, and reports the used and free space only when it
    /// commits the next write. So write something that leaves no data behind.
    @discardableResult
    private func waitUntilUsed(
        _ prefix: String, _ client: EtcdClient, _ isEnough: (Int64) -> Bool
    ) async throws -> Int64 {
        let deadline = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < deadline {
            try await client.put(PutRequest(key: "\(prefix)settling", value: ""))
            try await client.delete(DeleteRequest(key: "\(prefix)settling"))
            try await Task.sleep(for: .milliseconds(120))
            let used = try await spaceInUse(client)
            if used.allSatisfy(isEnough) { return used.max() ?? 0 }
        }
        throw neverSettled("tell how much space is in use")
    }

    private func spaceInUse(_ client: EtcdClient) async throws -> [Int64] {
        var used: [Int64] = []
        for member in members where member.isRunning {
            used.append(try await client.status(of: EtcdEndpoint(member.clientURL)).dbSizeInUse)
        }
        return used
    }

    private func withClient(_ client: EtcdClient?, _ body: (EtcdClient) async throws -> Void) async throws {
        if let client { return try await body(client) }
        try await withEtcdClient(clientConfiguration, body)
    }
}

private func neverSettled(_ what: String) -> SandboxError {
    SandboxError(.unexpectedAnswer, "The cluster did not \(what) within 60 seconds. Look into its members' logs.")
}

/// Pads the numbers, so that keys sort like them.
private func key(_ prefix: String, _ number: Int) -> String {
    let digits = "\(number)"
    return prefix + String(repeating: "0", count: max(0, 19 - digits.count)) + digits
}

/// Random bytes, different for each key and without repetition. They are created once, because the system's random
/// numbers need a system call for every eight bytes.
private struct Noise: Sendable {
    private let bytes: [UInt8]
    private let length: Int

    init(length: Int) {
        self.length = length
        var generator = SystemRandomNumberGenerator()
        var bytes = [UInt8]()
        var state = generator.next() | 1
        bytes.reserveCapacity(2 * length + 8)
        while bytes.count < 2 * length {
            state ^= state << 13
            state ^= state >> 7
            state ^= state << 17
            withUnsafeBytes(of: state) { bytes += $0 }
        }
        self.bytes = bytes
    }

    func value(_ number: Int) -> [UInt8] {
        let start = length == 0 ? 0 : number &* 7_919 % length
        return Array(bytes[start..<(start + length)])
    }
}
