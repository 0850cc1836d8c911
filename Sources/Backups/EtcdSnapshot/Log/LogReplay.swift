import Glibc

/// Applies the requests of a raft log to a database, as etcd does when it starts.
struct LogReplay {
    /// The newest state of a key that requests read or change.
    private struct Value {
        var created: Int64
        var modified: Int64
        var version: Int64
        var lease: Int64
        /// Empty if no request needs it.
        var value: [UInt8]
    }

    private(set) var changes = DatabaseChanges()
    private(set) var authentication: AuthStore
    /// Whether a request was refused that older releases carry out, because they do not check nested transactions.
    private(set) var hasRefusedNested = false

    private var keys: [[UInt8]: Value] = [:]
    private var leases: Set<Int64>
    private var alarms: [DatabaseAlarm]
    private var revision: Int64
    private var compacted: Int64
    /// The number of changes in the current transaction.
    private var subRevision: Int64 = 0

    /// Nil if an entry is not what etcd writes.
    init?(_ entries: [RaftLog.Entry], on database: EtcdDatabase) throws(SnapshotError) {
        leases = Set(try database.leases().map(\.id))
        alarms = try database.summarizeCluster().alarms
        revision = max(1, try database.newestRevision())
        compacted = try database.compactRevision()
        // Writing does not lead there, and no later revision could be counted.
        guard revision <= .max / 2 else { return nil }
        var requests: [(request: LogRequest, user: [UInt8], authRevision: UInt64)] = []
        // A new leader begins with an empty entry.
        for entry in entries where entry.isRequest && !entry.data.isEmpty {
            guard let request = LogRequest.read(entry.data) else { return nil }
            requests.append(request)
        }
        let changesUsers = requests.contains { if case .authentication = $0.request { true } else { false } }
        authentication = try AuthStore(database, readsUsers: changesUsers)
        keys = try Self.state(of: requests.map(\.request), in: database)
        for request in requests { apply(request.request, by: request.user, request.authRevision) }
        guard let last = entries.last else { return }
        changes.set(Array("consistent_index".utf8), last.index.bigEndianBytes, in: .meta)
        changes.set(Array("term".utf8), last.term.bigEndianBytes, in: .meta)
        changes.sort()
    }

    // MARK: What the requests need

    private static func state(
        of requests: [LogRequest], in database: EtcdDatabase
    ) throws(SnapshotError) -> [[UInt8]: Value] {
        var needs = LogNeeds()
        for request in requests { needs.add(request) }
        guard !needs.isEmpty else { return [:] }
        var found: [[UInt8]: Value] = [:]
        try database.storedItems { (item: StoredItem) throws(SnapshotError) in
            guard !item.key.isEmpty, needs.include(item) else { return }
            let key = Array(item.key)
            found[key] =
                item.isDeletion
                ? nil
                : Value(
                    created: item.createRevision, modified: item.revision, version: item.version, lease: item.lease,
                    value: needs.includeValue(of: key) ? Array(item.value) : [])
        }
        return found
    }

    // MARK: Requests

    private mutating func apply(_ request: LogRequest, by user: [UInt8], _ authRevision: UInt64) {
        // A member with this alarm rejects everything.
        let isCorrupt = alarms.contains { $0.kind == .corrupt }
        let isFull = alarms.contains { $0.kind == .noSpace }
        let allow = { [authentication] (keys: LogRequest.Keys, writing: Bool) in
            authentication.allow(user, authRevision, keys, writing: writing)
        }
        switch request {
        case .operation(let operation) where !isCorrupt:
            guard Self.isPermitted(operation, checksNested: false, allow), !(isFull && operation.puts),
                let operations = decide(operation), operations.allSatisfy(isPossible)
            else { return }
            // The data folder does not tell the patch release, so the stricter rule applies.
            guard Self.isPermitted(operation, checksNested: true, allow) else {
                hasRefusedNested = true
                return
            }
            perform(operations)
        case .compaction(let revision) where !isCorrupt && revision > compacted && revision <= self.revision:
            compacted = revision
            changes.set(Array(CompactRevision.scheduled.utf8), RevisionBytes.bytes(revision), in: .meta)
        case .leaseGrant(let id, let timeToLive) where !isCorrupt && !isFull && id != 0 && !leases.contains(id):
            leases.insert(id)
            // The shortest time is that of members with default settings.
            changes.set(UInt64(bitPattern: id).bigEndianBytes, DatabaseLease.bytes(id, max(timeToLive, 2)), in: .lease)
        case .leaseRevoke(let id) where !isCorrupt && leases.contains(id):
            let attached = keys.filter { $0.value.lease == id }.map { LogRequest.Keys(first: $0.key) }
                .sorted { $0.first.lexicographicallyPrecedes($1.first) }
            guard attached.allSatisfy({ allow($0, true) }) else { return }
            perform(attached.map { .delete($0, returnsPrevious: false) })
            leases.remove(id)
            changes.set(UInt64(bitPattern: id).bigEndianBytes, nil, in: .lease)
        case .alarm(let isActive, let member, let kind): setAlarm(isActive, member, kind)
        case .clusterVersion(let version): changes.set(Array("clusterVersion".utf8), version, in: .cluster)
        case .authentication(let change): authentication.apply(change, by: user, to: &changes)
        default: break
        }
    }

