import ClusterBackup
import ClusterObservation
import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// `rename`: gives keys another name, or another prefix.
struct Rename: Action, ReadsKeys {
    static let name = "rename"
    static let needs = ClusterNeed.keys
    static let otherNames = ["move", "mv"]
    static let summary = "Rename a key, or all keys under a prefix."
    static let discussion = """
        Each transaction writes some keys under their new names and deletes the old keys, so no key is ever missing \
        or exists twice. It checks that the keys have not changed since they were read, and that the new names are \
        free. If a new name exists already, the step fails before it renames anything. Leases stay with their keys.

        The new prefix can be under the old prefix, as in /a/ and /a/b/. Keys that are already under the new prefix \
        then keep their names. If a run is interrupted, resume renames the other keys. If there are no keys to rename, \
        nothing changes.

        Clients find the keys only under their new names afterwards. To switch them first, copy the keys with mirror.
        """
    static let examples = [
        ActionExample(
            "Rename a key.",
            """
            - action: rename
              with: {key: /config/mode, to: /config/colour}
            """),
        ActionExample(
            "Move all keys under a prefix one level deeper.",
            """
            - action: rename
              with: {prefix: /orders/, to: /orders/2026/}
            """),
    ]
    static let traits: Set<ActionTrait> = [.canDestroy, .comparesMembers]

    @Argument("The key to rename.") var key: KeyArgument<ByteText>?
    @Argument("The prefix to replace.") var prefix: KeyArgument<ByteText>?
    @Argument("The new key, or the new prefix.") var to: KeyArgument<ByteText>
    @Argument("The number of keys in one transaction; fewer if the server accepts fewer.", in: 1...5_000)
    var batch: Int64 = 63

    static let constraints: [FieldConstraint] = [.exactlyOne(["key", "prefix"])]

    struct Outputs: OutputSet {
        @Output("Whether any key was renamed.") var changed: Bool?
        @Output("The number of keys renamed.") var renamed: Int64?
    }

    /// What there is to rename.
    struct Found: Sendable, Equatable {
        var count: Int64 = 0
        /// The first new name that exists already, and how many there are.
        var taken: [UInt8]?
        var takenCount: Int64 = 0
        /// The first key whose new name would have to be renamed again.
        var twice: [UInt8]?
        /// The newest revision at which one of the keys was written.
        var newest: Int64 = 0
        var edits = ModelEdits.unknown
        var written = ChangedKeys()
        var deleted = ChangedKeys()
    }

    var reads: [Subject] { [.keys(old.key, end: old.rangeEnd), .keys(new.key, end: new.rangeEnd)] }

    func validate() -> [FieldProblem] {
        // Without both, the name is an expression whose value is not known yet.
        guard let source = key ?? prefix else { return [] }
        let field = key == nil ? "prefix" : "key"
        if source.isEmpty { return [FieldProblem(field, "\"\(field)\" must not be empty")] }
        if to.isEmpty { return [FieldProblem("to", "\"to\" must not be empty")] }
        let shortened = to.shortened("to") ?? (prefix == nil ? nil : source.shortened(field))
        if let shortened { return [shortened] }
        if let problem = prefix?.reducedToSlash("prefix") { return [problem] }
        if source.bytes == to.bytes {
            return [FieldProblem("to", with: [field], "the old and the new name are the same")]
        }
        guard prefix != nil, to.bytes.starts(with: source.bytes), !Self.endAlike(source.bytes, to.bytes) else {
            return []
        }
        return [
            FieldProblem(
                "to", with: ["prefix"], "\"to\" starts with \"prefix\", so both must end with the same separator",
                help: "write them as in /a/ and /a/b/")
        ]
    }

    /// Whether both prefixes end with the same separator. Otherwise, it is not clear which keys are already below the new
    /// one: /a/bob is not below /a/b.
    private static func endAlike(_ old: [UInt8], _ new: [UInt8]) -> Bool {
        guard let last = old.last, last == new.last else { return false }
        return !Character(Unicode.Scalar(last)).isLetter && !Character(Unicode.Scalar(last)).isNumber
    }

