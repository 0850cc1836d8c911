package import ClusterObservation
package import EtcdClient
import PlaybookRecord
import SystemTools

/// The plain reads of a cluster, which need no run.
package struct DirectReader: KeyReader {
    private let client: EtcdClient
    /// A range can have millions of keys, so this limit replaces the one for requests there.
    private let deadline: ContinuousClock.Instant?
    package let lockKey: [UInt8]? = nil
    package let isRecorded = false

    package init(_ client: EtcdClient, until deadline: ContinuousClock.Instant? = nil) {
        self.client = client
        self.deadline = deadline
    }

    /// The granted and the remaining time of a lease, without its keys.
    package func times(ofLease id: Int64) async throws(StepFailure) -> LeaseTimeToLiveResponse {
        try await reading { () async throws(EtcdError) in try await client.leaseTimeToLive(id) }
    }

    /// The keys of a lease; none if it has expired.
    package func keys(ofLease id: Int64) async throws(StepFailure) -> [[UInt8]] {
        try await reading { () async throws(EtcdError) in try await client.leaseTimeToLive(id, keys: true) }.keys
    }

    /// Receives a snapshot of one member.
    package func snapshot<Result: Sendable>(
        from endpoint: EtcdEndpoint, _ body: (SnapshotStream) async throws -> Result
    ) async throws -> Result {
        try await client.snapshot(from: endpoint, body)
    }

    /// Whether a member leaves a request for its status unanswered for this long.
    package func isSilent(_ endpoint: EtcdEndpoint, for time: Duration) async -> Bool {
        await within(time) { _ = try? await client.status(of: endpoint, options: .timeout(time * 2)) }.isLate
    }

    package func comparable(_ found: KeyValue, with value: [UInt8]) -> KeyValue { found }

    package func get(_ request: GetRequest, maxBytes: Int?) async throws(StepFailure) -> GetResponse {
        var options = options(for: [request.range])
        options.maxResponseBytes = maxBytes
        return try await reading { () async throws(EtcdError) in try await client.get(request, options: options) }
    }

    /// The response to a read at a revision; nil if that revision has been compacted.
    package func getIfKept(_ request: GetRequest) async throws(StepFailure) -> GetResponse? {
        do { return try await get(request) } catch {
            guard error.code == .compacted else { throw error }
            return nil
        }
    }

    package func evaluate(_ txn: Txn, over ranges: [KeyRange]) async throws(StepFailure) -> TxnResponse {
        try txn.expectReadOnly()
        return try await reading { () async throws(EtcdError) in
            try await client.txn(txn, options: options(for: ranges))
        }
    }

    /// Whether a lease exists. etcd rounds the remaining time down, so a lease with 0 seconds can still be renewed.
    package func hasLease(_ id: Int64) async throws(StepFailure) -> Bool {
        try await times(ofLease: id).ttl >= 0
    }

    package func options(for ranges: [KeyRange]) -> CallOptions {
        ranges.allSatisfy(\.isSingleKey) ? .default : CallOptions(deadline: deadline)
    }

    package func reading<Answer>(_ call: () async throws(EtcdError) -> Answer) async throws(StepFailure) -> Answer {
        // A silent member takes the whole time of a call. The client then turns to another endpoint.
        var others = client.endpoints.count / 2
        while true {
            do { return try await call() } catch {
                let hasTime = deadline.map { ContinuousClock.now < $0 } ?? true
                guard error.code == .deadlineExceeded, others > 0, hasTime else { throw StepFailure(reading: error) }
                others -= 1
            }
        }
    }
}

/// What an upgrade and a downgrade must know.
extension DirectReader {
    /// Receives the database of a member, in pieces.
    package func database(
        of endpoint: EtcdEndpoint, _ write: ([UInt8]) async throws -> Void
    ) async throws(StepFailure) {
        do {
            try await client.snapshot(from: endpoint) { stream in
                var piece: [UInt8] = []
                for try await chunk in stream {
                    piece += chunk.bytes
                    guard piece.count >= 1 << 20 else { continue }
                    try await write(piece)
                    piece.removeAll(keepingCapacity: true)
                }
                try await write(piece)
            }
        } catch let error as EtcdError {
            throw StepFailure(reading: error)
        } catch let error as StepFailure {
            throw error
        } catch { throw StepFailure(.failed, "\(error)") }
    }

    /// The members with their votes, and what the others hear from them.
    package func view() async throws(StepFailure) -> ClusterView {
        try await ClusterObserver(client).observe(peers: true, votes: true)
    }

    /// The keys of the old v2 API that a member shows.
    package func legacyKeys(at endpoint: EtcdEndpoint) async -> LegacyKeys {
        await client.legacyKeys(of: endpoint, options: .page(within: .seconds(3)))
    }

    /// The arguments with which a member's process was started; nil if it does not show them.
    package func arguments(at endpoint: EtcdEndpoint) async -> [String]? {
        await client.serverArguments(of: endpoint, options: .page(within: .seconds(3)))
    }

    /// What the members have done with their raft logs by now, by their ids.
    package func raftLogs(of view: ClusterView) async -> [UInt64: RaftLogCounts] {
        await ClusterObserver(client).raftLogs(of: view)
    }

    /// Adds entries to the raft log that change nothing: the servers put each request for the list of alarms there.
    package func addRaftEntries(_ count: Int) async throws(StepFailure) {
        let parallel = 32
        let failures = await concurrently(Array(0..<min(parallel, count))) { first -> EtcdError? in
            for _ in stride(from: first, to: count, by: parallel) {
                do throws(EtcdError) { _ = try await client.alarms() } catch { return error }
            }
            return nil
        }
        if let failure = failures.compactMap(\.self).first { throw StepFailure(reading: failure) }
    }
}

extension Txn {
    /// Keeps a reader from sending a transaction that could write.
    package func expectReadOnly() throws(StepFailure) {
        guard isReadOnly else {
            throw StepFailure(
                .failed, "only a read-only transaction can be evaluated here, but this transaction writes")
        }
    }
}
