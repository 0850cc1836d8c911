import EtcdClient
import Testing

/// Compiled, and not run: it names a server of its own.
private func overview() async throws {
    try await withEtcdClient(EtcdConfiguration(url: "http://127.0.0.1:2379")) { client in
        try await client.put("config/mode", "green")
        if let mode = try await client.get("config/mode") { print(mode.valueText) }
        for pair in try await client.get(prefix: "config/").keyValues { print(pair.keyText, pair.valueText) }
    }
}

extension Examples {
    @Test("Values are JSON, keys are deleted, and a transaction moves a job once")
    func dailyWork() async throws {
        try await Self.onCluster { _, client in
            try await client.put("stock/tea", json: ["boxes": 12])
            let stock = try await client.get("stock/tea", json: [String: Int].self)
            try await client.delete("stock/tea")
            try await client.delete(prefix: "stock/")
            #expect(stock == ["boxes": 12])
            try await client.put("queue/1", "")
            for isFirst in [true, false] {
                let moved = try await client.txn(
                    Txn(
                        if: [.exists("queue/1"), .absent("running/1")],
                        then: [.delete("queue/1"), .put("running/1", "worker-7")],
                        else: [.get("running/1")]))
                if case .get(let found)? = moved.responses.first {
                    print("taken by \(found.keyValues.map(\.valueText))")
                }
                #expect(moved.succeeded == isFirst)
            }
        }
    }

    @Test("A request value has the options that the short forms leave out")
    func requests() async throws {
        try await Self.onCluster { _, client in
            let lastRevision = try await client.put("orders/1", "paid").header.revision
            try await client.put("orders/2", "paid")
            var recent = GetRequest(.prefix("orders/"))
            recent.minModRevision = lastRevision + 1
            let changed = try await client.get(recent).keyValues
            #expect(changed.map(\.keyText) == ["orders/2"])
            for try await page in client.pages(prefix: "orders/", size: 500) {
                for order in page { print(order.keyText) }
            }
            var pages: [[String]] = []
            for try await page in client.pages(prefix: "orders/", size: 1) { pages.append(page.map(\.keyText)) }
            #expect(pages == [["orders/1"], ["orders/2"]])
        }
    }
}