    private mutating func setAlarm(_ isActive: Bool, _ member: UInt64, _ kind: UInt64) {
        var message = MessageWriter()
        message.add(1, member)
        message.add(2, kind)
        let alarm = message.bytes.withUnsafeBytes { DatabaseAlarm($0) }
        guard let alarm else { return }
        alarms.removeAll { $0 == alarm }
        if isActive { alarms.append(alarm) }
        changes.set(message.bytes, isActive ? [] : nil, in: .alarm)
    }

    private static func isPermitted(
        _ operation: LogRequest.Operation, checksNested: Bool, _ allow: (LogRequest.Keys, _ writing: Bool) -> Bool
    ) -> Bool {
        switch operation {
        case .range(let keys, _): return allow(keys, false)
        case .put(let put):
            let keys = LogRequest.Keys(first: put.key)
            return allow(keys, true) && (!put.returnsPrevious || allow(keys, false))
        case .delete(let keys, let returnsPrevious):
            return allow(keys, true) && (!returnsPrevious || allow(keys, false))
        case .transaction(let transaction):
            return transaction.comparisons.allSatisfy { allow($0.keys, false) }
                && (transaction.success + transaction.failure).allSatisfy { operation in
                    if case .transaction = operation, !checksNested { return true }
                    return isPermitted(operation, checksNested: checksNested, allow)
                }
        }
    }

    // MARK: Transactions

    /// The operations that a request leads to. All comparisons are made before the first change.
    private func decide(_ operation: LogRequest.Operation) -> [LogRequest.Operation]? {
        guard case .transaction(let transaction) = operation else { return [operation] }
        let chosen = transaction.comparisons.allSatisfy(holds) ? transaction.success : transaction.failure
        return chosen.flatMap { decide($0) ?? [] }
    }

    private func holds(_ comparison: LogRequest.Comparison) -> Bool {
        let found = keys(in: comparison.keys).compactMap { keys[$0] }
        // A missing key has the number 0 everywhere, but no value.
        guard !found.isEmpty else { return comparison.target != .value && comparison.holds(0) }
        return found.allSatisfy { value in
            switch comparison.target {
            case .version: comparison.holds(value.version)
            case .create: comparison.holds(value.created)
            case .modification: comparison.holds(value.modified)
            case .lease: comparison.holds(value.lease)
            case .value: comparison.holds(value.value)
            }
        }
    }

    private func isPossible(_ operation: LogRequest.Operation) -> Bool {
        switch operation {
        case .range(_, let revision): return revision <= 0 || (revision >= compacted && revision <= self.revision)
        case .put(let put):
            if put.keepsValue || put.keepsLease, keys[put.key] == nil { return false }
            return put.lease == 0 || leases.contains(put.lease)
        case .delete, .transaction: return true
        }
    }

