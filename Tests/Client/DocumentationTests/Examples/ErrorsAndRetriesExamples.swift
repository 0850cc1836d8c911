import EtcdClient
import Testing

extension Examples {
    @Test("What an error tells")
    func errors() async throws {
        try await Self.onCluster { _, client in
            do throws(EtcdError) {
                try await client.put("orders/1", "paid")
            } catch {
                switch (error.code, error.outcome) {
                case (.permissionDenied, _): print("not allowed: \(error)")
                case (_, .unknown): print("look before it is written again: \(error)")
                default: print("nothing was written: \(error)")
                }
            }
        }
    }

    @Test("A cancelled call is caught like any other cancelled work")
    func cancelled() async throws {
        try await Self.onCluster { endpoint, _ in
            let watching = Task {
                try await withEtcdClient(EtcdConfiguration(url: endpoint)) { client in
                    do {
                        try await client.watch(prefix: "orders/") { watch in
                            for try await update in watch { print(update.revision) }
                        }
                    } catch CancellationError() {
                        print("the service stops")
                    }
                }
            }
            watching.cancel()
            try await watching.value
        }
    }

    @Test("A cancelled call ends with Swift's own error if the caller checks for cancellation first")
    func cancelledForCallers() async throws {
        try await Self.onCluster { endpoint, _ in
            let reading = Task {
                try await withEtcdClient(EtcdConfiguration(url: endpoint)) { client in
                    func mode() async throws -> String? {
                        do {
                            return try await client.get("config/mode")?.valueText
                        } catch {
                            try Task.checkCancellation()
                            throw error
                        }
                    }
                    while true { _ = try await mode() }
                }
            }
            reading.cancel()
            await #expect(throws: CancellationError.self) { try await reading.value }
        }
    }

    @Test("A key is claimed by one of many, and counted up by all of them")
    func repeating() async throws {
        try await Self.onCluster { _, client in
            func claim(_ key: String, for owner: String) async throws -> Bool {
                while true {
                    do throws(EtcdError) {
                        let answer = try await client.putIfAbsent(key, owner)
                        return answer.succeeded || answer.current?.valueText == owner
                    } catch {
                        // It may have been applied. The next attempt shows it.
                        guard error.outcome == .unknown, error.code != .cancelled else { throw error }
                    }
                }
            }
            func increment(_ key: String) async throws {
                try await client.modify(key) { value in
                    let count = value.flatMap { Int(String(decoding: $0, as: UTF8.self)) } ?? 0
                    return Array("\(count + 1)".utf8)
                }
            }
            #expect(try await claim("claimed", for: "a"))
            #expect(try await claim("claimed", for: "a"))
            #expect(try await !claim("claimed", for: "b"))
            for _ in 0..<3 { try await increment("counted") }
            #expect(try await client.get("counted")?.valueText == "3")
        }
    }
}
