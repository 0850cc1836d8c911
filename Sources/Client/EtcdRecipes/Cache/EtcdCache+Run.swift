import EtcdClient
import EtcdConcurrency
import Synchronization

extension EtcdCache {
    /// Small tasks keep all processors busy until the end of a read.
    private static var bytesPerTask: Int { 64 << 10 }

    /// A part of a read.
    private struct Page {
        let changed: DecodedPage<Value>
        /// The keys whose values the cache has already.
        let unchanged: [CacheKey]
    }

    /// Reads the prefix and keeps it up to date, until the task is cancelled or a graceful shutdown begins.
    ///
    /// After a compaction or an error, it reads the prefix again. After a reconnection, it does so within five seconds, but
    /// at most once a minute, because the cluster may have been restored. The values can still be read after it has returned.
    ///
    /// - Throws: `EtcdError` if the client is closed, if etcd denies access from the start, or if the cache runs already.
    public func run() async throws {
        guard state.withLock({ $0.start() }) else {
            throw EtcdError.configuration("the cache runs already; call run() in one task only")
        }
        let loop = ServiceLoop(client, board: board, report: report)
        let follower = loop.follower(of: .prefix(prefix))
        do {
            try await loop.run {
                try await follower.run { scan in
                    let revision = try await self.read(scan)
                    loop.noteAccess()
                    return revision
                } take: { update in
                    self.take(update)
                }
            }
            state.withLock { $0.stop(.success(())) }
        } catch {
            state.withLock { $0.stop(.failure(error)) }
            throw error
        }
    }

    /// Reads all keys, and replaces the contents in one step.
    private func read(_ scan: RangeScan) async throws -> Int64 {
        let known = state.withLock { state in
            state.isReading = true
            return state.contents
        }
        defer { state.withLock { $0.isReading = false } }
        let isFirst = known.snapshot.revision == 0
        var contents = known
        var changes = isFirst ? nil : Changes()
        var found: [[CacheKey]] = []
        var problems: [UndecodableValue] = []
        let revision = try await decodePages(scan, after: known) { page, total in
            // A table that grows would hash all names again. The number comes from the server.
            if isFirst { contents.snapshot.values.reserveCapacity(min(max(total, 0), 1 << 20)) }
            contents.store(page.changed, noting: &changes)
            problems += page.changed.undecodable.map(\.error)
            found += [page.unchanged, page.changed.allKeys]
        }
        if !isFirst {
            let digests = CacheKey.digests(of: found)
            for name in known.digests.keys where digests[name] == nil { contents.remove(name, noting: &changes) }
            contents.digests = digests
        }
        contents.snapshot.revision = revision
        for problem in problems { report(problem) }
        state.withLock { [contents, changes] in $0.replace(with: contents, changes) }
        // Readers need no digests, so a service that starts does not wait for them.
        if isFirst {
            let digests = CacheKey.digests(of: found)
            state.withLock { $0.setDigests(digests) }
        }
        return revision
    }

    /// Decoding takes most of the time, so it happens in several tasks while the next page is read.
    /// That is read only when fewer than 32 tasks are left, which limits the bytes in memory.
    ///
    /// - Parameter take: gets each part, and the number of keys in all parts.
    /// - Returns: the revision of the pages.
    private func decodePages(
        _ scan: RangeScan, after known: CacheContents<Value>, _ take: (Page, _ total: Int) -> Void
    ) async throws -> Int64 {
        try await withThrowingTaskGroup(of: Page.self) { group in
            var scan = scan
            var count = 0
            while let pairs = try await scan.next() {
                let bytes = pairs.reduce(1) { $0 + $1.key.count + $1.value.count }
                let keysPerTask = max(1, pairs.count * Self.bytesPerTask / bytes)
                for start in stride(from: 0, to: pairs.count, by: keysPerTask) {
                    let part = Array(pairs[start...].prefix(keysPerTask))
                    group.addTask { self.decodePage(part, after: known) }
                    count += 1
                }
                while count >= 32, let decoded = try await group.next() {
                    take(decoded, scan.count)
                    count -= 1
                }
            }
            for try await decoded in group { take(decoded, scan.count) }
            return scan.revision
        }
    }

    private func decodePage(_ pairs: [KeyValue], after known: CacheContents<Value>) -> Page {
        var unchanged: [CacheKey] = []
        var changed = pairs
        if !known.digests.isEmpty {
            changed = pairs.filter { pair in
                let key = CacheKey(pair, prefixLength: prefix.count)
                guard known.digests[key.name] == key.digest else { return true }
                unchanged.append(key)
                return false
            }
        }
        let decoded = DecodedPage(changed, prefixLength: prefix.count, format) { known.snapshot.values[$0] }
        return Page(changed: decoded, unchanged: unchanged)
    }

    /// Decodes outside of the lock, so that readers do not wait for it.
    private func take(_ update: WatchUpdate) {
        var written: [KeyValue] = []
        var deleted: [String] = []
        for event in update.events {
            if event.kind == .delete {
                // Nested transactions can write a key and then delete it, but the state applies the deletions first.
                written.removeAll { $0.key == event.keyValue.key }
                deleted.append(CacheKey(event.keyValue, prefixLength: prefix.count).name)
            } else {
                written.append(event.keyValue)
            }
        }
        let page = DecodedPage(written, prefixLength: prefix.count, format) { self[$0] }
        for problem in page.undecodable { report(problem.error) }
        state.withLock { $0.apply(page, deleted: deleted, at: update.revision) }
    }

    /// Asks etcd with growing pauses whether the prefix has changed, and advances the revision if it has not.
    func confirmRepeatedly() async throws {
        var pause = Duration.milliseconds(200)
        while true {
            try await Task.sleep(for: pause)
            pause = min(pause * 2, .seconds(5))
            let (revision, count) = state.withLock { ($0.contents.snapshot.revision, $0.contents.digests.count) }
            guard revision > 0 else { continue }
            var counting = GetRequest(.prefix(prefix))
            counting.countOnly = true
            // Without a later write, the same number of keys means that none was deleted.
            let hasNoLaterWrite = Compare(.prefix(prefix), .less, .modRevision(revision + 1))
            guard let response = try? await client.txn(Txn(if: [hasNoLaterWrite], then: [.get(counting)])),
                case .get(let found)? = response.responses.first, found.count == count
            else { continue }
            state.withLock { $0.confirm(revision, until: response.header.revision) }
        }
    }
}
