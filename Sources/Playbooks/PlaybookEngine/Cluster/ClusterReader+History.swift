package import ClusterReading
package import EtcdClient

/// What the history of the cluster shows about a write whose response was lost.
///
/// The present state does not show it: an application may have deleted or replaced the key since. The history is read
/// revision by revision, because a watch cannot tell on every release that it has caught up.
extension ClusterReader {
    /// The result of a search for a write.
    package enum WriteSearch: Sendable, Equatable {
        case found(KeyValue)
        /// The whole history has no such write.
        case none
        /// The history is compacted, or too long to read; the text says which.
        case unknown(String)
    }

    /// Looks for the first write of a key after a revision that fits.
    package func firstWrite(
        of key: [UInt8], after start: Int64, where fits: (KeyValue) -> Bool
    ) async throws(StepFailure) -> WriteSearch {
        let answer = try await get(GetRequest(.key(key)))
        let current = answer.keyValues.first
        let end = current?.modRevision ?? answer.header.revision
        guard end > start else { return .none }
        let last = min(end, start + Self.mostRevisions)
        var doubt = last < end ? "more than \(Self.mostRevisions) revisions have followed revision \(start)" : nil
        do throws(StepFailure) {
            if let pair = try await scan(key, (start + 1)...last, fits) { return .found(pair) }
        } catch {
            guard error.code == .compacted else { throw error }
            doubt = Self.compacted(start)
        }
        guard let doubt else { return .none }
        return current.flatMap { fits($0) ? .found($0) : nil } ?? .unknown(doubt)
    }

    private func scan(
        _ key: [UInt8], _ revisions: ClosedRange<Int64>, _ fits: (KeyValue) -> Bool
    ) async throws(StepFailure) -> KeyValue? {
        // A write that was applied is usually among the first revisions.
        var next = revisions.lowerBound
        var size = Int64(4)
        var most = Int64(128)
        while next <= revisions.upperBound {
            let some = next...min(next + size - 1, revisions.upperBound)
            let reads = some.map { Txn.Operation.get(Self.request(.key(key), at: $0)) }
            let responses: [TxnResponse.OperationResponse]
            do throws(StepFailure) { responses = try await evaluate(Txn(then: reads)).responses } catch {
                guard error.code == .tooManyOperations, size > 1 else { throw error }
                most = size / 2
                size = size / 2
                continue
            }
            for case (let revision, .get(let read)) in zip(some, responses)
            where read.keyValues.first?.modRevision == revision {
                var whole = Self.request(.key(key), at: revision)
                whole.keysOnly = false
                if let pair = try await get(whole).keyValues.first, fits(pair) { return pair }
            }
            next = some.upperBound + 1
            size = min(2 * size, most)
        }
        return nil
    }

    /// What became of the keys that a range had at a revision.
    package enum KeysFate: Sendable, Equatable {
        /// Some of them are unchanged, so the range was not deleted.
        case kept
        /// The last of them was deleted at this revision.
        case deleted(revision: Int64, leftRangeEmpty: Bool)
        /// The last of them was written again.
        case replaced
        /// None of them is left, and the history does not show why; the text says what it lacks.
        case unknown(String, isEmpty: Bool)
    }

    /// Finds out what became of the keys that a range had at a revision. It must have had some.
    package func fate(of range: KeyRange, at seen: Int64) async throws(StepFailure) -> KeysFate {
        func oldKey(at revision: Int64) async throws(StepFailure) -> GetResponse {
            var request = Self.request(range, at: revision)
            request.maxModRevision = seen
            return try await get(request)
        }
        let now = try await oldKey(at: 0)
        guard now.keyValues.isEmpty else { return .kept }
        do throws(StepFailure) {
            var with = seen
            var without = now.header.revision
            while without - with > 1 {
                let middle = with + (without - with) / 2
                if try await oldKey(at: middle).keyValues.isEmpty { without = middle } else { with = middle }
            }
            var written = Self.request(range, at: without)
            written.minModRevision = without
            guard try await get(written).keyValues.isEmpty else { return .replaced }
            let isEmpty = try await get(Self.request(range, at: without)).keyValues.isEmpty
            return .deleted(revision: without, leftRangeEmpty: isEmpty)
        } catch {
            guard error.code == .compacted else { throw error }
            return .unknown(Self.compacted(seen), isEmpty: try await get(Self.request(range, at: 0)).keyValues.isEmpty)
        }
    }

    /// Reads the first key of a range, without its value.
    private static func request(_ range: KeyRange, at revision: Int64) -> GetRequest {
        var request = GetRequest(range)
        request.revision = revision
        request.keysOnly = true
        request.limit = 1
        return request
    }

    private static func compacted(_ revision: Int64) -> String { "the history after revision \(revision) is compacted" }

    private static let mostRevisions: Int64 = 500_000
}
