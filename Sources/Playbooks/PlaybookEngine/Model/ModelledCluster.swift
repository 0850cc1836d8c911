import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookRecord
import Synchronization

/// Answers the reads of one step from the model and its base, and notes what makes an answer doubtful. The planner looks
/// at these notes itself, so an action cannot forget a doubt.
final class ModelledCluster: ClusterSource {
    private let base: any ClusterSource
    let model: ClusterModel
    /// Everything that earlier steps change, and what they change in a way that the model does not have for certain.
    let touched: TouchedSubjects
    private let uncertain: TouchedSubjects
    /// Finds the keys that later steps read.
    let readLater: @Sendable () -> [KeyRange]
    private let early: LookAhead.Ready?
    private let notes = Mutex(Notes())

    struct Notes {
        /// Why the step may find something else in the run.
        var doubt: String?
        /// Whether the step got a placeholder for a value.
        var gavePlaceholder = false
    }

    init(
        _ model: ClusterModel, over base: any ClusterSource, touched: TouchedSubjects, uncertain: TouchedSubjects,
        early: LookAhead.Ready? = nil,
        readLater: @escaping @Sendable () -> [KeyRange]
    ) {
        self.model = model
        self.touched = touched
        self.uncertain = uncertain
        self.readLater = readLater
        self.base = base
        self.early = early
    }

    var noted: Notes { notes.withLock { $0 } }

    func doubt(_ reason: String) { notes.withLock { $0.doubt = $0.doubt ?? reason } }

    static func dependence(on step: String) -> String { "step \"\(step)\" changes something this step depends on" }

    private func note(reading range: KeyRange) {
        guard let step = uncertain.step(touching: [.keys(range.key, end: range.rangeEnd)]) ?? model.gap(in: range)
        else { return }
        doubt(Self.dependence(on: step))
    }

    private func note(giving pairs: some Sequence<KeyValue>) {
        if pairs.contains(where: { $0.value == Placeholder.value }) { notes.withLock { $0.gavePlaceholder = true } }
    }

    func expectLive(for what: String) throws(StepFailure) { try base.expectLive(for: what) }

    // MARK: Members

    func view(quotas: Bool, peers: Bool, votes: Bool) async throws(StepFailure) -> ClusterView {
        model.view(over: try await base.view(quotas: quotas, peers: peers, votes: votes))
    }

    func history(in view: ClusterView) async -> KeptHistory? { await base.history(in: view) }

    func hash(of member: MemberView, revision: Int64) async throws(StepFailure) -> HashKVResponse {
        try await base.hash(of: member, revision: revision)
    }

    // MARK: Users and roles

    func authIsOn() async throws(StepFailure) -> Bool {
        model.rules(over: AccessRules(isOn: try await base.authIsOn())).isOn
    }

    func users() async throws(StepFailure) -> [String] {
        var rules = AccessRules(isOn: false)
        for name in try await base.users() { rules.users[name] = [] }
        return model.rules(over: rules).users.keys.sorted()
    }

    func roles(ofUser name: String) async throws(StepFailure) -> [String]? {
        var rules = AccessRules(isOn: false)
        rules.users[name] = try await base.roles(ofUser: name)
        return model.rules(over: rules).users[name]
    }

    func roles() async throws(StepFailure) -> [String] {
        var rules = AccessRules(isOn: false)
        for name in try await base.roles() { rules.roles[name] = [] }
        return model.rules(over: rules).roles.keys.sorted()
    }

    func permissions(ofRole name: String) async throws(StepFailure) -> [Permission]? {
        var rules = AccessRules(isOn: false)
        rules.roles[name] = try await base.permissions(ofRole: name)
        return model.rules(over: rules).roles[name]
    }

    // MARK: Keys

    func newestRevision() async throws(StepFailure) -> Int64 { try await base.newestRevision() &+ model.revisions }

    func keeps(revision: Int64) async throws(StepFailure) -> Bool {
        if model.isComplete {
            if revision < model.compactedTo ?? 0 { return false }
            if model.revisions > 0, try await revision > base.newestRevision() { return true }
        }
        return try await base.keeps(revision: revision)
    }

    func comparable(_ found: KeyValue, with value: [UInt8]) -> KeyValue {
        model.keys.covers(found.key) ? found : base.comparable(found, with: value)
    }

    func get(_ request: GetRequest, maxBytes: Int?) async throws(StepFailure) -> GetResponse {
        guard request.revision == 0 || Placeholder.isRevision(request.revision) else {
            return try await history(at: [request.revision]) { () async throws(StepFailure) in
                try await base.get(request, maxBytes: maxBytes)
            }
        }
        note(reading: request.range)
        var request = request
        request.revision = Placeholder.real(request.revision)
        let isChanged = model.keys.changes(request.range)
        if isChanged, !request.isPlain { doubt("it sorts or filters keys that an earlier step changes") }
        var response =
            if let read = early?.read, read.request == request,
                !isChanged || request.range.isSingleKey && request.isPlain
            {
                isChanged ? ownKey(request, read.response.header) : read.response
            } else if isChanged, request.isPlain { try await merged(request, maxBytes: maxBytes) } else {
                try await base.get(request, maxBytes: maxBytes)
            }
        response.header = header(response.header)
        return response
    }

