import EtcdSandbox
import Foundation
import ObjectStorage
import SystemTools
import TestSupport
import Testing

extension RealStoreTests {
    /// What matters of a request.
    private struct Sent: Decodable, Equatable {
        var method: String
        var query: Set<String>
        var fields: Set<String>
        var signed: Set<String>
        /// The size of an object or a part.
        var size: Int

        /// Without the headers that may differ.
        var compared: Sent {
            let known = Set(RealStoreTests.differences.keys)
            return Sent(
                method: method, query: query, fields: fields.subtracting(known), signed: signed.subtracting(known),
                size: size)
        }
    }

    /// The headers that only one of both sends, and why.
    private static let differences = [
        "content-md5": "ours: every store checks it, and many reject botocore's newer checksums",
        "x-amz-checksum-crc32": "botocore's instead of content-md5", "x-amz-sdk-checksum-algorithm": "the same",
        "x-amz-checksum-algorithm": "the same",
        "x-amz-checksum-mode": "asks for that checksum; a backup has a digest of its own",
        "if-none-match": "ours: protects an existing backup, and is left out if the store rejects it",
        "x-amz-meta-upload": "ours: shows whose object it is after a lost response",
        "expect": "botocore waits before it sends a body; that costs a round trip for each part",
        "user-agent": "names the client", "amz-sdk-invocation-id": "statistics of the SDK",
        "amz-sdk-request": "the same",
        "content-length": "botocore leaves it to its HTTP library at times; the size is compared",
    ]

    private static let work = """
        import boto3, io, json, re, urllib.parse
        from boto3.s3.transfer import TransferConfig
        s3, sent = boto3.client("s3"), []
        def record(request, **_):
            url = urllib.parse.urlsplit(request.url)
            signed = re.search(rb"SignedHeaders=([^,]*)", request.headers["Authorization"])[1].decode()
            sent.append({
                "method": request.method, "query": list(dict(urllib.parse.parse_qsl(url.query, True))),
                "fields": ["host"] + [name.lower() for name in request.headers], "signed": signed.split(";"),
                "size": int(request.headers["Content-Length"]) if request.method == "PUT" else 0})
        s3.meta.events.register("before-send.s3", record)
        s3.list_objects_v2(Bucket="backups", Prefix="a", MaxKeys=1)
        for name, size in ("a", 1000), ("b", 20_000_000):
            s3.upload_fileobj(io.BytesIO(bytes(size)), "backups", name, {"Metadata": {"note": "1"}},
                              Config=TransferConfig(use_threads=False))
        s3.head_object(Bucket="backups", Key="a")
        s3.get_object(Bucket="backups", Key="a")["Body"].read()
        s3.list_objects_v2(Bucket="backups", Prefix="b")
        s3.delete_object(Bucket="backups", Key="a")
        print(json.dumps(sent))
        """

    @Test("Our requests are those that botocore sends for the same work")
    func botocore() async throws {
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        try await RealStore.with(.moto) { store in
            try await store.createBucket()
            let launch = ChildLaunch(
                RealStore.programs.appending(path: "python").path, ["-c", Self.work], environment: store.environment,
                output: folder.file("sent"), errors: folder.file("errors"))
            let status = try await ChildProcess.start(launch).wait()
            try #require(status == .exited(0), "\(readFile(folder.file("errors"), limit: 1 << 20) ?? "")")
        }
        let theirs = try JSONDecoder().decode([Sent].self, from: Data(try readBytes(folder.file("sent"))))

        let server = try BucketServer()
        let bucket = try server.client()
        _ = try await bucket.has("a")
        for (name, pieces) in [("a", [1000]), ("b", [3_000_000, 9_000_001, 7_999_999])] {
            let upload = ObjectUpload(bucket, name, metadata: ["note": "1"])
            for size in pieces { try await upload.write([UInt8](repeating: 0, count: size)) }
            try await upload.finish()
        }
        _ = try await bucket.facts(of: "a")
        _ = try await ObjectDownload(bucket, "a").next()
        _ = try await bucket.list("b")
        try await bucket.delete("a")
        var requests = server.requests
        // Two parts are on their way at a time.
        requests[3...5].sort { $0.query["partNumber"] ?? "" < $1.query["partNumber"] ?? "" }
        let ours = requests.map { request in
            let signed = request.fields["authorization"]?.firstMatch(of: /SignedHeaders=([^,]*)/)?.output.1 ?? ""
            return Sent(
                method: request.method, query: Set(request.query.keys), fields: Set(request.fields.keys),
                signed: Set(signed.split(separator: ";").map(String.init)),
                size: request.method == "PUT" ? request.body.count : 0)
        }
        #expect(ours.count == theirs.count)
        for (ours, theirs) in zip(ours, theirs) { #expect(ours.compared == theirs.compared) }
    }
}
