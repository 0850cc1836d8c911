import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Writes a copy, and counts what it writes and deletes.
struct MirrorWriter {
    private var writer: KeyWriter
    private(set) var written: Int64 = 0
    private(set) var deleted: Int64 = 0
    /// How many keys were written without the lease that they have in the source.
    private(set) var madePermanent: Int64 = 0
    /// Nil if the copies get no leases.
    var leases: MirrorLeases?

    /// - Parameter what: the target, in words.
    init(_ performer: Performer, batch: Int64, what: String) {
        writer = KeyWriter(performer, batch: batch, what: what)
    }

    var performer: Performer { writer.performer }

    /// - Parameters:
    ///   - effects: returns the effects of some of the writes.
    ///   - done: how many of `total` keys are written.
    mutating func write(
        _ writes: [MirrorWrite], as effects: (ArraySlice<MirrorWrite>) -> [Effect], at revision: Int64,
        _ done: inout Int64, of total: Int64
    ) async throws(StepFailure) {
        let start = done
        try await carryOut(writes, effects, revision) { [performer] count in
            done = start + Int64(count)
            performer.progress(.init(what: "keys", done: min(done, total), total: total, isBytes: false))
        }
    }

    /// Applies the changes of one source revision, in one transaction if they fit.
    mutating func copy(_ changes: [MirrorChange], as effect: Effect, at revision: Int64) async throws(StepFailure) {
        for attempt in 1... {
            do throws(StepFailure) {
                return try await carryOut(try await writes(changes), { _ in [effect] }, revision) { _ in }
            } catch {
                guard error.kind == .conflict, attempt < 5 else { throw error }
            }
        }
    }

    /// The changes that are not applied yet.
    private func writes(_ changes: [MirrorChange]) async throws(StepFailure) -> [MirrorWrite] {
        var writes: [MirrorWrite] = []
        for change in changes {
            let found = try await performer.reader.get(GetRequest(.key(change.key))).keyValues.first
            let lacksLease = leases != nil && found?.lease ?? 0 != change.lease
            guard found?.value != change.value || lacksLease else { continue }
            writes.append(MirrorWrite(key: change.key, value: change.value, found: found, lease: change.lease))
        }
        return writes
    }

    /// - Parameter report: gets the number of writes made so far.
    private mutating func carryOut(
        _ writes: [MirrorWrite], _ effects: (ArraySlice<MirrorWrite>) -> [Effect], _ revision: Int64,
        _ report: (Int) -> Void
    ) async throws(StepFailure) {
        let (performer, keepsLeases) = (performer, leases != nil)
        var rest = (try await leases?.provide(for: writes, performer) ?? writes)[...]
        while !rest.isEmpty {
            let changes = rest.lazy.map { $0.change(keepingLease: keepsLeases) }
            let count: Int
            do throws(StepFailure) {
                count = try await writer.writeFirst(of: changes, seen: revision) { effects(rest.prefix($0)) }
            } catch {
                throw error.code == .leaseNotFound ? StepFailure(.conflict, "a lease expired during the copy") : error
            }
            if !keepsLeases { madePermanent += Int64(rest.prefix(count).count { $0.lease != 0 }) }
            let puts = Int64(rest.prefix(count).count { $0.value != nil })
            written += puts
            deleted += Int64(count) - puts
            performer.reader.add(["written": .integer(puts), "deleted": .integer(Int64(count) - puts)])
            rest = rest.dropFirst(count)
            report(writes.count - rest.count)
        }
    }
}
