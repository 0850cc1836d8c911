import Synchronization

extension EtcdClient {
    /// The same client, but its unary calls complete even if their task is cancelled. A cancelled change might continue
    /// on the server for a long time, with an unknown outcome. Calls that have not started yet are cancelled, and
    /// deadlines still apply.
    ///
    /// - Parameter cancelsCalls: called once the task is cancelled; true cancels the call anyway.
    package func finishing(unless cancelsCalls: @escaping @Sendable () -> Bool) -> EtcdClient {
        EtcdClient(core: core, pin: pin, namespace: namespace, fence: fence, cancelsCalls: cancelsCalls)
    }

    /// Runs `call` in a separate task, because otherwise a cancellation would reach it.
    func finished<Output: Sendable>(
        _ label: String, unless cancelsCalls: @Sendable () -> Bool,
        _ call: @escaping @Sendable () async throws(EtcdError) -> Output
    ) async throws(EtcdError) -> Output {
        guard !Task.isCancelled else { throw .cancelled(label) }
        let task = Task { () async -> Result<Output, EtcdError> in
            do throws(EtcdError) { return .success(try await call()) } catch { return .failure(error) }
        }
        let result = await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            if cancelsCalls() { task.cancel() }
        }
        return try result.get()
    }
}

/// Completes work although the caller may be cancelled, for example to leave a queue.
///
/// A caller that is cancelled waits only a moment for it: the server may hang. The work continues.
///
/// - Returns: the result; nil if the caller did not wait for it.
package func completing<Result: Sendable>(_ body: @escaping @Sendable () async -> Result) async -> Result? {
    let completion = Completion<Result>()
    Task { completion.end(await body()) }
    return await withTaskCancellationHandler {
        await completion.wait()
    } onCancel: {
        Task {
            try? await Task.sleep(for: timeoutAfterCancellation)
            completion.end(nil)
        }
    }
}

private let timeoutAfterCancellation = Duration.milliseconds(100)

/// The end of work that one task waits for.
private final class Completion<Result: Sendable>: Sendable {
    private enum State {
        case open
        case waited(CheckedContinuation<Result?, Never>)
        case over(Result?)
    }

    private let state = Mutex(State.open)

    /// Later calls have no effect.
    func end(_ result: Result?) {
        let waiter = state.withLock { state -> CheckedContinuation<Result?, Never>? in
            switch state {
            case .over: return nil
            case .open:
                state = .over(result)
                return nil
            case .waited(let waiter):
                state = .over(result)
                return waiter
            }
        }
        waiter?.resume(returning: result)
    }

    func wait() async -> Result? {
        await withCheckedContinuation { continuation in
            let ended = state.withLock { state -> Result?? in
                if case .over(let result) = state { return .some(result) }
                state = .waited(continuation)
                return nil
            }
            if let ended { continuation.resume(returning: ended) }
        }
    }
}
