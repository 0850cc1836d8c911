import CurlHTTP
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport

@testable import ObjectStorage

/// A server of an object store on loopback.
struct RealStore {
    enum Kind: String, CaseIterable {
        case minio, weed
        case moto = "moto_server"
    }

    static let programs = URL(filePath: #filePath).appending(path: "../../../../.tools/stores/bin").standardized
    static var areInstalled: Bool {
        Kind.allCases.allSatisfy {
            FileManager.default.isExecutableFile(atPath: programs.appending(path: $0.rawValue).path)
        }
    }

    private let folder: TemporaryFolder
    private let process: ChildProcess
    /// The first is that of the S3 API.
    private let ports: [UInt16]

    /// Calls `body` with a new store.
    static func with(_ kind: Kind, _ body: (RealStore) async throws -> Void) async throws {
        let store = try await start(kind)
        do { try await body(store) } catch {
            await store.stop()
            throw error
        }
        await store.stop()
    }

    /// The variables that lead the AWS tools and the remote `store` of rclone here.
    var environment: [String: String] {
        let url = "http://127.0.0.1:\(ports[0])"
        return [
            "AWS_ACCESS_KEY_ID": "testkey", "AWS_SECRET_ACCESS_KEY": "testsecret", "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_ENDPOINT_URL": url,
            "AWS_EC2_METADATA_DISABLED": "true", "HOME": folder.path, "PATH": "\(Self.programs.path):/usr/bin:/bin",
            "RCLONE_CONFIG_STORE_TYPE": "s3", "RCLONE_CONFIG_STORE_PROVIDER": "Other",
            "RCLONE_CONFIG_STORE_ENDPOINT": url,
            "RCLONE_CONFIG_STORE_ACCESS_KEY_ID": "testkey", "RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY": "testsecret",
        ]
    }

    func createBucket() async throws { _ = try await Bucket(try settings()).send("creating the bucket", .put, "") }

    /// Starts a store. The commands of other tests can take a free port before the store does; other ports are tried then.
    private static func start(_ kind: Kind) async throws -> RealStore {
        var attempt = 1
        while true {
            let store = try await RealStore(kind, ports: try FreePorts.reserve(8))
            if await store.becomesReady() { return store }
            let log = (try? String(contentsOfFile: store.folder.file("log"), encoding: .utf8)) ?? ""
            await store.stop()
            guard log.contains("already in use"), attempt < 5 else {
                throw SandboxError(.startFailed, "the store does not start: \(log.suffix(2_000))")
            }
            attempt += 1
        }
    }

    private init(_ kind: Kind, ports: [UInt16]) async throws {
        folder = try TemporaryFolder()
        self.ports = ports
        var environment = ProcessEnvironment.current
        environment["TMPDIR"] = folder.path
        let arguments: [String]
        switch kind {
        case .minio:
            let own = [
                "MINIO_ROOT_USER": "testkey", "MINIO_ROOT_PASSWORD": "testsecret", "MINIO_REGION": "us-east-1",
                "MINIO_UPDATE": "off",
            ]
            environment.merge(own) { $1 }
            arguments = [
                "server", folder.file("data"), "--address", "127.0.0.1:\(ports[0])", "--console-address",
                "127.0.0.1:\(ports[1])",
            ]
        case .moto: arguments = ["--host", "127.0.0.1", "--port", "\(ports[0])"]
        case .weed:
            let identity =
                #"{"identities":[{"name":"test","credentials":[{"accessKey":"testkey","secretKey":"testsecret"}],"#
                + #""actions":["Admin","Read","Write","List","Tagging"]}]}"#
            try identity.write(toFile: folder.file("s3.json"), atomically: true, encoding: .utf8)
            try FileManager.default.createDirectory(atPath: folder.file("data"), withIntermediateDirectories: true)
            // Without its own flag, a port for gRPC is 10000 above that of its service, whether it is free or not.
            let services = ["s3", "master", "volume", "filer"].flatMap { ["-\($0).port", "-\($0).port.grpc"] }
            arguments =
                [
                    "server", "-dir=\(folder.file("data"))", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-volume.max=100",
                    "-master.volumeSizeLimitMB=64", "-master.telemetry=false", "-s3", "-s3.port.iceberg=0",
                    "-s3.config=\(folder.file("s3.json"))",
                ] + zip(services, ports).map { "\($0)=\($1)" }
        }
        process = try await ChildProcess.start(
            ChildLaunch(
                Self.programs.appending(path: kind.rawValue).path, arguments, environment: environment,
                output: folder.file("log"), errors: folder.file("log"), folder: folder.path))
    }

    func settings() throws -> BucketSettings {
        try BucketSettings(
            name: "backups", endpoint: "http://127.0.0.1:\(ports[0])", region: "us-east-1",
            keys: AccessKeys(id: "testkey", secret: "testsecret"))
    }

    func stop() async {
        process.signal(SIGKILL)
        _ = await process.wait()
        folder.remove()
        // SeaweedFS has its sockets there, whatever TMPDIR is.
        for service in ["s3", "s3-grpc", "master-grpc", "volume-grpc", "filer", "filer-grpc"] {
            for port in ports { unlink("/tmp/seaweedfs-\(service)-\(port).sock") }
        }
    }

    /// Waits until it says that there is no such bucket; false if it ends before, or takes too long.
    private func becomesReady() async -> Bool {
        let limit = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < limit, process.exitStatus == nil {
            do { _ = try await Bucket(try settings()).has("a") } catch {
                if (error as? StoreError)?.kind == .missing { return true }
            }
            try? await Task.sleep(for: .milliseconds(300))
        }
        return false
    }
}
