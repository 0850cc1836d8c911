extension EtcdClient {
    /// The same client, but its transactions write only if `fence` holds at that moment, for example because a lock is
    /// held.
    ///
    /// `fence` contains its complete key, regardless of the client's namespace, and the user must have permission to
    /// read it. A writing transaction whose fence does not hold fails with `fenced` and changes nothing. Plain puts and
    /// deletes are not fenced; use transactions instead.
    ///
    /// A cluster that was restored from a snapshot has the same keys with the same revisions, so the fence would also
    /// hold there. If another cluster than `cluster` responds, the transaction fails with `otherCluster`; the outcome
    /// is `unknown` if that cluster has applied it.
    ///
    /// - Parameter cluster: the id of the expected cluster; 0 for any.
    package func fenced(by fence: Compare, of cluster: UInt64 = 0) -> EtcdClient {
        EtcdClient(
            core: core, pin: pin, namespace: namespace, fence: WriteFence(condition: fence, cluster: cluster),
            cancelsCalls: cancelsCalls)
    }

    /// The same client for a leader: no put, delete or transaction writes unless `fence` holds, and the term lasts.
    ///
    /// - Parameters:
    ///   - fence: a condition about a key in the client's namespace.
    ///   - isOver: whether the term is known to be over. After a restore, the fence of such a term can hold again.
    package func fenced(
        by fence: Compare, of cluster: UInt64, until isOver: @escaping @Sendable () -> Bool
    ) -> EtcdClient {
        let condition = Compare(.key(namespace.inner(fence.range.key)), fence.relation, fence.operand)
        let fence = WriteFence(condition: condition, cluster: cluster, term: WriteFence.Term(isOver: isOver))
        return EtcdClient(core: core, pin: pin, namespace: namespace, fence: fence, cancelsCalls: cancelsCalls)
    }

    /// Writes a key in a transaction, because only that can have a condition.
    func putBehindFence(_ request: PutRequest, _ options: CallOptions) async throws(EtcdError) -> PutResponse {
        let response = try await txn(Txn(then: [.put(request)]), options: options)
        guard case .put(var put)? = response.responses.first else { throw .noAnswerInside }
        put.header = response.header
        return put
    }

    /// Deletes keys in a transaction.
    func deleteBehindFence(_ request: DeleteRequest, _ options: CallOptions) async throws(EtcdError) -> DeleteResponse {
        let response = try await txn(Txn(then: [.delete(request)]), options: options)
        guard case .delete(var delete)? = response.responses.first else { throw .noAnswerInside }
        delete.header = response.header
        return delete
    }

    /// Executes a writing transaction if the fence holds.
    func carryOut(
        _ txn: Txn, behind fence: WriteFence, _ options: CallOptions
    ) async throws(EtcdError) -> TxnResponse {
        if fence.term?.isOver() == true { throw .termIsOver }
        let form = FencedTxn(txn, fence.condition)
        do throws(EtcdError) {
            return try fence.checked(try form.answer(in: try await perform(.txn, form.whole, options)), to: txn)
        } catch {
            // The fence adds one comparison or operation, which may exceed the server's limit.
            let mayGoAlone = !options.isDivisible && fence.term == nil
            guard error.code == .tooManyOperations, error.outcome == .refused, mayGoAlone else { throw error }
        }
        // Without a read, a member responds from its own data, which may be outdated.
        let look = Txn(if: [fence.condition], then: [.get(GetRequest(fence.condition.range))])
        guard try fence.checked(try await perform(.txn, look, options), to: look).succeeded else { throw .fenced }
        return try fence.checked(try await perform(.txn, txn, options), to: txn)
    }
}

/// The condition for a client's writing transactions.
struct WriteFence: Sendable {
    let condition: Compare
    /// The id of the expected cluster; 0 for any.
    let cluster: UInt64
    /// A leader's term, in which no write is sent without the condition; nil for other fences.
    var term: Term?

    struct Term: Sendable {
        let isOver: @Sendable () -> Bool
    }

