public import EtcdClient

/// A barrier at which any number of programs wait while one of them holds it.
///
/// It is held as long as the key with its name exists, like the `Barrier` of Go's recipes.
public struct EtcdBarrier: Sendable {
    private let client: EtcdClient
    private let session: EtcdSession?
    private let name: String

    /// The barrier of this name. What ``hold()`` holds is released when the session ends, at the latest.
    public init(_ session: EtcdSession, name: String) {
        client = session.client
        self.session = session
        self.name = name
    }

    /// The barrier of this name, without a session. As in Go, what ``hold()`` holds outlives the program, until
    /// someone releases it.
    public init(_ client: EtcdClient, name: String) {
        self.client = client
        session = nil
        self.name = name
    }

    private var key: [UInt8] { Array(name.utf8) }

    /// Closes the barrier, so that ``wait()`` waits.
    ///
    /// - Throws: `barrierHeld` if it is held already, and `sessionExpired` if the session is lost. After an `EtcdError`
    ///   with an unknown outcome, the barrier may be held.
    public func hold() async throws {
        try session?.expectAlive()
        let txn = Txn(if: [.absent(key)], then: [.put(PutRequest(key: key, value: [], lease: session?.lease ?? 0))])
        do { if try await client.txn(txn).succeeded { return } } catch {
            throw await session?.errorIfLost(after: error) ?? error
        }
        throw ConcurrencyError(.barrierHeld, "the barrier \"\(name)\" is already held; wait until it is released")
    }

    /// Opens the barrier, even if another client holds it. Does nothing if it is not held.
    ///
    /// - Throws: `sessionExpired` if the session is lost. The barrier then stays as it is, because another program may
    ///   hold it by now.
    public func release() async throws {
        let hold = try await client.get(key)
        if let loss = await session?.findLoss() { throw ConcurrencyError.sessionExpired(loss) }
        guard let hold else { return }
        // A request that arrives late must not release a later hold.
        let isSame = Compare(.key(key), .equal, .createRevision(hold.createRevision))
        // Up to 3.5, Go's waiters pass only after they have seen a write and then the deletion.
        let touch = PutRequest(key: key, value: hold.value, lease: hold.lease)
        do throws(EtcdError) {
            guard try await client.txn(Txn(if: [isSame], then: [.put(touch)])).succeeded else { return }
        } catch {
            // A full database still accepts the deletion.
            guard error.code == .noSpace else { throw error }
        }
        _ = try await client.txn(Txn(if: [isSame], then: [.delete(DeleteRequest(.key(key)))]))
    }

    /// Waits until the barrier is released, even if it is held again a moment later. Returns immediately if it is not
    /// held.
    ///
    /// - Throws: `CancellationError` if the task is cancelled.
    public func wait() async throws {
        do {
            var found = try await client.get(GetRequest(.key(key)))
            guard let hold = found.keyValues.first?.createRevision else { return }
            while found.keyValues.first?.createRevision == hold {
                if try await client.nextChange(of: key, from: found.header.revision + 1, except: .put) != nil { return }
                found = try await client.get(GetRequest(.key(key)))
            }
        } catch {
            throw Task.isCancelled ? CancellationError() : error
        }
    }
}
