package import EtcdSnapshot
import SystemTools

/// A moment that can be restored, and the files that it takes.
package struct StoredMoment: Sendable {
    package var history: String
    package var revision: Int64
    /// When the cluster had it, in milliseconds since 1970.
    package var time: Int64
    /// The newest snapshot that is not newer, and those before it: a compaction can have removed what the newest one needs.
    var bases: [Base]

    /// A snapshot, and the changes that lead from it to the moment.
    struct Base: Sendable {
        var snapshot: FollowedPlace.Snapshot
        var segments: [FollowedPlace.Segment]
    }
}

extension FollowedPlace {
    /// Finds a moment.
    ///
    /// - Throws: why it cannot be restored, and what can.
    package func find(_ moment: Moment, _ storage: BackupStorage) async throws(BackupProblem) -> StoredMoment {
        let spans = histories.flatMap { history in history.spans.map { (history, $0) } }
        let newest = spans.max { $0.1.times.upperBound < $1.1.times.upperBound }
        guard let newest else {
            throw BackupProblem(
                .place, "\(address) has no snapshot yet, so no moment can be restored",
                advice: "wait until etcd-playbook follow has stored one")
        }
        switch moment {
        case .newest: return stored(newest.0, newest.1.last, newest.1.times.upperBound)
        case .revision(let revision):
            // After a restore, a cluster can have the same revisions again. The later history counts.
            let found = spans.last { ($0.1.first...$0.1.last).contains(revision) }
            guard let found else { throw missing("revision \(revision)") }
            let time = try await time(of: revision, in: found.0, storage)
            return stored(found.0, revision, time ?? found.1.times.lowerBound)
        case .time(let time):
            // The names have whole seconds.
            let found = spans.filter { $0.1.times.lowerBound <= time && time < $0.1.times.upperBound + 1000 }
                .max { $0.1.times.upperBound < $1.1.times.upperBound }
            guard let found else { throw missing(BackupTime.text(time)) }
            return stored(found.0, try await revision(at: time, in: found.0, found.1, storage), time)
        }
    }

    private func stored(_ history: History, _ revision: Int64, _ time: Int64) -> StoredMoment {
        let bases = history.snapshots.filter { $0.revision <= revision }.suffix(3).reversed().compactMap { snapshot in
            let segments = history.following(snapshot.revision).filter { $0.first <= revision && $0.last >= $0.first }
            // A snapshot before a gap does not lead to this moment.
            let reaches = snapshot.revision == revision || segments.contains { $0.last >= revision }
            return reaches ? StoredMoment.Base(snapshot: snapshot, segments: segments) : nil
        }
        return StoredMoment(history: history.name, revision: revision, time: time, bases: bases)
    }

    private func revision(
        at time: Int64, in history: History, _ span: Span, _ storage: BackupStorage
    ) async throws(BackupProblem) -> Int64 {
        var revision = span.first
        for segment in history.following(span.first) {
            guard segment.time + 1000 > time else {
                revision = max(revision, segment.last)
                continue
            }
            let marks = try await storage.read(segment).marks
            revision = max(revision, marks.last { $0.time <= time }?.revision ?? 0)
            if marks.contains(where: { $0.time > time }) { break }
        }
        return revision
    }

    private func time(
        of revision: Int64, in history: History, _ storage: BackupStorage
    ) async throws(BackupProblem) -> Int64? {
        guard let segment = history.segments.first(where: { $0.first <= revision && revision <= $0.last }) else {
            return history.snapshots.last { $0.revision <= revision }?.time
        }
        return try await storage.read(segment).time(of: revision)
    }

    private func missing(_ moment: String) -> BackupProblem {
        let spans = histories.flatMap(\.spans).sorted { $0.times.lowerBound < $1.times.lowerBound }.suffix(3).map {
            span in
            "\(BackupTime.text(span.times.lowerBound)) to \(BackupTime.text(span.times.upperBound)) "
                + "(revisions \(span.first) to \(span.last))"
        }
        return BackupProblem(
            .place,
            "\(moment) is not stored in \(address); the newest that can be restored: "
                + spans.joined(separator: ", "),
            advice: "choose one of these; etcd-playbook snapshot list \(address) shows all")
    }
}

