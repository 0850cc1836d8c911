import EtcdClient
import PlaybookRecord

/// Binds a saved plan to the values that it overwrites or deletes.
///
/// The plan has only the revision at which it saw them, because a digest would reveal a value that can be guessed. If a
/// key was written after that revision, the cluster's history shows whether it still has the reviewed value.
struct ReviewedKeys: Sendable {
    private struct Place: Hashable {
        var step: Int
        var change: Change
    }

    private var revisions: [Place: Int64] = [:]
    /// The changes of keys that the run itself may have written before.
    private var rewritten: Set<Place> = []

    /// If more keys than this were written since the review, their values are not compared.
    private static let mostCompared: Int64 = 1_000

    init() {}

    init(_ plan: RunRecord) {
        var touched = TouchedSubjects()
        for step in plan.steps {
            for effect in step.effects {
                guard let revision = effect.reviewedRevision else { continue }
                let place = Place(step: step.number, change: effect.change)
                revisions[place] = revision
                if touched.step(touching: effect.change.facts.touches.filter(\.isKeys)) != nil {
                    rewritten.insert(place)
                }
            }
            for effect in step.effects { touched.add(effect.change, by: step.title) }
            if step.status == .undetermined { touched.addUnknown(by: step.title) }
        }
    }

    /// Throws `refused` if one of these effects would overwrite or delete a value that was written after the review.
    ///
    /// - Parameter hasBegun: whether the run may have changed keys already.
    func expectUnchanged(_ effects: [Effect], hasBegun: Bool, _ cluster: ClusterReader) async throws(StepFailure) {
        for effect in effects where !revisions.isEmpty {
            let place = Place(step: cluster.context.step, change: effect.change)
            guard let reviewed = revisions[place], let now = effect.contents.oldRevision, now > reviewed,
                !(hasBegun && rewritten.contains(place)), let range = effect.change.keyRange,
                effect.contents.new == nil || effect.contents.new != effect.contents.old
            else { continue }
            try await Self.expect(range, asAt: reviewed, cluster)
        }
    }

    private static func expect(_ range: KeyRange, asAt revision: Int64, _ cluster: ClusterReader)
        async throws(StepFailure)
    {
        var request = GetRequest(range)
        (request.minModRevision, request.keysOnly, request.limit) = (revision + 1, true, mostCompared)
        let written = try await cluster.get(request)
        for key in written.keyValues.map(\.key) where key != cluster.lockKey {
            var earlier = GetRequest(.key(key))
            earlier.revision = revision
            guard !written.more, let then = try await cluster.getIfKept(earlier) else {
                throw .unreviewed(KeyText(key), "was written")
            }
            let now = try await cluster.get(GetRequest(.key(key))).keyValues.first
            guard now == nil || now?.value == then.keyValues.first?.value else {
                throw .unreviewed(KeyText(key), then.keyValues.isEmpty ? "was created" : "was changed")
            }
        }
    }
}

extension Change {
    /// The keys that it writes or deletes; nil for other changes.
    var keyRange: KeyRange? {
        switch self {
        case .key(let key): .key(key.bytes)
        case .keys(let key, let end), .keysWritten(let key, let end): .range(key.bytes, end.bytes)
        default: nil
        }
    }
}

extension Subject {
    var isKeys: Bool { if case .keys = self { true } else { false } }
}

extension StepFailure {
    fileprivate static func unreviewed(_ key: KeyText, _ event: String) -> StepFailure {
        StepFailure(
            .refused,
            "the saved plan is out of date: key \(key) \(event) after the plan was made, and the run would lose its value",
            help: "make a new plan with plan --out, review the differences, and start a new run", next: .newRun)
    }
}
