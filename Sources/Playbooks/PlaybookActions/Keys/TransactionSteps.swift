import EtcdClient
import PlaybookEngine
import PlaybookRecord

/// One operation that a transaction executed, or would execute: its path and its response.
struct TransactionStep: Sendable, Equatable {
    /// `then[0]`, `else[2].then[0]`.
    var path: String
    var operation: Txn.Operation
    var answer: Answer

    /// What the operation does, given the read of its probe; nil if it writes nothing.
    var edit: ModelEdits.Edit? {
        guard case .read(let pairs, _) = answer else { return nil }
        return switch operation {
        case .put(let request): request.result(on: pairs.first).map { .put($0, replacing: pairs.first) }
        case .delete(let request): .delete(request.range)
        case .get, .txn: nil
        }
    }

    enum Answer: Sendable, Equatable {
        /// The pairs that were read, and the number of keys.
        case read([KeyValue], count: Int64)
        case written
        case deleted(Int64)
        /// Whether the comparisons of a nested transaction held.
        case inner(Bool)
        case unrecognized
    }
}

extension Txn {
    /// The transaction with each write replaced by a read of what it would change. Comparisons are evaluated before any
    /// operation, so it takes the same branches.
    var probe: Txn { Txn(if: self.if, then: then.map(\.probe), else: self.else.map(\.probe)) }

    /// The operations that were executed, in order, with nested transactions flattened.
    func steps(_ response: TxnResponse, below path: String = "") -> [TransactionStep] {
        let (branch, operations) = response.succeeded ? ("then", then) : ("else", self.else)
        return zip(operations, response.responses).enumerated().flatMap { index, pair in
            let path = "\(path.isEmpty ? "" : path + ".")\(branch)[\(index)]"
            let step = TransactionStep(path: path, operation: pair.0, answer: pair.1.answer)
            guard case .txn(let inner) = pair.0, case .txn(let answer) = pair.1 else { return [step] }
            return [step] + inner.steps(answer, below: path)
        }
    }

    /// Whether a branch has a `get`.
    var hasRead: Bool {
        (then + self.else).contains { operation in
            switch operation {
            case .get: true
            case .txn(let inner): inner.hasRead
            case .put, .delete: false
            }
        }
    }

    /// The keys that it reads or may change, in either branch.
    var ranges: [KeyRange] { self.if.map(\.range) + (then + self.else).flatMap(\.ranges) }
}

extension Txn.Operation {
    /// The lease of the key that it puts; 0 for none.
    var lease: Int64 { if case .put(let request) = self { request.lease } else { 0 } }

    fileprivate var probe: Txn.Operation {
        switch self {
        case .get: self
        case .put(let request): .get(GetRequest(.key(request.key)))
        case .delete(let request): .get(Self.look(at: request.range))
        case .txn(let txn): .txn(txn.probe)
        }
    }

    fileprivate var ranges: [KeyRange] {
        switch self {
        case .get(let request): [request.range]
        case .put(let request): [.key(request.key)]
        case .delete(let request): [request.range]
        case .txn(let txn): txn.ranges
        }
    }

    private static func look(at range: KeyRange) -> GetRequest {
        var request = GetRequest(range)
        request.countOnly = !range.isSingleKey
        return request
    }
}

extension TxnResponse.OperationResponse {
    fileprivate var answer: TransactionStep.Answer {
        switch self {
        case .get(let response): .read(response.keyValues, count: response.count)
        case .put: .written
        case .delete(let response): .deleted(response.deleted)
        case .txn(let response): .inner(response.succeeded)
        case .unrecognized: .unrecognized
        }
    }
}

extension Txn {
    /// Whether it contains a read at a given revision.
    var readsAtRevision: Bool {
        (then + self.else).contains { operation in
            switch operation {
            case .get(let request): request.revision != 0
            case .txn(let txn): txn.readsAtRevision
            case .put, .delete: false
            }
        }
    }
}

/// The state that the operations of a transaction leave for later ones. All keys were read before the first operation.
struct TransactionWake {
    private var deletions: [(path: String, range: KeyRange)] = []
    /// Keys that existed, and are deleted by an operation on a single key.
    private var gone: Set<[UInt8]> = []
    /// Keys that did not exist, and are put.
    private var created: Set<[UInt8]> = []