extension BackupStorage {
    /// Reads a file with changes.
    package func read(_ segment: FollowedPlace.Segment) async throws(BackupProblem) -> ChangeSegment {
        let file: LocalBackup
        do throws(BackupProblem) {
            file = try await LocalBackup(plain: segment.address, self).decompressed()
        } catch {
            var problem = error
            if error.kind == .damaged { problem.advice = ChangeSegment.adviceIfDamaged }
            throw problem
        }
        let result = await FileThread.shared.run {
            Result { () throws(SnapshotError) in
                try ChangeSegment(readBytes(file.path), name: "\(segment.address)")
            }
        }
        do throws(SnapshotError) { return try result.get() } catch { throw BackupProblem(error) }
    }
}

extension LocalBackup {
    /// A snapshot of a moment, in a temporary file.
    package init(
        _ moment: StoredMoment, _ storage: BackupStorage, _ progress: SnapshotProgress? = nil
    ) async throws(BackupProblem) {
        var problem: BackupProblem?
        for base in moment.bases {
            do throws(BackupProblem) {
                let snapshot = try await LocalBackup(plain: base.snapshot.address, storage)
                self = try await Self.of(moment, from: snapshot, base.segments, storage, progress)
                return
            } catch {
                // An older snapshot may still be whole, or have what was compacted before this one.
                guard error.kind == .damaged || error.kind == .place else { throw error }
                problem = problem ?? error
            }
        }
        throw problem ?? BackupProblem(.place, "there is no snapshot for this moment", advice: "choose a later one")
    }

    private static func of(
        _ moment: StoredMoment, from base: LocalBackup, _ following: [FollowedPlace.Segment],
        _ storage: BackupStorage, _ progress: SnapshotProgress?
    ) async throws(BackupProblem) -> LocalBackup {
        do {
            let (database, start) = try await blocking { () throws(SnapshotError) in
                let database = try EtcdDatabase(path: base.path)
                return (database, try database.newestRevision())
            }
            // A snapshot can have more revisions than its name says.
            let segments = start < moment.revision ? following.filter { $0.last > start } : []
            progress?.expect(segments.reduce(0) { $0 + Int($1.bytes) })
            let later = try LaterChanges(after: start, upTo: moment.revision)
            // Each takes a request if it is in a bucket.
            var reading: [(bytes: Int64, task: Task<ChangeSegment, any Error>)] = []
            defer { for next in reading { next.task.cancel() } }
            var rest = segments.reversed()[...]
            while true {
                while reading.count < 8, let segment = rest.popFirst() {
                    reading.append((segment.bytes, Task { try await storage.read(segment) }))
                }
                guard !reading.isEmpty else { break }
                let segment = try await reading[0].task.value
                try await blocking { () throws(SnapshotError) in try later.add(segment) }
                let read = reading.removeFirst()
                progress?.advance(Int(read.bytes))
            }
            let file = try UnnamedFile()
            try await blocking { () throws(SnapshotError) in try database.write(later, to: file) }
            file.setModified(Int(moment.time / 1000))
            return LocalBackup(file)
        } catch let error as BackupProblem {
            throw error
        } catch let error as SnapshotError {
            throw BackupProblem(error)
        } catch let error as FileProblem {
            throw BackupProblem(error)
        } catch { throw BackupProblem(.cancelled, "reading the changes was cancelled") }
    }
}

private func blocking<Value: Sendable>(
    _ work: @escaping @Sendable () throws(SnapshotError) -> Value
) async throws(SnapshotError) -> Value {
    try await BlockingThread.run { Result { () throws(SnapshotError) in try work() } }.get()
}
