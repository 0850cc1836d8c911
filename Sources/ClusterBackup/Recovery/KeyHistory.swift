package import EtcdClient
import KubernetesObjects
package import PlaybookEngine

/// What keys have lost in a range of revisions: of each key, the last value that was deleted or replaced.
package struct KeyHistory: Sendable {
    /// The last earlier value of a key.
    package struct Loss: Sendable, Hashable {
        package var key: [UInt8]
        /// The revisions at which the key had this value, as far as they are known.
        package var revisions: ClosedRange<Int64>
        /// Whether the key was deleted, and not just written.
        package var isDeletion: Bool
        /// Whether the key exists, perhaps again.
        package var exists: Bool
        /// The lease that the value had, 0 for none; nil if it was written before the first revision.
        package var lease: Int64?
        /// The revision at which the deletion was over. Kubernetes first marks an object, and deletes it later.
        package internal(set) var completed: Int64

        package init(key: [UInt8], revisions: ClosedRange<Int64>, isDeletion: Bool, exists: Bool) {
            (self.key, self.revisions, self.isDeletion, self.exists) = (key, revisions, isDeletion, exists)
            completed = revisions.upperBound + 1
        }

        /// The revision at which the value was deleted or replaced.
        package var revision: Int64 { revisions.upperBound + 1 }
    }

    private struct State {
        /// The revision of the last write.
        var written: Int64
        var lease: Int64?
        var loss: Loss?
        /// Whether Kubernetes has marked the object for deletion. The value before that is the one to bring back.
        var isEnding = false
    }

    /// The first revision whose changes count.
    package let first: Int64
    private var states: [[UInt8]: State] = [:]
    /// How many changes were left out, because there are too many keys.
    package private(set) var omitted = 0

    /// Objects of Kubernetes whose deletion began before the first revision, so that no good value of them is known.
    private(set) var ending: [Loss] = []

    package init(from first: Int64) { self.first = first }

    /// All losses, the newest first.
    package var losses: [Loss] {
        states.values.compactMap(\.loss).sorted {
            $0.revision != $1.revision ? $0.revision > $1.revision : $0.key.lexicographicallyPrecedes($1.key)
        }
    }

    /// Adds the next change.
    ///
    /// - Parameters:
    ///   - value: the new value; nil if the key was deleted.
    ///   - isNew: whether the change created the key.
    ///   - lease: that of the new value.
    package mutating func add(_ key: [UInt8], _ revision: Int64, value: [UInt8]?, isNew: Bool, lease: Int64 = 0) {
        guard var state = states[key] ?? (states.count < Self.mostKeys ? State(written: first - 1) : nil) else {
            omitted += 1
            return
        }
        let isEnding = value.map { Self.isEnding(key, $0) } ?? state.isEnding
        // The last value is at least one revision old.
        var loss = Loss(
            key: key, revisions: min(state.written, revision - 1)...(revision - 1),
            isDeletion: value == nil || isEnding,
            exists: value != nil)
        loss.lease = state.lease
        if isNew {
            state.loss?.exists = true
        } else if state.isEnding && isEnding {
            state.loss?.exists = value != nil
            state.loss?.completed = revision
        } else {
            state.loss = loss
        }
        (state.written, state.lease) = (revision, lease)
        state.isEnding = isEnding && value != nil
        states[key] = state
    }

    private static func isEnding(_ key: [UInt8], _ value: [UInt8]) -> Bool {
        KubernetesRoot(of: key) != nil && KubernetesObject(value)?.isBeingDeleted == true
    }

    private static let mostKeys = 200_000
}