    func needsValues(_ cluster: ClusterReader) -> Bool { false }

    func observe(_ cluster: ClusterReader) async throws(StepFailure) -> Found {
        // Only the model and a saved plan need the values, and a recorded state has none.
        var found = Found(edits: cluster.isRecorded ? .unknown : cluster.edits)
        found.written = cluster.changedKeys
        found.deleted = cluster.changedKeys
        var pages = RangeReader(old, revision: 0, keysOnly: !found.needsValues)
        while let page = try await pages.next(cluster) {
            var names = KeyPairs()
            for pair in page where isMeant(pair.key, cluster) {
                let name = renamed(pair.key)
                if old.contains(name), !isBelowItself { found.twice = found.twice ?? pair.key }
                if name == cluster.lockKey { found.add(taken: name) }
                names.append(KeyFile.Pair(key: name, value: []))
                // The value that an earlier step writes is reviewed there.
                let value = found.written.isBound && !Placeholder.isRevision(pair.modRevision) ? pair.value : nil
                found.written.add(
                    name, value: value, found: nil, expiry: .init(lease: pair.lease), isShown: false)
                found.deleted.add(pair.key, found: pair)
                found.newest = max(found.newest, pair.modRevision)
                found.edits.add(.put(KeyValue(key: name, value: pair.value, lease: pair.lease), replacing: nil))
                found.edits.add(.delete(.key(pair.key)))
            }
            pages.keysOnly = !found.needsValues
            found.count += Int64(names.count)
            try await cluster.look(for: names, most: 128) { _, pairs in
                for case let pair? in pairs { found.add(taken: pair.key) }
            }
        }
        return found
    }

    func predict(_ seen: Found) throws(StepFailure) -> Prediction<Outputs> {
        if let key = seen.taken { throw .taken(KeyText(key), seen.takenCount) }
        if let key = seen.twice { throw .twice(KeyText(key), KeyText(renamed(key))) }
        var outputs = Outputs()
        outputs.changed = seen.count > 0
        outputs.renamed = seen.count
        guard seen.count > 0 else {
            return Prediction(outputs: outputs, notes: ["nothing to rename for \(KeyWords.range(old))"])
        }
        let from = KeyText(old.key)
        let to = KeyText(new.key)
        let count = KeyWords.count(seen.count)
        var effects =
            key == nil
            ? [
                Effect("write", .keysWritten(to, end: KeyText(new.rangeEnd)), after: count),
                Effect("delete", old.deletion, before: count),
            ] : [Effect("write", .key(to), after: "was \(from)"), Effect("delete", .key(from), before: "now \(to)")]
        // The values that are written are those that are deleted, so a saved plan is bound to both by one revision.
        effects[0].contents.keys = key == nil || seen.written.isBound ? seen.written : nil
        effects[1].contents = .init(
            oldRevision: seen.newest, keys: key == nil ? seen.deleted : nil, counts: [seen.count])
        return Prediction(effects: effects, outputs: outputs, edits: seen.edits)
    }

    func possibleEffects(_ seen: Found, after earlier: EarlierSteps) -> [Effect] {
        if earlier.leaveKeysUnknown { return [new.possibleWrite("write")] }
        return old.possibleDeletion("delete", earlier.touch).flatMap { [new.possibleWrite("write"), $0] }
    }

    func act(
        _ seen: Found, _ prediction: Prediction<Outputs>, through executor: ChangeExecutor
    ) async throws(StepFailure) -> Outputs {
        guard !prediction.effects.isEmpty else { return prediction.outputs }
        var writer = KeyWriter(executor, batch: batch, what: KeyWords.range(old))
        var renamedCount = Int64(0)
        if key == nil { executor.beginParts(of: prediction.effects) }
        var pages = RangeReader(old, revision: 0)
        while let page = try await next(&pages, executor.reader) {
            var rest = page.filter { isMeant($0.key, executor.reader) }[...]
            // With a saved plan, a later write of another client is judged before it is renamed.
            if seen.deleted.isBound, rest.contains(where: { $0.modRevision > seen.newest }) {
                throw .changedMeanwhile(KeyWords.range(old))
            }
            while !rest.isEmpty {
                let count = try await writer.writeFirst(of: rest.lazy.map(change), seen: pages.revision) { _ in
                    prediction.effects
                }
                rest = rest.dropFirst(count)
                renamedCount += Int64(count)
                executor.reader.add(["renamed": .integer(Int64(count))])
                executor.progress(
                    .init(what: "keys", done: min(renamedCount, seen.count), total: seen.count, isBytes: false))
            }
        }
        var outputs = prediction.outputs
        outputs.renamed = renamedCount
        return outputs
    }

