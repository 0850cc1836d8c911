import EtcdClient
import EtcdConcurrency
import Synchronization

extension EtcdCache {
    private typealias Entry = CacheContents<Value>.Entry
    /// The keys of a page. An unchanged one has no entry.
    private typealias Page = [(name: String, entry: Entry?)]

    /// Reads the prefix and keeps it up to date, until the task is cancelled or a graceful shutdown begins.
    ///
    /// After a compaction, a restore or an error, it reads the prefix again. The values can still be read after it has
    /// returned.
    ///
    /// - Throws: `EtcdError` if the client is closed, if etcd denies access from the start, or if the cache runs already.
    public func run() async throws {
        guard state.withLock({ $0.start() }) else {
            throw EtcdError.configuration("the cache runs already; call run() in one task only")
        }
        let loop = ServiceLoop(client, report: report)
        do {
            try await loop.run {
                do {
                    let revision = try await self.read()
                    loop.noteAccess()
                    try await self.watch(after: revision)
                } catch let error as EtcdError where error.endsHistory {
                    // This is routine, and the next read shows what was missed.
                }
            }
            state.withLock { $0.stop(.success(())) }
        } catch {
            state.withLock { $0.stop(.failure(error)) }
            throw error
        }
    }

    /// Reads all keys, and replaces the contents in one step.
    private func read() async throws -> Int64 {
        let known = state.withLock { state in
            state.isReading = true
            return state.contents
        }
        var contents = known
        var changes = known.snapshot.revision > 0 ? Changes() : nil
        var missing = Set(known.digests.keys)
        var problems: [UndecodableValue] = []
        let revision = try await decodePages(after: known) { page in
            for (name, entry) in page {
                missing.remove(name)
                guard let entry else { continue }
                if case .undecodable(let problem, _) = entry { problems.append(problem) }
                contents.apply(entry, to: name, noting: &changes)
            }
        }
        for name in missing { contents.apply(.deleted, to: name, noting: &changes) }
        contents.snapshot.revision = revision
        for problem in problems { report(problem) }
        state.withLock { [contents, changes] in $0.replace(with: contents, changes) }
        return revision
    }

    /// Decoding takes most of the time, so up to four pages are decoded at once. Only their bytes are in memory.
    ///
    /// - Returns: the revision of the pages.
    private func decodePages(after known: CacheContents<Value>, _ take: (Page) -> Void) async throws -> Int64 {
        try await withThrowingTaskGroup(of: Page.self) { group in
            var revision: Int64 = 0
            var count = 0
            for try await page in client.pages(prefix: prefix) {
                revision = page.header.revision
                group.addTask { self.decodePage(page.keyValues, after: known) }
                count += 1
                if count >= 4, let decoded = try await group.next() { take(decoded) }
            }
            for try await decoded in group { take(decoded) }
            return revision
        }
    }

    private func decodePage(_ pairs: [KeyValue], after known: CacheContents<Value>) -> Page {
        pairs.map { pair in
            let name = name(of: pair)
            let digest = digest(of: pair)
            if known.digests[name] == digest { return (name, nil) }
            return (name, entry(of: pair, digest, previous: known.snapshot.values[name]))
        }
    }

    private func watch(after revision: Int64) async throws {
        var request = WatchRequest(.prefix(prefix), startRevision: revision + 1)
        request.checksContinuity = true
        try await client.watch(request) { watch in
            while true {
                let update = try await watch.next()
                if !update.events.isEmpty { take(update) }
            }
        }
    }

    /// Decodes outside of the lock, so that readers do not wait for it.
    private func take(_ update: WatchUpdate) {
        let entries = update.events.map { event -> (name: String, entry: Entry) in
            let name = name(of: event.keyValue)
            if event.kind == .delete { return (name, .deleted) }
            return (name, entry(of: event.keyValue, digest(of: event.keyValue), previous: self[name]))
        }
        for case (_, .undecodable(let problem, _)) in entries { report(problem) }
        state.withLock { $0.apply(entries, at: update.revision) }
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

    private func name(of pair: KeyValue) -> String { String(decoding: pair.key.dropFirst(prefix.count), as: UTF8.self) }

    private func digest(of pair: KeyValue) -> Int {
        var hasher = Hasher()
        pair.value.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }

    private func entry(of pair: KeyValue, _ digest: Int, previous: Value?) -> Entry {
        do { return .value(try decode(pair.value, previous), digest: digest) } catch {
            return .undecodable(UndecodableValue(key: pair.keyText, underlying: error), digest: digest)
        }
    }
}
