import BackupStorage
import CurlHTTP
import Digests
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

@testable import ObjectStorage

/// The same on real stores, each of which accepts mistakes that the other refuses. `scripts/setup/install-stores.sh` installs
/// them.
@Suite(
    "Real object stores", .enabled(if: RealStore.areInstalled, "the stores are not installed, which needs micromamba"),
    .startsProcesses, .serialized)
struct RealStoreTests {
    @Test("Backups are written once, listed, read, and deleted", arguments: RealStore.Kind.allCases)
    func backups(_ kind: RealStore.Kind) async throws {
        try await RealStore.with(kind) { try await Self.use($0, checksKeys: kind != .moto) }
    }

    private static func use(_ store: RealStore, checksKeys: Bool) async throws {
        let bucket = Bucket(try store.settings())
        let missing = await #expect(throws: StoreError.self) { try await bucket.has("a") }
        #expect(missing?.kind == .missing)
        try await store.createBucket()
        #expect(try await bucket.has("a") == false)

        let names = ["a b+c/ü=1%.txt", "nightly/1.db", "nightly/2.db"]
        for name in names { try await bucket.put(name, Array(name.utf8), metadata: ["note": "7"]) }
        #expect(try await bucket.list("").map(\.name) == names)
        #expect(try await bucket.list("nightly/").map(\.bytes) == [12, 12])
        let again = await #expect(throws: StoreError.self) { try await bucket.put(names[0], [1]) }
        #expect(again?.kind == .exists)
        #expect(try await bucket.facts(of: names[0]).metadata == ["note": "7"])

        let piece = (0..<1_000_000).map { UInt8(truncatingIfNeeded: $0 / 5) }
        let upload = ObjectUpload(bucket, "large.db")
        var hasher = SHA256Hasher()
        for _ in 0..<20 {
            try await upload.write(piece)
            hasher.update(piece)
        }
        try await upload.finish()
        let download = try await ObjectDownload(bucket, "large.db")
        var received = SHA256Hasher()
        while let piece = try await download.next() { received.update(piece) }
        #expect(download.bytes == 20_000_000)
        #expect(received.finalize() == hasher.finalize())
        for name in names + ["large.db"] { try await bucket.delete(name) }
        #expect(try await bucket.list("").isEmpty)

        guard checksKeys else { return }
        var settings = try store.settings()
        settings.keys.secret = "wrong"
        let refused = await #expect(throws: StoreError.self) { try await Bucket(settings).has("a") }
        #expect(refused?.kind == .denied)
    }
}
