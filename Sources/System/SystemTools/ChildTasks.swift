// These functions take the place of `async let`, which the lint rejects in `Sources`. Up to Swift 6.3, the runtime marks
// such a task as finished and then reads its flags, although its parent may have freed it by then. The process can
// crash in `TaskGroup::offer` (swiftlang/swift#89883, fixed in 6.4). The tasks of a group are not affected.

/// The result of work that runs in a child task.
package struct Pending<Value: Sendable> {
    fileprivate var group: TaskGroup<Value>
    fileprivate var result: Value?

    /// Waits for the result. Only the task that started the work may call this.
    package mutating func value() async -> Value {
        if let result { return result }
        guard let next = await group.next() else { preconditionFailure("the group has one task") }
        result = next
        return next
    }
}

/// Runs `work` in a child task while `body` runs. If `body` ends first, the work is cancelled, and awaited.
package func alongside<Value: Sendable, Answer, Failure>(
    _ work: @escaping @Sendable () async -> Value, _ body: (inout Pending<Value>) async throws(Failure) -> Answer
) async throws(Failure) -> Answer {
    var answer: Result<Answer, Failure>?
    await withTaskGroup(of: Value.self) { group in
        group.addTask { await work() }
        var pending = Pending(group: group)
        do throws(Failure) { answer = .success(try await body(&pending)) } catch { answer = .failure(error) }
        group.cancelAll()
    }
    guard let answer else { preconditionFailure("the body has ended") }
    return try answer.get()
}

/// Runs `first` in a child task and `second` in this one, and waits for both.
package func both<First: Sendable, Second>(
    _ first: @escaping @Sendable () async -> First, _ second: () async -> Second
) async -> (First, Second) {
    await alongside(first) { first in
        let second = await second()
        return (await first.value(), second)
    }
}

/// Applies `transform` to all elements concurrently, and returns the results in the order of the elements.
package func concurrently<Element: Sendable, Result: Sendable>(
    _ elements: [Element], _ transform: @escaping @Sendable (Element) async -> Result
) async -> [Result] {
    await withTaskGroup(of: (Int, Result).self) { group in
        for (index, element) in elements.enumerated() {
            group.addTask { (index, await transform(element)) }
        }
        var results: [(Int, Result)] = []
        for await result in group { results.append(result) }
        return results.sorted { $0.0 < $1.0 }.map(\.1)
    }
}

/// The same for work that can fail, with a limit on how much runs at a time.
///
/// - Throws: the failure of the first element that has one.
package func concurrently<Element: Sendable, Value: Sendable, Failure>(
    _ elements: [Element], atMost limit: Int, _ transform: @escaping @Sendable (Element) async throws(Failure) -> Value
) async throws(Failure) -> [Value] {
    let results = await withTaskGroup(of: (Int, Result<Value, Failure>).self) { group in
        var results: [(Int, Result<Value, Failure>)] = []
        for (index, element) in elements.enumerated() {
            if index >= limit, let result = await group.next() {
                results.append(result)
                if case .failure = result.1 { break }
            }
            group.addTask {
                do throws(Failure) { return (index, .success(try await transform(element))) } catch {
                    return (index, .failure(error))
                }
            }
        }
        for await result in group { results.append(result) }
        return results.sorted { $0.0 < $1.0 }
    }
    return try results.map { result throws(Failure) in try result.1.get() }
}
