import ClusterReading
import EtcdClient
import PlaybookEngine

extension ChangingClient {
    /// Sends a transaction, and determines the outcome if it fails because the cluster is out of space: servers check
    /// the quota before and after they write.
    ///
    /// - Parameter isUntouched: whether the transaction's targets are unchanged. It is called only after the server has
    ///   responded, so the transaction is no longer in progress.
    /// - Parameter isDivisible: whether the caller writes less at a time if the transaction is too large.
    func txn(
        _ txn: Txn, _ options: CallOptions = .default, isDivisible: Bool = false, isUntouched: () async throws -> Bool
    ) async throws -> TxnResponse {
        var options = options
        options.isDivisible = isDivisible
        do { return try await self.txn(txn, options: options) } catch { throw await error.settled(isUntouched) }
    }
}

extension EtcdError {
    /// The error to throw for a failed transaction: a refusal if the cluster was out of space and nothing has changed.
    /// If that cannot be checked, the outcome remains unknown.
    func settled(_ isUntouched: () async throws -> Bool) async -> any Error {
        guard code == .noSpace, outcome == .unknown, (try? await isUntouched()) == true else { return self }
        return StepFailure.noSpace(self)
    }
}

extension StepFailure {
    /// Another client changed something that the step depends on.
    static func changedMeanwhile(_ what: String) -> StepFailure {
        StepFailure(.conflict, "another client changed \(what) during this step")
    }

    fileprivate static func noSpace(_ error: EtcdError) -> StepFailure {
        StepFailure(
            .failed, error.certain.description, help: "nothing was written; compact, defragment, then alarm-disarm")
    }
}
