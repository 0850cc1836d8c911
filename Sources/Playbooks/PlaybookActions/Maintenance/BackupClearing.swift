import BackupPlaces
import ClusterBackup
import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Deletes the old backups of one attempt of `snapshot`, each at most once.
struct BackupClearing {
    private let places: Places
    private let performer: Performer
    /// The files that are the only sign of a loss, each with the reason why the loss has no marker.
    private let evidence: [String: BackupProblem]
    /// The IDs of the deletions that were tried.
    private var tried: Set<String> = []
    /// How many files it has deleted.
    private(set) var count = 0

    /// Marks the losses first, so that they are remembered wherever the run is killed.
    init(_ retention: RetentionPlan, _ places: Places, _ performer: Performer) async {
        self.places = places
        self.performer = performer
        evidence = await retention.markLosses(places)
        for (path, problem) in evidence.sorted(by: { $0.key < $1.key }) {
            performer.note("only \(path) shows a loss of data, because no marker can be written: \(problem.message)")
        }
    }

    /// Whether these files can go without a loss being forgotten.
    func mayDelete(_ reserves: [RetentionPlan.Reserve]) -> Bool {
        reserves.allSatisfy { evidence["\($0.address)"] == nil }
    }

    /// Deletes files. The new file counts even if an old one cannot be deleted, so that is only noted.
    ///
    /// - Parameter isSaved: whether the new file exists.
    mutating func delete(_ deletions: [Effect], isSaved: Bool) async throws(StepFailure) {
        let effects = deletions.filter { !tried.contains($0.id) }
        tried.formUnion(effects.map(\.id))
        for start in stride(from: 0, to: effects.count, by: 200) {
            let batch = Array(effects[start...].prefix(200))
            let deleted = batch.count > 8 ? try await delete(together: batch) : []
            count += deleted.count
            for effect in batch where !deleted.contains(effect.id) {
                do throws(StepFailure) {
                    try await delete(effect)
                    count += 1
                } catch {
                    guard error.kind == .file else { throw error }
                    let what = isSaved ? "the snapshot is saved, but an old snapshot" : "an old snapshot"
                    performer.note("\(what) could not be deleted: \(error.message)")
                }
            }
        }
    }

    /// Deletes many files under one intent. Returns the IDs of the effects that were made; the others get their error
    /// when they are tried alone.
    private func delete(together effects: [Effect]) async throws(StepFailure) -> Set<String> {
        let file = { (effect: Effect) -> BackupAddress? in
            if case .file(let path, _) = effect.change { BackupAddress(path) } else { nil }
        }
        let made: [Effect] = try await performer.perform(effects, made: { $0 }) { _ in
            do throws(BackupProblem) {
                let gone = try await places.deleteWherePossible(effects.compactMap(file))
                return effects.filter { file($0).map(gone.contains) == true }
            } catch {
                throw StepFailure(
                    .unknown, "some of \(effects.count) old snapshots may have been deleted: \(error.message)",
                    help: "when the destination responds again, resume; the next backup also deletes the rest",
                    next: .resume)
            }
        }
        return Set(made.map(\.id))
    }

    private func delete(_ effect: Effect) async throws(StepFailure) {
        guard case .file(let path, _) = effect.change else { return }
        try await performer.perform(effect) { _ in
            do throws(BackupProblem) { try await places.delete(BackupAddress(path)) } catch {
                throw StepFailure(error)
            }
        }
    }
}

extension Effect {
    /// The deletion of an old backup.
    init(deleting address: BackupAddress, bytes: Int64, certainty: Certainty = .will) {
        self.init(
            "delete:\(address)", .file(path: "\(address)", source: nil), before: "\(ByteSize(bytes))",
            certainty: certainty)
    }
}