    /// Applies a put.
    mutating func put(_ key: [UInt8], isNew: Bool) { if isNew { created.insert(key) } }

    /// Applies a deletion.
    ///
    /// - Parameter count: the number of keys in the range before the transaction.
    /// - Returns: how many keys there are to delete, and why there may be fewer.
    mutating func delete(_ range: KeyRange, at path: String, count: Int64) -> (count: Int64, Certainty) {
        let renewed = created.filter(range.contains)
        // A faulty server can return any count.
        var left = min(max(count, 0), Self.mostKeys) - Int64(gone.count(where: range.contains))
        var certainty = Certainty.will
        for earlier in deletions where !earlier.range.isSingleKey && earlier.range.overlaps(range) && left > 0 {
            if earlier.range.covers(range) {
                left = 0
            } else {
                certainty = .may("some of the keys are deleted earlier, by \(earlier.path)")
            }
        }
        if range.isSingleKey, left > 0 { gone.insert(range.key) }
        created.subtract(renewed)
        deletions.append((path, range))
        return (left + Int64(renewed.count), left > 0 ? certainty : .will)
    }

    private static let mostKeys: Int64 = 1 << 62
}

/// Two conflicting operations, for which etcd rejects the whole transaction.
enum TransactionOverlap: Equatable {
    /// The key is put twice.
    case puts([UInt8])
    /// The key is put, and is in a range that is deleted.
    case putAndDelete([UInt8])

    var message: String {
        switch self {
        case .puts(let key): "key \(KeyText(key)) is put twice"
        case .putAndDelete(let key): "key \(KeyText(key)) is put and deleted"
        }
    }

    /// The first conflict between operations that may run together, by etcd's own rule: both branches of a nested
    /// transaction are checked against the operations next to it, and an unbounded deletion is not checked.
    static func first(in operations: [Txn.Operation]) -> TransactionOverlap? {
        var writes = Writes()
        return writes.add(operations)
    }

    /// The keys that operations put and delete.
    private struct Writes {
        var puts: Set<[UInt8]> = []
        var deletions: [KeyRange] = []

        /// Adds operations, starting with none.
        mutating func add(_ operations: [Txn.Operation]) -> TransactionOverlap? {
            for case .delete(let request) in operations where !request.range.isUnbounded {
                deletions.append(request.range)
            }
            for case .txn(let inner) in operations {
                if let overlap = add(inner) { return overlap }
            }
            for case .put(let request) in operations {
                if let overlap = add([request.key], besides: []) { return overlap }
            }
            return nil
        }

        /// Adds the branches of a nested transaction, of which only one runs.
        private mutating func add(_ inner: Txn) -> TransactionOverlap? {
            var then = Writes()
            var otherwise = Writes()
            if let overlap = then.add(inner.then) ?? otherwise.add(inner.else) { return overlap }
            if let overlap = add(then.puts, besides: []) ?? add(otherwise.puts, besides: then.puts) { return overlap }
            deletions += then.deletions + otherwise.deletions
            return nil
        }

        /// Adds keys that are put; those in `allowed` may already exist.
        private mutating func add(_ keys: Set<[UInt8]>, besides allowed: Set<[UInt8]>) -> TransactionOverlap? {
            for key in keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
                if puts.contains(key), !allowed.contains(key) { return .puts(key) }
                if deletions.contains(where: { $0.contains(key) }) { return .putAndDelete(key) }
            }
            puts.formUnion(keys)
            return nil
        }
    }
}

extension Txn {
    /// The operations of both branches, each with its path.
    func branches(below path: String) -> [[(path: String, operation: Operation)]] {
        [("then", then), ("else", self.else)].map { branch, operations in
            operations.enumerated().map { ("\(path.isEmpty ? "" : path + ".")\(branch)[\($0)]", $1) }
        }
    }

    /// The puts and deletions of both branches, including nested transactions, as if all were executed.
    func writes(below path: String = "") -> [TransactionStep] {
        branches(below: path).joined().flatMap { path, operation -> [TransactionStep] in
            switch operation {
            case .get: []
            case .put: [TransactionStep(path: path, operation: operation, answer: .written)]
            case .delete: [TransactionStep(path: path, operation: operation, answer: .deleted(1))]
            case .txn(let inner): inner.writes(below: path)
            }
        }
    }
}
