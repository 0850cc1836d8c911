import EtcdClient
import EtcdRecipes

/// Measures `EtcdCache`.
extension Streams {
    /// The time until a cache has read and decoded a prefix.
    static func cache<Value: Decodable & Sendable>(
        _ client: EtcdClient, of _: Value.Type, _ prefix: String, _ keys: Int
    ) async throws -> Outcome {
        let start = ContinuousClock.now
        let cache = EtcdCache<Value>(client, prefix: prefix)
        async let _: Void = cache.run()
        try await cache.waitUntilReady()
        let found = cache.snapshot.values.count
        guard found == keys else { throw WrongCount(found: found) }
        return (found, start.duration(to: .now))
    }

    /// The time until a cache has the last of many updates, each of which is a revision.
    static func cacheUpdates(_ client: EtcdClient, _ updates: Int) async throws -> Outcome {
        let values = (0..<1000).map {
            #"{"name":"tenant-\#($0)","region":"eu","rate":1,"enabled":true,"features":["a"]}"#
        }
        let cache = EtcdCache<Tenant>(client, prefix: "updated/")
        async let _: Void = cache.run()
        try await cache.waitUntilReady()
        let first = cache.snapshot.revision
        let start = ContinuousClock.now
        try await inParallel(updates) { try await client.put("updated/\($0 % 1000)", values[$0 % 1000]) }
        try await cache.wait(forRevision: first + Int64(updates))
        return (updates, start.duration(to: .now))
    }

    /// About 100 bytes of JSON.
    struct Tenant: Codable {
        var name: String
        var region = "eu-central-1"
        var rate: Int
        var enabled = true
        var features = ["search", "export"]

        init(_ number: Int) {
            name = "tenant-\(number)"
            rate = number % 1000
        }
    }

    /// About 100 kB of JSON.
    struct Document: Codable {
        var name: String
        var lines: [String]

        init(_ number: Int) {
            name = "document-\(number)"
            lines = (0..<1000).map { "\($0) " + String(repeating: "x", count: 93) }
        }
    }
}
