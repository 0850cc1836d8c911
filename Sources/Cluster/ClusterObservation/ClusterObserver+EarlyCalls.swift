import EtcdClient

extension ClusterObserver {
    /// The calls that follow the status in a healthy cluster. A job on keys sends them beside the status, which saves
    /// a round trip. If the status shows that they were pointless, nobody waits for them.
    struct EarlyCalls: Sendable {
        /// The endpoint that is asked for the members and the alarms.
        let endpoint: EtcdEndpoint
        let members: Task<Result<[Member], EtcdError>, Never>
        let alarms: Task<[AlarmView]?, Never>
        /// The error of a linearizable read through each endpoint.
        let reads: [EtcdEndpoint: Task<EtcdError?, Never>]

        func cancel() {
            members.cancel()
            alarms.cancel()
            for read in reads.values { read.cancel() }
        }
    }

    /// Calls `body` with an observer whose early calls are under way, and cancels those that are left afterwards.
    func withEarlyCalls<Value: Sendable>(
        _ body: (ClusterObserver) async throws(ObservationFailure) -> Value
    ) async throws(ObservationFailure) -> Value {
        guard let first = client.endpoints.first else { return try await body(self) }
        let reads = Set(client.endpoints).map { endpoint in (endpoint, Task { await errorOfRead(through: endpoint) }) }
        let calls = EarlyCalls(
            endpoint: first, members: Task { await memberList(linearizable: true, asking: first) },
            alarms: Task { await alarms(asking: first) }, reads: Dictionary(uniqueKeysWithValues: reads))
        defer { calls.cancel() }
        var observer = self
        observer.early = calls
        return try await body(observer)
    }
}

extension Task where Failure == Never {
    /// The result. If the waiting task is cancelled, this one is cancelled too.
    var cancellableValue: Success {
        get async {
            await withTaskCancellationHandler {
                await value
            } onCancel: {
                cancel()
            }
        }
    }
}
