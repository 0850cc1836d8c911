import EtcdClient
import Foundation

/// Writes at a steady rate, and does not wait for the one before, as the users of a service do.
enum SteadyWriter {
    /// Writes until its input ends. Prints a line when it is ready, and then how long the writes took.
    static func run(_ endpoints: [String], checksHealth: Bool, perSecond: Int) async throws {
        var configuration = EtcdConfiguration(endpoints: endpoints)
        configuration.checksHealth = checksHealth
        let (ticks, clock) = AsyncStream.makeStream(of: Void.self)
        let times = try await withEtcdClient(configuration) { client in
            try await client.put("steady", "first")
            whenInputEnds { clock.finish() }
            return await withTaskGroup(of: Double.self) { group in
                group.addTask {
                    var next = ContinuousClock.now
                    while case .enqueued = clock.yield() {
                        next += Duration.seconds(1) / perSecond
                        try? await Task.sleep(until: next)
                    }
                    return 0
                }
                for await _ in ticks { group.addTask { await write(client) } }
                return await group.reduce(into: []) { $0.append($1) }
            }
        }
        print("{\"longest\": \(times.max() ?? 0), \"slow\": \(times.count { $0 > 1 })}")
    }

    private static func write(_ client: EtcdClient) async -> Double {
        let start = ContinuousClock.now
        let isWritten = (try? await client.put("steady", "next")) != nil
        let seconds = start.duration(to: .now) / .seconds(1)
        // A write that fails counts as slow.
        return isWritten ? seconds : max(seconds, 1.001)
    }

    private static func whenInputEnds(_ body: @escaping @Sendable () -> Void) {
        FileHandle.standardOutput.write(Data("ready\n".utf8))
        Thread.detachNewThread {
            while readLine() != nil {}
            body()
        }
    }
}
