package import EtcdClient

/// Reads keys: from the cluster itself, or for a step, which may see the model of its plan instead.
package protocol KeyReader: Sendable {
    /// - Parameter maxBytes: the largest response to accept; nil for the client's limit.
    func get(_ request: GetRequest, maxBytes: Int?) async throws(StepFailure) -> GetResponse
    /// Evaluates comparisons and reads at a single revision. It names its ranges, unless it reads only single keys.
    func evaluate(_ txn: Txn, over ranges: [KeyRange]) async throws(StepFailure) -> TxnResponse
    /// The key of the run lock, which is no data.
    var lockKey: [UInt8]? { get }
    /// Whether values are only stand-ins, which ``comparable(_:with:)`` must prepare for a comparison.
    var isRecorded: Bool { get }
    func comparable(_ found: KeyValue, with value: [UInt8]) -> KeyValue
}

extension KeyReader {
    package func get(_ request: GetRequest) async throws(StepFailure) -> GetResponse {
        try await get(request, maxBytes: nil)
    }

    package func evaluate(_ txn: Txn) async throws(StepFailure) -> TxnResponse { try await evaluate(txn, over: []) }

    /// Whether any key begins with this.
    package func hasKeys(below prefix: String) async throws(StepFailure) -> Bool {
        var request = GetRequest(.prefix(prefix))
        request.countOnly = true
        request.limit = 1
        return try await get(request).count > 0
    }
}