    private func header(_ real: ResponseHeader) -> ResponseHeader {
        var header = real
        if !model.keys.isEmpty { header.revision &+= Placeholder.revision }
        return header
    }

    /// Earlier steps do not change the past, but they can discard it, or create the revision.
    private func history<Response>(
        at revisions: [Int64], _ read: () async throws(StepFailure) -> Response
    ) async throws(StepFailure) -> Response {
        if model.isComplete, revisions.contains(where: { $0 < model.compactedTo ?? 0 }) {
            doubt("an earlier step compacts the revision that it reads")
        }
        do { return try await read() } catch {
            if error.code == .futureRevision, let step = touched.step(touching: [.revision]) {
                doubt(Self.dependence(on: step))
            }
            throw error
        }
    }

    /// - Parameter needsLeases: whether the pairs must have their leases, even if only keys are requested.
    private func merged(
        _ request: GetRequest, maxBytes: Int?, needsLeases: Bool = false
    ) async throws(StepFailure) -> GetResponse {
        let limit = request.countOnly ? 0 : request.limit == 0 ? Int.max : Int(clamping: request.limit)
        let entries = model.keys.entries(in: request.range)
        var own = entries.compactMap(\.pair)
        var pairs = [KeyValue]()
        var count = Int64(own.count - entries.count(where: \.hidesBase))
        var page = request
        var header = ResponseHeader?.none
        // etcd 3.7 omits the leases together with the values. A recorded state has the leases, but no values.
        if needsLeases, !(base is RecordedCluster) { page.keysOnly = false }
        for part in model.keys.remainder(of: request.range) {
            page.range = part
            while true {
                page.countOnly = pairs.count >= limit
                let answer = try await base.get(page, maxBytes: maxBytes)
                header = header ?? answer.header
                if page.revision == 0 { page.revision = answer.header.revision }
                if page.range == part { count &+= answer.count }
                pairs += answer.keyValues.filter { !model.keys.covers($0.key) }
                guard answer.more, pairs.count < limit, let last = answer.keyValues.last else { break }
                page.range = KeyRange(key: last.key + [0], rangeEnd: part.rangeEnd)
            }
        }
        if header == nil {
            page.range = .key(request.range.key)
            page.countOnly = true
            header = try await base.get(page, maxBytes: nil).header
        }
        if request.keysOnly { for index in own.indices { own[index].value = [] } }
        if limit > 0 { pairs = Array((pairs + own).sorted { $0.key.lexicographicallyPrecedes($1.key) }.prefix(limit)) }
        note(giving: pairs)
        count = max(count, Int64(pairs.count))
        return GetResponse(
            header: header ?? ResponseHeader(), keyValues: pairs,
            more: pairs.count == limit && limit > 0 && limit < count,
            count: count)
    }

    // MARK: Transactions

    /// The base evaluates what the model does not change, in as few calls as possible.
    func evaluate(_ txn: Txn, over ranges: [KeyRange]) async throws(StepFailure) -> TxnResponse {
        let read = txn.rangesRead
        for range in read { note(reading: range) }
        guard read.contains(where: model.keys.changes) else {
            let revisions = txn.then.compactMap { if case .get(let request) = $0 { request.revision } else { nil } }
            var response = try await history(at: revisions.filter { $0 != 0 }) { () async throws(StepFailure) in
                try await base.evaluate(txn, over: ranges)
            }
            response.header = header(response.header)
            return response
        }
        let untouched = txn.if.filter { !model.keys.changes($0.range) }
        var succeeded = untouched.isEmpty ? true : try await base.evaluate(Txn(if: untouched), over: ranges).succeeded
        for compare in txn.if where succeeded && model.keys.changes(compare.range) {
            succeeded = try await holds(compare)
        }
        let operations = succeeded ? txn.then : txn.else
        let together = try await base.evaluate(Txn(then: operations.filter(isLeftToBase)), over: ranges)
        var answers = together.responses[...]
        var responses = [TxnResponse.OperationResponse]()
        for operation in operations {
            switch operation {
            case _ where isLeftToBase(operation): responses += answers.popFirst().map { [$0] } ?? []
            case .get(let request) where request.range.isSingleKey && request.isPlain:
                responses.append(.get(ownKey(request, header(together.header))))
            case .get(let request): responses.append(.get(try await get(request, maxBytes: nil)))
            case .txn(let inner): responses.append(.txn(try await evaluate(inner, over: ranges)))
            case .put, .delete: throw StepFailure(.failed, "a transaction that writes cannot be observed")
            }
        }
        return TxnResponse(header: header(together.header), succeeded: succeeded, responses: responses)
    }

    private func isLeftToBase(_ operation: Txn.Operation) -> Bool {
        guard case .get(let request) = operation else { return false }
        return request.revision != 0 || !model.keys.changes(request.range)
    }

