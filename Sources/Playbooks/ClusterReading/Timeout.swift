import Synchronization

/// Runs `body`, cancels it after `limit`, and waits until it has ended.
///
/// - Returns: the result of `body`, and whether the limit passed first.
package func within<Result: Sendable>(
    _ limit: Duration?, cutting cut: StepFlag? = nil, _ body: @escaping @Sendable () async -> Result
) async -> (result: Result?, isLate: Bool) {
    guard let limit else { return (await body(), false) }
    return await withTaskGroup(of: Lap<Result>.self) { group in
        group.addTask { .finished(await body()) }
        group.addTask { await timer(limit) }
        var finished: Result?
        var isLate = false
        for await lap in group {
            switch lap {
            case .finished(let result): finished = result
            case .late:
                isLate = finished == nil
                cut?.set()
            case .stopped: continue
            }
            group.cancelAll()
        }
        return (finished, isLate)
    }
}

/// A fact about a step that one task sets and others read.
package final class StepFlag: Sendable {
    private let state = Mutex(false)

    package init() {}

    package var isSet: Bool { state.withLock { $0 } }

    package func set() { state.withLock { $0 = true } }
}

private enum Lap<Result: Sendable>: Sendable {
    case finished(Result)
    case late
    case stopped
}

private func timer<Result>(_ limit: Duration) async -> Lap<Result> {
    do {
        try await Task.sleep(for: limit, clock: .continuous)
        return .late
    } catch { return .stopped }
}
