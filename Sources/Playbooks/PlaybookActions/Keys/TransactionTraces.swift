import ClusterReading
import EtcdClient
import PlaybookEngine

/// What the history shows about an operation that may have been executed.
enum TransactionTrace: Hashable {
    /// It was not executed.
    case untouched
    /// There was nothing to delete, and there still is nothing.
    case nothing
    /// The key got the value at this revision.
    case written(Int64)
    /// The range became empty at this revision; nil if the history does not show when.
    case gone(Int64?)
    /// Another client has written the range, before or after the deletion.
    case rewritten
    /// The history is incomplete; the text says why.
    case unknown(String)

    /// - Parameter seen: a revision before the call.
    init(of operation: Txn.Operation, since seen: Int64, _ cluster: ClusterReader) async throws(StepFailure) {
        switch operation {
        case .put(let request):
            switch try await cluster.firstWrite(of: request.key, after: seen, where: request.explains) {
            case .found(let pair): self = .written(pair.modRevision)
            case .none: self = .untouched
            case .unknown(let reason): self = .unknown(reason)
            }
        case .delete(let request):
            var look = GetRequest(request.range)
            look.countOnly = true
            look.revision = seen
            if try await cluster.getIfKept(look)?.count == 0 {
                look.revision = 0
                self = try await cluster.get(look).count == 0 ? .nothing : .rewritten
                return
            }
            switch try await cluster.fate(of: request.range, at: seen) {
            case .kept: self = .untouched
            case .deleted(let revision, leftRangeEmpty: true): self = .gone(revision)
            case .deleted, .replaced: self = .rewritten
            case .unknown(let reason, let isEmpty): self = isEmpty ? .gone(nil) : .unknown(reason)
            }
        case .get, .txn: self = .nothing
        }
    }
}

/// What the history shows about the writes in both branches of a transaction, by their paths.
struct TransactionTraces {
    private var traces: [String: TransactionTrace] = [:]

    subscript(path: String) -> TransactionTrace? {
        get { traces[path] }
        set { traces[path] = newValue }
    }

    /// Why the history is incomplete; nil if it is not.
    var gap: String? {
        traces.values.lazy.compactMap { if case .unknown(let reason) = $0 { reason } else { nil } }.first
    }

    /// Whether one of these operations is a put whose value was written.
    func hasWrite(among paths: Set<String>) -> Bool {
        paths.contains { if case .written? = traces[$0] { true } else { false } }
    }

    /// Whether a branch that writes can have been executed.
    func allow(_ txn: Txn) -> Bool { possibilities(txn, below: "").contains(true) }

    /// For each branch that can have been executed: whether it can have written.
    private func possibilities(_ txn: Txn, below path: String) -> [Bool] {
        txn.branches(below: path).compactMap { branch in
            var writes = false
            for (path, operation) in branch {
                if case .txn(let inner) = operation {
                    let inner = possibilities(inner, below: path)
                    guard !inner.isEmpty else { return nil }
                    writes = writes || inner.contains(true)
                } else if let trace = traces[path] {
                    guard trace != .untouched else { return nil }
                    writes = writes || trace != .nothing
                }
            }
            return writes
        }
    }

    /// The possible executions that explain the history, each as the paths of its writes. If there are several, not all
    /// are returned.
    func courses(of txn: Txn) -> Set<Set<String>> {
        let revisions = Set(traces.values.compactMap(\.revision))
        return Set(
            revisions.flatMap { revision in
                let courses = courses(of: txn, in: revision)
                return courses.count > 1 ? courses : courses.filter { $0.contains { traces[$0]?.revision == revision } }
            })
    }

    // An execution that writes explains more than one that does not. If two write, the outcome is ambiguous.
    private func courses(of txn: Txn, below path: String = "", in revision: Int64) -> [Set<String>] {
        let courses = txn.branches(below: path).flatMap { self.courses(of: $0, in: revision) }
        let writing = courses.filter { !$0.isEmpty }
        return Array(writing.isEmpty ? courses.prefix(1) : writing.prefix(2))
    }

    private func courses(of branch: [(path: String, operation: Txn.Operation)], in revision: Int64) -> [Set<String>] {
        var courses: [Set<String>] = [[]]
        for (path, operation) in branch {
            switch operation {
            case .get: continue
            case .txn(let inner):
                let inner = self.courses(of: inner, below: path, in: revision)
                courses = Array(courses.flatMap { course in inner.map { course.union($0) } }.prefix(2))
            case .put, .delete:
                switch traces[path] {
                case .written(revision): courses = courses.map { $0.union([path]) }
                case .gone(let time) where time ?? 0 <= revision: courses = courses.map { $0.union([path]) }
                case .nothing, .rewritten: continue
                case .written, .gone, .untouched, .unknown, nil: return []
                }
            }
        }
        return courses
    }
}

extension TransactionTrace {
    /// The revision at which the operation took effect; nil if that is unknown.
    fileprivate var revision: Int64? {
        switch self {
        case .written(let revision), .gone(let revision?): revision
        default: nil
        }
    }
}