    private func ownKey(_ request: GetRequest, _ header: ResponseHeader) -> GetResponse {
        var pair = model.keys.pair(of: request.range.key)
        if request.keysOnly { pair?.value = [] }
        let pairs = request.countOnly ? [] : pair.map { [$0] } ?? []
        note(giving: pairs)
        return GetResponse(header: header, keyValues: pairs, more: false, count: pair == nil ? 0 : 1)
    }

    private func holds(_ compare: Compare) async throws(StepFailure) -> Bool {
        var request = GetRequest(compare.range)
        request.limit = Self.mostCompared
        if case .value = compare.operand {} else { request.keysOnly = true }
        let needsLeases = if case .lease = compare.operand { true } else { false }
        let found = try await merged(request, maxBytes: nil, needsLeases: needsLeases)
        if found.more { doubt("it compares more than \(Self.mostCompared) keys that an earlier step changes") }
        var pairs = found.keyValues
        switch compare.operand {
        case .value(let value):
            if pairs.contains(where: { $0.value == Placeholder.value }) {
                doubt("it compares a value that is \(Placeholder.words)")
            }
            for index in pairs.indices where !model.keys.covers(pairs[index].key) {
                if ![.equal, .notEqual].contains(compare.relation) { try base.expectLive(for: "values") }
                pairs[index] = base.comparable(pairs[index], with: value)
            }
        case .createRevision(let revision), .modRevision(let revision):
            if revision > found.header.revision { doubt("it compares a revision that is \(Placeholder.words)") }
        case .version, .lease: break
        }
        return compare.holds(for: pairs)
    }

    private static let mostCompared: Int64 = 10_000

    // MARK: Leases

    private static let copiedLeases = "the leases of copied keys are \(Placeholder.words)"

    func hasLease(_ id: Int64) async throws(StepFailure) -> Bool {
        if let seconds = model.leases[id] { return seconds > 0 }
        return model.copiedLeases.contains(id) ? true : try await base.hasLease(id)
    }

    func leases() async throws(StepFailure) -> [Int64] {
        if !model.copiedLeases.isEmpty { doubt(Self.copiedLeases) }
        let own = model.leases
        return try await base.leases().filter { own[$0] == nil } + own.filter { $0.value > 0 }.keys.sorted()
    }

    func lease(_ id: Int64) async throws(StepFailure) -> LeaseTimeToLiveResponse {
        note(reading: .all)
        var lease: LeaseTimeToLiveResponse
        if let seconds = model.leases[id] {
            lease = LeaseTimeToLiveResponse(
                header: ResponseHeader(), id: id, ttl: seconds > 0 ? seconds : -1, grantedTTL: seconds, keys: [])
        } else {
            if model.copiedLeases.contains(id) { doubt(Self.copiedLeases) }
            lease = try await base.lease(id)
        }
        let own = model.keys.entries(in: .all).compactMap(\.pair).filter { $0.lease == id }.map(\.key)
        lease.keys = lease.keys.filter { !model.keys.covers($0) } + own.sorted { $0.lexicographicallyPrecedes($1) }
        return lease
    }
}

extension GetRequest {
    /// Whether it returns all keys of its range, in the order of their names.
    var isPlain: Bool {
        sort == nil && [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].allSatisfy { $0 == 0 }
    }
}

extension Txn {
    /// The ranges that it compares, or reads at the newest revision.
    fileprivate var rangesRead: [KeyRange] {
        self.if.map(\.range)
            + (then + self.else).flatMap { operation -> [KeyRange] in
                switch operation {
                case .get(let request): request.revision == 0 ? [request.range] : []
                case .txn(let inner): inner.rangesRead
                case .put, .delete: []
                }
            }
    }
}

extension Compare {
    /// As in etcd: a comparison must hold for every key of its range. A missing key has zeros, and no value to compare.
    func holds(for pairs: [KeyValue]) -> Bool {
        let (field, number): (KeyPath<KeyValue, Int64>, Int64)
        switch operand {
        case .version(let wanted):
            field = \.version
            number = wanted
        case .createRevision(let wanted):
            field = \.createRevision
            number = wanted
        case .modRevision(let wanted):
            field = \.modRevision
            number = wanted
        case .lease(let wanted):
            field = \.lease
            number = wanted
        case .value(let value):
            return !pairs.isEmpty
                && pairs.allSatisfy {
                    holds(isEqual: $0.value == value, isLess: $0.value.lexicographicallyPrecedes(value))
                }
        }
        let numbers = pairs.isEmpty ? [0] : pairs.map { $0[keyPath: field] }
        return numbers.allSatisfy { holds(isEqual: $0 == number, isLess: $0 < number) }
    }

    private func holds(isEqual: Bool, isLess: Bool) -> Bool {
        switch relation {
        case .equal: isEqual
        case .notEqual: !isEqual
        case .less: isLess
        case .greater: !isEqual && !isLess
        }
    }
}