    /// The response to a transaction, from the expected cluster.
    fileprivate func checked(_ answer: TxnResponse, to txn: Txn) throws(EtcdError) -> TxnResponse {
        let other = answer.header.clusterID
        guard cluster != 0, other != 0, other != cluster else { return answer }
        let hasWritten = !(answer.succeeded ? txn.then : txn.else).allSatisfy(\.isReadOnly)
        throw .otherCluster(other, instead: cluster, hasWritten: hasWritten)
    }
}

/// A transaction with a fence added to it.
///
/// The fence becomes another comparison. If `else` only reads, it also reads the fence's key, which shows whether the
/// fence was the comparison that failed. An `else` that writes must not run because of the fence, so such a transaction
/// is nested in one that compares only the fence. That is the exception, because nested transactions can have fewer
/// operations, and releases before 3.5.33, 3.6.14 and 3.7.1 do not count their writes towards the quota.
struct FencedTxn: Sendable {
    /// The transaction to send.
    let whole: Txn
    private let isNested: Bool
    private let fence: Compare

    init(_ txn: Txn, _ fence: Compare) {
        self.fence = fence
        isNested = !txn.else.allSatisfy(\.isReadOnly)
        let look = Txn.Operation.get(GetRequest(fence.range))
        whole =
            isNested
            ? Txn(if: [fence], then: [.txn(txn)])
            : Txn(if: [fence] + txn.if, then: txn.then, else: txn.else + [look])
    }

    /// The response to the original transaction.
    ///
    /// - Throws: `fenced` if the fence did not hold.
    func answer(in response: TxnResponse) throws(EtcdError) -> TxnResponse {
        if isNested {
            guard response.succeeded else { throw .fenced }
            guard case .txn(var inner)? = response.responses.first else { throw .noAnswerInside }
            inner.header = response.header
            return inner
        }
        guard !response.succeeded else { return response }
        guard case .get(let found)? = response.responses.last else { throw .noAnswerInside }
        guard fence.holds(for: found.keyValues.first) else { throw .fenced }
        var response = response
        response.responses.removeLast()
        return response
    }
}

extension Compare {
    /// Whether the condition holds for a pair, which is nil if the key does not exist.
    fileprivate func holds(for keyValue: KeyValue?) -> Bool {
        switch operand {
        case .value(let value):
            guard let stored = keyValue?.value else { return false }
            return relation.holds(stored == value, isLess: stored.lexicographicallyPrecedes(value))
        case .version(let version): return holds(keyValue?.version, version)
        case .createRevision(let revision): return holds(keyValue?.createRevision, revision)
        case .modRevision(let revision): return holds(keyValue?.modRevision, revision)
        case .lease(let lease): return holds(keyValue?.lease, lease)
        }
    }

    private func holds(_ stored: Int64?, _ wanted: Int64) -> Bool {
        relation.holds(stored ?? 0 == wanted, isLess: stored ?? 0 < wanted)
    }
}

extension Compare.Relation {
    fileprivate func holds(_ isEqual: Bool, isLess: Bool) -> Bool {
        switch self {
        case .equal: isEqual
        case .notEqual: !isEqual
        case .less: isLess
        case .greater: !isEqual && !isLess
        }
    }
}

extension EtcdError {
    fileprivate static let fenced = EtcdError(
        .fenced, "the condition for writing is no longer true", outcome: .refused, method: "Txn")

    fileprivate static let termIsOver = EtcdError(
        .fenced, "the leader's term is over", outcome: .notSent, method: "Txn")

    fileprivate static let noAnswerInside = EtcdError(
        .protocolError, "the response to a transaction lacks a part", outcome: .unknown, method: "Txn")

    fileprivate static func otherCluster(_ other: UInt64, instead cluster: UInt64, hasWritten: Bool) -> EtcdError {
        let ids = (String(other, radix: 16), String(cluster, radix: 16))
        return EtcdError(
            .otherCluster,
            "cluster \(ids.0) \(hasWritten ? "has written it" : "responded"), but it was meant for cluster \(ids.1)",
            outcome: hasWritten ? .unknown : .refused, method: "Txn")
    }
}