extension KeyHistory {
    /// Reads the newest changes of a cluster, back to its last compaction.
    ///
    /// With all keys, each revision has an event, which shows when the newest one has arrived. But a member reads the rest
    /// of its history again for each thousand revisions that it sends, and blocks writes meanwhile. So of a long history,
    /// only the selected range is watched, if the members' word on the progress of a watch can be trusted.
    ///
    /// - Parameters:
    ///   - stored: what a follower has stored, up to a revision. It is continued if the cluster has all later ones.
    ///   - most: how many revisions to read.
    package static func read(
        _ client: EtcdClient, of selection: KeySelection, after stored: (history: KeyHistory, last: Int64)? = nil,
        most: Int64 = 100_000
    ) async throws(StepFailure) -> KeyHistory {
        let (reader, isWanted) = (ClusterReader(outsideOfRuns: client), selection.data)
        var request = GetRequest(.key([0]))
        request.countOnly = true
        let newest = try await reader.get(request).header.revision
        var first = max(newest - most + 1, 2, (stored?.last ?? 0) + 1)
        var start: KeyHistory { stored.flatMap { $0.last + 1 == first ? $0.history : nil } ?? KeyHistory(from: first) }
        let range = newest - first > 2_000 && selection.range != .all ? await trustedRange(selection, reader) : .all
        while first <= newest {
            do {
                var history = try await client.watch(WatchRequest(range, startRevision: first)) { watch in
                    async let _ = range == .all ? () : keepAsking(watch)
                    var history = start
                    while true {
                        let update = try await watch.next()
                        for event in update.events where event.keyValue.key.withUnsafeBytes(isWanted) {
                            history.add(
                                event.keyValue.key, update.revision,
                                value: event.kind == .delete ? nil : event.keyValue.value, isNew: event.isCreate,
                                lease: event.keyValue.lease)
                        }
                        if update.revision >= newest { return history }
                    }
                }
                try await history.removeEnding(since: first, reader)
                return history
            } catch let error as EtcdError {
                guard error.code == .compacted, let compaction = error.underlying as? WatchCompaction else {
                    throw StepFailure(reading: error)
                }
                // Releases differ in whether they keep a deletion at the compacted revision.
                first = max(compaction.compactRevision, first) + 1
            } catch let failure as StepFailure {
                throw failure
            } catch { throw StepFailure(.cancelled, "reading the history was cancelled") }
        }
        return start
    }

    /// The range of the selection; all keys if a member may report progress before its events.
    private static func trustedRange(_ selection: KeySelection, _ cluster: ClusterReader) async -> KeyRange {
        guard let members = try? await cluster.view().members.filter(\.isReachable), !members.isEmpty else {
            return .all
        }
        let isTrusted = members.allSatisfy { $0.version.map { ServerVersion.has(["3.4.31", "3.5.13"], $0) } == true }
        return isTrusted ? selection.range : .all
    }

    /// A member ignores the question while the watch is behind. Over the JSON gateway, each one starts the watch again,
    /// so the pauses grow.
    private static func keepAsking(_ watch: WatchStream) async {
        var pause = Duration.milliseconds(100)
        while (try? await Task.sleep(for: pause)) != nil {
            watch.requestProgress()
            pause = pause * 1.2
        }
    }

    /// Removes objects of Kubernetes that were marked for deletion before the first revision: their last value is that of an
    /// object that is being deleted.
    private mutating func removeEnding(since own: Int64, _ cluster: ClusterReader) async throws(StepFailure) {
        let doubtful = states.values.compactMap(\.loss).filter {
            $0.isDeletion && $0.revisions.lowerBound < first && $0.revision >= own && KubernetesRoot(of: $0.key) != nil
        }
        for loss in doubtful {
            var request = GetRequest(.key(loss.key))
            request.revision = loss.revisions.upperBound
            let value = try await cluster.getIfKept(request)?.keyValues.first?.value
            guard value.map({ Self.isEnding(loss.key, $0) }) ?? true else { continue }
            states[loss.key]?.loss = nil
            ending.append(loss)
        }
    }

    /// As few revisions as possible at which all of these values can be read, each with its keys.
    package static func moments(of losses: [Loss]) -> [(revision: Int64, keys: [[UInt8]])] {
        var moments: [(revision: Int64, keys: [[UInt8]])] = []
        for loss in losses.sorted(by: { $0.revisions.upperBound < $1.revisions.upperBound }) {
            if let last = moments.last, loss.revisions.contains(last.revision) {
                moments[moments.count - 1].keys.append(loss.key)
            } else {
                moments.append((loss.revisions.upperBound, [loss.key]))
            }
        }
        return moments
    }
}