    private func keys(in range: LogRequest.Keys) -> [[UInt8]] {
        if range.end.isEmpty { return keys[range.first] == nil ? [] : [range.first] }
        return keys.keys.filter(range.contains).sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// All changes get the same revision, and nothing changes without one.
    private mutating func perform(_ operations: [LogRequest.Operation]) {
        subRevision = 0
        for operation in operations {
            switch operation {
            case .put(let put): write(put)
            case .delete(let range, _): for key in keys(in: range) { delete(key) }
            case .range, .transaction: break
            }
        }
        if subRevision > 0 { revision += 1 }
    }

    private mutating func write(_ put: LogRequest.Put) {
        let old = keys[put.key]
        let new = Value(
            created: old?.created ?? revision + 1, modified: revision + 1, version: (old?.version ?? 0) &+ 1,
            lease: put.keepsLease ? old?.lease ?? 0 : put.lease, value: put.keepsValue ? old?.value ?? [] : put.value)
        keys[put.key] = new
        var item = MessageWriter()
        if !put.key.isEmpty { item.add(1, put.key) }
        item.add(2, UInt64(bitPattern: new.created))
        item.add(3, UInt64(bitPattern: new.modified))
        item.add(4, UInt64(bitPattern: new.version))
        if !new.value.isEmpty { item.add(5, new.value) }
        if new.lease != 0 { item.add(6, UInt64(bitPattern: new.lease)) }
        add(item.bytes, isDeletion: false)
    }

    private mutating func delete(_ key: [UInt8]) {
        keys[key] = nil
        var item = MessageWriter()
        item.add(1, key)
        add(item.bytes, isDeletion: true)
    }

    private mutating func add(_ item: [UInt8], isDeletion: Bool) {
        var position = RevisionBytes.bytes(revision + 1).dropLast(8) + UInt64(subRevision).bigEndianBytes
        if isDeletion { position.append(UInt8(ascii: "t")) }
        changes.set(Array(position), item, in: .key)
        subRevision += 1
    }
}

/// Which keys of the database requests read or change, so that not all of them must be in memory.
private struct LogNeeds {
    /// Hashes, so that most keys of the database need no copy.
    private var single: Set<Int> = []
    private var ranges: [LogRequest.Keys] = []
    private var values: Set<LogRequest.Keys> = []
    private var revoked: Set<Int64> = []

    var isEmpty: Bool { single.isEmpty && ranges.isEmpty && revoked.isEmpty }

    mutating func add(_ request: LogRequest) {
        switch request {
        case .operation(let operation): add(operation)
        case .leaseRevoke(let id): revoked.insert(id)
        default: break
        }
    }

    private mutating func add(_ operation: LogRequest.Operation) {
        switch operation {
        case .range: break
        case .put(let put):
            add(LogRequest.Keys(first: put.key))
            if put.keepsValue { values.insert(LogRequest.Keys(first: put.key)) }
        case .delete(let keys, _): add(keys)
        case .transaction(let transaction):
            for comparison in transaction.comparisons {
                add(comparison.keys)
                if comparison.target == .value { values.insert(comparison.keys) }
            }
            for operation in transaction.success + transaction.failure { add(operation) }
        }
    }

    private mutating func add(_ keys: LogRequest.Keys) {
        if keys.end.isEmpty {
            single.insert(keys.first.withUnsafeBytes(Self.hash))
        } else if !ranges.contains(keys) {
            ranges.append(keys)
        }
    }

    mutating func include(_ item: StoredItem) -> Bool {
        if single.contains(Self.hash(item.key)) { return true }
        if !ranges.isEmpty {
            let key = Array(item.key)
            if ranges.contains(where: { $0.contains(key) }) { return true }
        }
        guard item.lease != 0, revoked.contains(item.lease) else { return false }
        // Later, the key can get another lease.
        single.insert(Self.hash(item.key))
        return true
    }

    func includeValue(of key: [UInt8]) -> Bool { !values.isEmpty && values.contains { $0.contains(key) } }

    private static func hash(_ key: UnsafeRawBufferPointer) -> Int {
        var hasher = Hasher()
        hasher.combine(bytes: key)
        return hasher.finalize()
    }
}

extension LogRequest.Operation {
    /// Whether it writes keys directly. Under a NOSPACE alarm, etcd rejects it.
    fileprivate var puts: Bool {
        switch self {
        case .put: true
        case .transaction(let transaction):
            (transaction.success + transaction.failure).contains { if case .put = $0 { true } else { false } }
        case .range, .delete: false
        }
    }
}

extension LogRequest.Comparison {
    fileprivate func holds(_ found: Int64) -> Bool { holds(found < number ? -1 : found > number ? 1 : 0) }

    fileprivate func holds(_ found: [UInt8]) -> Bool {
        holds(found == value ? 0 : found.lexicographicallyPrecedes(value) ? -1 : 1)
    }

    private func holds(_ order: Int) -> Bool {
        switch result {
        case 0: order == 0
        case 1: order > 0
        case 2: order < 0
        case 3: order != 0
        default: true
        }
    }
}
