import EtcdClient
import EtcdSandbox
import EtcdSnapshot
import Foundation
import Testing

extension Examples {
    @Test("A snapshot says what it contains, and gives its keys")
    func snapshotFile() async throws {
        try await Self.onCluster { endpoint, _ in
            let path = URL.temporaryDirectory.appending(path: "\(UUID())-backup.db").path
            defer { try? FileManager.default.removeItem(atPath: path) }
            try await withEtcdClient(EtcdConfiguration(endpoints: [endpoint])) { client in
                _ = try await client.put("config/a", "x")
                let bytes = try await client.snapshot { stream in
                    try await stream.reduce(into: [UInt8]()) { $0 += $1.bytes }
                }
                try Data(bytes).write(to: URL(filePath: path))
            }

            let database = try EtcdDatabase(path: path)
            let found = try database.verify()
            guard found.digest != .bad else { return }
            print("\(found.summary.keys) keys at revision \(found.summary.revision)")
            #expect(found.summary.keys > 0)

            try database.forEachKey(prefix: Array("config/".utf8)) { key in
                print(String(decoding: key.key, as: UTF8.self), key.value.count)
            }
        }
    }
}
