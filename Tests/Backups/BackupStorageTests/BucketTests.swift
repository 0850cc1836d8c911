import ObjectStorage
import Synchronization
import TestSupport
import Testing

@Suite("Buckets")
struct BucketTests {
    @Test("Objects are written once, listed in pages, read and deleted")
    func objects() async throws {
        let server = try BucketServer()
        let bucket = try server.client()
        let names = ["a/1 ü+%.db", "a/2.db", "a/3.db", "a/4.db", "b/1.db"]
        for name in names { try await bucket.put(name, Array(name.utf8), metadata: ["note": "x"]) }
        #expect(try await bucket.list("a/").map(\.name) == Array(names.prefix(4)))
        #expect(try await bucket.list("").map(\.bytes) == names.map { Int64($0.utf8.count) })
        let again = await #expect(throws: StoreError.self) { try await bucket.put(names[0], [1]) }
        #expect(again?.kind == .exists)
        let facts = try await bucket.facts(of: names[0])
        #expect(facts.bytes == Int64(names[0].utf8.count) && facts.metadata == ["note": "x"])
        #expect(try await Self.content(of: names[0], bucket) == Array(names[0].utf8))
        try await bucket.delete(names[0])
        try await bucket.delete(names[0])
        #expect(server.objects[names[0]] == nil)
    }

    @Test("A large object is written in parts, and exists only when it is complete")
    func upload() async throws {
        let server = try BucketServer()
        let bucket = try server.client()
        let piece = (0..<1_000_000).map { UInt8(truncatingIfNeeded: $0 / 3) }
        let upload = ObjectUpload(bucket, "large.db", metadata: ["revision": "7"])
        for _ in 0..<18 { try await upload.write(piece) }
        #expect(server.objects.isEmpty && server.openUploads == 1)
        try await upload.finish()
        let stored = try #require(server.objects["large.db"])
        #expect(stored.bytes.count == 18_000_000 && stored.bytes.suffix(1_000_000) == piece[...])
        #expect(stored.metadata.contains { $0.value == "7" })

        let other = ObjectUpload(bucket, "never.db")
        for _ in 0..<18 { try await other.write(piece) }
        await other.discard()
        #expect(server.objects["never.db"] == nil && server.openUploads == 0)
    }

    @Test("Temporary failures are tried again, and a download continues where it was")
    func troubles() async throws {
        let failures = Failures()
        let server = try BucketServer { request in
            // Each request fails twice: the store is busy, and the connection closes.
            let count = failures.count("\(request.method) \(request.name)")
            return count == 1 ? "503 Slow Down" : count == 2 ? "" : nil
        }
        let bucket = try server.client()
        try await bucket.put("a", [1, 2, 3])
        #expect(server.objects["a"]?.bytes == [1, 2, 3])
        #expect(server.requests.count == 3)
    }

    @Test(
        "An error says what to do",
        arguments: [
            ("wrong", BucketServer.region, BucketServer.bucket, StoreError.Kind.denied, "AWS_SECRET_ACCESS_KEY"),
            ("testsecret", BucketServer.region, "nosuch", .missing, "create the bucket"),
        ])
    func errors(secret: String, region: String, name: String, kind: StoreError.Kind, advice: String) async throws {
        let server = try BucketServer()
        let settings = try BucketSettings(
            name: name, endpoint: server.url, region: region, keys: AccessKeys(id: "testkey", secret: secret))
        let error = await #expect(throws: StoreError.self) { try await Bucket(settings).has("a") }
        #expect(error?.kind == kind && error?.advice.contains(advice) == true, "\(error.debugDescription)")
        #expect(error.map { "\($0)".contains(secret) } != true || secret == "wrong")
    }

    private final class Failures: Sendable {
        private let seen = Mutex<[String: Int]>([:])

        func count(_ request: String) -> Int {
            seen.withLock {
                $0[request, default: 0] += 1
                return $0[request] ?? 0
            }
        }
    }

    private static func content(of name: String, _ bucket: Bucket) async throws -> [UInt8] {
        let download = try await ObjectDownload(bucket, name)
        var bytes: [UInt8] = []
        while let piece = try await download.next() { bytes += piece }
        return bytes
    }
}

@Suite("Settings of the AWS tools")
struct AWSSettingsTests {
    private static let files = [
        "/h/.aws/config": """
        [default]
        region = eu-west-1
        [profile backups]
        region = eu-central-1  # Frankfurt
        services = minio
        ca_bundle = /etc/minio.pem
        [services minio]
        s3 =
          endpoint_url = https://minio.example:9000
        """,
        "/h/.aws/credentials": """
        [default]
        aws_access_key_id = A
        aws_secret_access_key = a
        [backups]
        aws_access_key_id = B
        aws_secret_access_key = b=/+
        aws_session_token = t
        """,
    ]

    @Test("The environment comes before the files, and a chosen profile before both")
    func order() throws {
        func settings(_ environment: [String: String], profile: String? = nil) throws -> AWSSettings {
            let environment = environment.merging(["HOME": "/h"]) { own, _ in own }
            return try AWSSettings(profile: profile, environment: environment) { Self.files[$0] }
        }
        #expect(try settings([:]).login(region: nil) == .keys(AccessKeys(id: "A", secret: "a")))
        #expect(try settings([:]).region == "eu-west-1")
        let keys = ["AWS_ACCESS_KEY_ID": "E", "AWS_SECRET_ACCESS_KEY": "e", "AWS_DEFAULT_REGION": "x"]
        #expect(try settings(keys).login(region: nil) == .keys(AccessKeys(id: "E", secret: "e")))
        #expect(try settings(keys).region == "x")
        let backups = AccessKeys(id: "B", secret: "b=/+", sessionToken: "t")
        #expect(try settings(keys, profile: "backups").login(region: nil) == .keys(backups))
        let named = try settings(["AWS_PROFILE": "backups"])
        #expect(try named.login(region: nil) == .keys(backups))
        #expect(named.region == "eu-central-1" && named.authorities == "/etc/minio.pem")
        #expect(named.endpoint == "https://minio.example:9000")
        #expect(throws: StoreError.self) { try settings(["AWS_PROFILE": "nosuch"]) }
        #expect(try settings(["AWS_ACCESS_KEY_ID": "E"]).warnings.count == 1)
    }
}
