import EtcdClient

/// What a cache knows of its prefix.
struct CacheContents<Value: Sendable>: Sendable {
    var snapshot = EtcdCache<Value>.Snapshot()
    /// The digest of each key in etcd.
    var digests: [String: Int] = [:]

    /// Takes the values of a page, without their digests.
    ///
    /// - Parameter changes: gets the difference; nil if nobody needs it.
    mutating func store(_ page: DecodedPage<Value>, noting changes: inout EtcdCache<Value>.Changes?) {
        page.store(in: &snapshot.values)
        if !snapshot.undecodable.isEmpty { for key in page.keys { snapshot.undecodable[key.name] = nil } }
        for (key, error) in page.undecodable { snapshot.undecodable[key.name] = error }
        if var noted = changes.take() {
            page.store(in: &noted.updated)
            changes = noted
        }
    }

    mutating func remove(_ name: String, noting changes: inout EtcdCache<Value>.Changes?) {
        digests[name] = nil
        snapshot.undecodable[name] = nil
        if snapshot.values.removeValue(forKey: name) != nil { changes?.removed.insert(name) }
    }
}

/// The contents of a cache, and the tasks that wait for them to change.
struct CacheState<Value: Sendable>: Sendable {
    typealias Changes = EtcdCache<Value>.Changes

    /// A task that waits. It is woken at first, and after each change of the state.
    struct Reader: Sendable {
        let number: Int
        let wakeUps: AsyncStream<Void>
        let wake: AsyncStream<Void>.Continuation
    }

    private(set) var contents = CacheContents<Value>()
    /// How `run()` has ended; nil before and while it runs.
    private(set) var end: Result<Void, any Error>?
    /// Whether the prefix is being read, at a revision that is not known here yet.
    var isReading = false
    private var isRunning = false
    private var readers: [Int: Reader] = [:]
    /// What each follower has not been told yet. One that has not got its first values has no entry.
    private var untold: [Int: Changes] = [:]
    private var lastReader = 0

    /// Returns false if the cache runs already.
    mutating func start() -> Bool {
        guard !isRunning else { return false }
        isRunning = true
        end = nil
        return true
    }

    mutating func stop(_ result: Result<Void, any Error>) {
        isRunning = false
        end = result
        wakeReaders()
    }

    /// Takes the result of a read.
    mutating func replace(with contents: CacheContents<Value>, _ changes: Changes?) {
        self.contents = contents
        announce(changes)
    }

    /// Completes the result of a read.
    mutating func setDigests(_ digests: [String: Int]) { contents.digests = digests }

    /// Takes all changes of one revision.
    mutating func apply(_ written: DecodedPage<Value>, deleted: [String], at revision: Int64) {
        // The changes up to a confirmed revision cancel each other out.
        guard revision > contents.snapshot.revision else { return }
        var changes = untold.isEmpty ? nil : Changes()
        for name in deleted { contents.remove(name, noting: &changes) }
        contents.store(written, noting: &changes)
        for key in written.allKeys { contents.digests[key.name] = key.digest }
        contents.snapshot.revision = revision
        announce(changes)
    }

    /// Notes that the prefix is the same at `later` as it was at `revision`.
    mutating func confirm(_ revision: Int64, until later: Int64) {
        guard !isReading, revision == contents.snapshot.revision, later > revision else { return }
        contents.snapshot.revision = later
        wakeReaders()
    }

    mutating func addReader() -> Reader {
        let (wakeUps, wake) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        lastReader += 1
        let reader = Reader(number: lastReader, wakeUps: wakeUps, wake: wake)
        readers[reader.number] = reader
        wake.yield()
        return reader
    }

    mutating func removeReader(_ number: Int) {
        readers[number] = nil
        untold[number] = nil
    }

    /// What a follower has not been told yet: all values at first. Nil if there is nothing to tell.
    mutating func takeChanges(for number: Int) -> Changes? {
        let snapshot = contents.snapshot
        guard snapshot.revision > 0 else { return nil }
        guard var changes = untold.updateValue(Changes(), forKey: number) else {
            return Changes(updated: snapshot.values, revision: snapshot.revision)
        }
        changes.revision = snapshot.revision
        return changes.updated.isEmpty && changes.removed.isEmpty ? nil : changes
    }

    private mutating func announce(_ changes: Changes?) {
        if let changes { for number in Array(untold.keys) { untold[number]?.merge(changes) } }
        wakeReaders()
    }

    private func wakeReaders() { for reader in readers.values { reader.wake.yield() } }
}

extension EtcdCache.Changes {
    fileprivate mutating func merge(_ later: Self) {
        for name in later.removed {
            updated[name] = nil
            removed.insert(name)
        }
        for (name, value) in later.updated {
            updated[name] = value
            removed.remove(name)
        }
    }
}