    private func next(_ pages: inout RangeReader, _ cluster: ClusterReader) async throws(StepFailure) -> [KeyValue]? {
        do throws(StepFailure) { return try await pages.next(cluster) } catch {
            guard error.code == .compacted else { throw error }
            // The newest revision has only the keys that are not renamed yet.
            pages = RangeReader(old, revision: 0)
            return try await pages.next(cluster)
        }
    }

    func verify(
        _ prediction: Prediction<Outputs>, _ outputs: Outputs, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [String] {
        guard !prediction.effects.isEmpty else { return [] }
        let left = try await observe(cluster).count
        return left == 0 ? [] : ["\(KeyWords.count(left)) written again under the old name by other clients"]
    }

    /// The step is finished if the last key that it saw is gone. Keys with an old name are new then.
    func settle(_ earlier: [EarlierIntent], _ cluster: ClusterReader) async throws(StepFailure) -> Settlement {
        guard let last = earlier.last, last.isOpen || last.isMade, let seen = last.intent.seen else {
            return .lookAgain
        }
        switch try await cluster.fate(of: old, at: seen) {
        case .deleted: return try await observe(cluster).count > 0 ? .made([:]) : .lookAgain
        case .unknown(let reason, isEmpty: false) where key != nil:
            return last.isMade ? .made([:]) : .open("\(reason), and \(KeyWords.range(old)) was written since")
        case .kept, .replaced, .unknown: return .lookAgain
        }
    }

    // MARK: Names

    private var old: KeyRange { key.map { .key($0.bytes) } ?? .prefix(prefix?.bytes ?? []) }
    private var new: KeyRange { key == nil ? .prefix(to.bytes) : .key(to.bytes) }

    /// Whether the new prefix is below the old one.
    private var isBelowItself: Bool { key == nil && to.bytes.starts(with: prefix?.bytes ?? []) }

    /// Whether a key under the old prefix is renamed.
    private func isMeant(_ key: [UInt8], _ cluster: ClusterReader) -> Bool {
        key != cluster.lockKey && !(isBelowItself && key.starts(with: to.bytes))
    }

    private func renamed(_ name: [UInt8]) -> [UInt8] { to.bytes + name.dropFirst(old.key.count) }

    private func change(_ pair: KeyValue) -> KeyChange {
        let name = renamed(pair.key)
        return KeyChange(
            seen: [(name, 0), (pair.key, pair.modRevision)],
            operations: [
                .put(PutRequest(key: name, value: pair.value, lease: pair.lease)),
                .delete(DeleteRequest(.key(pair.key))),
            ])
    }
}

extension Rename.Found {
    fileprivate var needsValues: Bool { edits.isKept || written.isBound && written.count < written.limit }

    fileprivate mutating func add(taken key: [UInt8]) {
        taken = taken ?? key
        takenCount += 1
    }
}

extension StepFailure {
    fileprivate static func taken(_ key: KeyText, _ count: Int64) -> StepFailure {
        let others = count == 1 ? "" : ", and so do \(KeyWords.count(count - 1)) more"
        return StepFailure(
            .failed, "\(key) exists already\(others)", help: "choose another name, or delete these keys first")
    }

    fileprivate static func twice(_ key: KeyText, _ name: KeyText) -> StepFailure {
        StepFailure(
            .failed, "\(key) would become \(name), and that name still starts with the old prefix",
            help: "first rename the affected keys in a separate step, with a longer prefix that selects only them")
    }
}
