import ClusterReading
import EtcdClient
import TestSupport
import Testing

@Suite("The reader that actions get")
struct DirectReaderTests {
    @Test("It does not send a transaction that writes")
    func refusesWrites() async throws {
        try await QuietCluster().withClient { client in
            let write = Txn(then: [.put(PutRequest(key: "a", value: "1"))])
            await #expect(throws: StepFailure.self) { try await DirectReader(client).evaluate(write, over: []) }
            let found = try await client.get(GetRequest(key: "a"))
            #expect(found.count == 0)
        }
    }
}
