// swift-tools-version: 6.2
import PackageDescription

// One target per room. An arrow may only point down this list; Tests/ArchitectureTests holds the imports against it.

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let protobuf = Target.Dependency.product(name: "SwiftProtobuf", package: "swift-protobuf")

let package = Package(
    name: "etcd-playbook",
    products: [
        .executable(name: "etcd-playbook", targets: ["etcd-playbook"]),
        .library(name: "EtcdClient", targets: ["EtcdClient"]),
        .library(name: "EtcdClientLifecycle", targets: ["EtcdClientLifecycle"]),
        .library(name: "EtcdV2Client", targets: ["EtcdV2Client"]),
        .library(name: "EtcdClientLogging", targets: ["EtcdClientLogging"]),
        .library(name: "EtcdClientMetrics", targets: ["EtcdClientMetrics"]),
        .library(name: "EtcdClientTracing", targets: ["EtcdClientTracing"]),
        .library(name: "EtcdConcurrency", targets: ["EtcdConcurrency"]),
        .library(name: "EtcdRecipes", targets: ["EtcdRecipes"]),
        .library(name: "EtcdClientYAML", targets: ["EtcdClientYAML"]),
        .library(name: "EtcdSandbox", targets: ["EtcdSandbox"]),
        .library(name: "EtcdSnapshot", targets: ["EtcdSnapshot"]),
    ],
    dependencies: [
        // The lowest versions with what the sources use, so that other packages can choose theirs.
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.6.0"),
        // The first with traits. Without them it leaves out what the client does not need.
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.36.0", traits: []),
        // What the command is made of knows none of these.
        .package(url: "https://github.com/apple/swift-log", from: "1.5.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.7.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.0.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.5.0"),
    ],
    targets: [
        .executableTarget(
            name: "etcd-playbook",
            dependencies: [
                "PlaybookJobs", "ClusterBackup", "PlaybookHost", "PlaybookReports", "PlaybookActions", "PlaybookEngine",
                "ClusterObservation",
                "PlaybookRecord", "PlaybookLanguage", "YAMLSyntax", "BackupPlaces", "EtcdSandbox", "EtcdSnapshot",
                "SystemTools", "EtcdClientYAML", "EtcdClient", "CProgramImage", argumentParser,
            ]
        ),
        // From a request to an exit code: confirmations, reports, events, rehearsals.
        .target(
            name: "PlaybookJobs",
            dependencies: [
                "PlaybookHost", "PlaybookReports", "PlaybookActions", "ClusterBackup", "PlaybookEngine",
                "ClusterObservation",
                "PlaybookRecord",
                "PlaybookLanguage", "YAMLSyntax", "BackupPlaces", "EtcdSandbox", "EtcdSnapshot", "SystemTools",
                "EtcdClient", "EtcdLogs",
            ]),
        .target(
            name: "PlaybookHost",
            dependencies: [
                "PlaybookEngine", "ClusterObservation", "SystemTools", "PlaybookRecord", "PlaybookLanguage",
                "EtcdClientYAML", "YAMLSyntax",
                "EtcdClient", "Digests", "EtcdSnapshot",
            ]
        ),
        .target(name: "PlaybookReports", dependencies: ["PlaybookRecord", "PlaybookLanguage", "YAMLSyntax"]),
        .target(
            name: "PlaybookActions",
            dependencies: [
                "ClusterBackup", "PlaybookEngine", "ClusterObservation", "PlaybookRecord", "PlaybookLanguage",
                "SystemTools", "BackupPlaces",
                "ObjectStorage",
                "KubernetesObjects", "EtcdSnapshot", "EtcdV2Client", "EtcdClient", "CurlHTTP", "HTTPCommon", "Digests",
            ]
        ),
        // Takes, opens and searches backups, and follows a cluster.
        .target(
            name: "ClusterBackup",
            dependencies: [
                "PlaybookEngine", "ClusterObservation", "PlaybookRecord", "PlaybookLanguage", "BackupPlaces",
                "EtcdSnapshot",
                "KubernetesObjects",
                "EtcdClient", "SystemTools", "Digests",
            ]),
        .target(
            name: "PlaybookEngine",
            dependencies: [
                "ClusterObservation", "PlaybookRecord", "PlaybookLanguage", "YAMLSyntax", "SystemTools", "EtcdClient",
                "Digests",
            ]),
        // Reads the logs of members, and finds what has happened.
        .target(name: "EtcdLogs", dependencies: ["PlaybookRecord", "EtcdSnapshot", "SystemTools"]),
        // Reads the state of a cluster and its members. It needs a client, and knows nothing of playbooks or runs.
        .target(
            name: "ClusterObservation",
            dependencies: ["PlaybookRecord", "PlaybookLanguage", "SystemTools", "EtcdClient", "Digests"]),
        .target(name: "PlaybookRecord", dependencies: ["PlaybookLanguage", "YAMLSyntax"]),
        .target(name: "PlaybookLanguage", dependencies: ["YAMLSyntax"]),
        .target(name: "YAMLSyntax", dependencies: ["CLibYAML"]),
        .target(name: "EtcdSandbox", dependencies: ["EtcdClient", "SystemTools"]),
        // Snapshots and database files of etcd, read and restored without etcd's own tools.
        .target(
            name: "EtcdSnapshot",
            dependencies: ["KubernetesObjects", "SystemTools", "Digests", "ProtobufFields", "CLibZ", "CLibZstd"]),
        // Names and owners of the objects that Kubernetes stores in etcd.
        .target(name: "KubernetesObjects", dependencies: ["ProtobufFields"]),
        // Buckets that speak the protocol of Amazon S3.
        .target(name: "ObjectStorage", dependencies: ["CurlHTTP", "HTTPCommon", "SystemTools", "Digests"]),
        // Where backups are kept: files, folders and buckets; also their encryption.
        .target(
            name: "BackupPlaces",
            dependencies: ["PlaybookRecord", "ObjectStorage", "EtcdSnapshot", "SystemTools", "Digests"]),
        // Threads, files and processes of this machine.
        .target(name: "SystemTools", dependencies: ["CSpawn"]),
        .target(name: "EtcdConcurrency", dependencies: ["EtcdClient"]),
        .target(name: "EtcdRecipes", dependencies: ["EtcdClient"]),
        .target(
            name: "EtcdClientLifecycle",
            dependencies: ["EtcdClient", .product(name: "ServiceLifecycle", package: "swift-service-lifecycle")]),
        .target(
            name: "EtcdClientLogging", dependencies: ["EtcdClient", .product(name: "Logging", package: "swift-log")]),
        .target(
            name: "EtcdClientMetrics",
            dependencies: ["EtcdClient", .product(name: "CoreMetrics", package: "swift-metrics")]),
        .target(
            name: "EtcdClientTracing",
            dependencies: ["EtcdClient", .product(name: "Tracing", package: "swift-distributed-tracing")]),
        .target(name: "EtcdClientYAML", dependencies: ["EtcdClient", "YAMLSyntax"]),
        // The v2 API, which ends with etcd 3.5; connections, endpoints and errors are those of EtcdClient.
        .target(name: "EtcdV2Client", dependencies: ["EtcdClient", "CurlHTTP", "HTTPCommon"]),
        .target(
            name: "EtcdClient",
            dependencies: [
                "HTTP2Wire", "CurlHTTP", "HTTPCommon", "EtcdProtos", "ProtobufFields", "NameService", "Digests",
                protobuf,
            ]),
        .target(name: "HTTP2Wire", dependencies: ["HTTPCommon", "CLibNGHTTP2", "CLibSSL", "CEpoll"]),
        .target(name: "CurlHTTP", dependencies: ["HTTPCommon", "CLibCurl"]),
        // What both ways to speak HTTP have in common: addresses, the settings of TLS, errors.
        .target(name: "HTTPCommon"),
        .target(name: "EtcdProtos", dependencies: [protobuf]),
        // Reads large messages without making generated ones.
        .target(name: "ProtobufFields"),
        .target(name: "Digests", dependencies: ["CLibCrypto", "CChecksum"]),
        .target(name: "NameService", dependencies: ["CLibResolv"]),
        .systemLibrary(name: "CLibYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
        // Loads libcurl at run time; of libcurl4-openssl-dev it takes the header alone.
        .target(name: "CLibCurl"),
        // Loads libnghttp2 at run time; of libnghttp2-dev it takes the header alone.
        .target(name: "CLibNGHTTP2"),
        // Loads libssl at run time; of libssl-dev it takes the headers alone.
        .target(name: "CLibSSL"),
        .systemLibrary(name: "CEpoll"),
        // Loads libcrypto at run time; of libssl-dev it takes the headers alone.
        .target(name: "CLibCrypto"),
        // Load zlib and libzstd at run time, and need nothing of them to be built.
        .target(name: "CLibZ"),
        .target(name: "CLibZstd"),
        .systemLibrary(name: "CLibResolv"),
        .target(name: "CProgramImage"),
        .target(name: "CChecksum"),
        .target(name: "CSpawn"),

        // Shared by the tests: clusters as suite traits and in memory, runs of playbooks, temporary folders, the built
        // command.
        .target(
            name: "TestSupport",
            dependencies: [
                "PlaybookEngine", "ClusterObservation", "PlaybookRecord", "PlaybookLanguage", "EtcdSandbox",
                "EtcdClient", "EtcdProtos",
                "BackupPlaces", "ObjectStorage", "Digests", "SystemTools", protobuf,
            ],
            path: "Tests/TestSupport"),
        .testTarget(name: "ArchitectureTests"),
        .testTarget(
            name: "CurlHTTPTests",
            dependencies: ["CurlHTTP", "HTTPCommon", "EtcdSandbox", "SystemTools", "TestSupport"]),
        .testTarget(
            name: "BackupPlacesTests",
            dependencies: [
                "BackupPlaces", "PlaybookRecord", "ObjectStorage", "EtcdSnapshot", "EtcdSandbox", "CurlHTTP", "Digests",
                "SystemTools",
                "TestSupport",
            ]),
        .testTarget(
            name: "ClusterBackupTests",
            dependencies: [
                "ClusterBackup", "BackupPlaces", "PlaybookEngine", "ClusterObservation", "PlaybookRecord",
                "EtcdSnapshot", "EtcdSandbox",
                "EtcdClient",
                "Digests", "SystemTools", "TestSupport",
            ]),
        .testTarget(
            name: "HTTP2WireTests",
            dependencies: ["HTTP2Wire", "HTTPCommon", "EtcdSandbox", "SystemTools", "TestSupport"]),
        .testTarget(
            name: "EtcdClientWireTests",
            dependencies: [
                "EtcdClient", "EtcdProtos", "CurlHTTP", "HTTPCommon", "Digests", "EtcdSandbox", "TestSupport",
            ]
        ),
        .testTarget(
            name: "EtcdClientTests",
            dependencies: [
                "EtcdClient", "EtcdClientYAML", "NameService", "EtcdProtos", "EtcdSandbox", "TestSupport",
                protobuf,
            ]
        ),
        .testTarget(
            name: "EtcdV2ClientTests",
            dependencies: ["EtcdV2Client", "EtcdClient", "NameService", "EtcdSandbox", "SystemTools", "TestSupport"]),
        .testTarget(
            name: "EtcdClientObservationTests",
            dependencies: [
                "EtcdClientLifecycle", "EtcdClientLogging", "EtcdClientMetrics", "EtcdClientTracing", "EtcdClient",
                "EtcdSandbox", "TestSupport",
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "InMemoryLogging", package: "swift-log"),
                .product(name: "MetricsTestKit", package: "swift-metrics"),
                .product(name: "InMemoryTracing", package: "swift-distributed-tracing"),
            ]
        ),
        .testTarget(
            name: "EtcdConcurrencyTests", dependencies: ["EtcdConcurrency", "EtcdClient", "EtcdSandbox", "TestSupport"]),
        .testTarget(
            name: "EtcdRecipesTests", dependencies: ["EtcdRecipes", "EtcdClient", "EtcdSandbox", "TestSupport"]),
        .testTarget(
            name: "DocumentationTests",
            dependencies: [
                "EtcdClient", "EtcdV2Client", "EtcdConcurrency", "EtcdRecipes", "EtcdClientYAML",
                "EtcdClientLifecycle", "EtcdClientLogging", "EtcdClientMetrics", "EtcdClientTracing", "EtcdSandbox",
                "EtcdSnapshot",
                "TestSupport",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ]),
        .testTarget(
            name: "EtcdSandboxTests", dependencies: ["EtcdSandbox", "SystemTools", "EtcdClient", "TestSupport"]),
        .testTarget(
            name: "EtcdSnapshotTests",
            dependencies: ["EtcdSnapshot", "Digests", "EtcdSandbox", "SystemTools", "EtcdClient", "TestSupport"]),
        .testTarget(
            name: "EtcdLogsTests",
            dependencies: ["EtcdLogs", "EtcdSandbox", "PlaybookRecord", "SystemTools", "TestSupport"],
            exclude: ["Logs"]),
        .testTarget(name: "YAMLSyntaxTests", dependencies: ["YAMLSyntax", "TestSupport"]),
        .testTarget(
            name: "PlaybookLanguageTests", dependencies: ["PlaybookLanguage", "YAMLSyntax", "TestSupport"],
            exclude: ["Fixtures"]),
        .testTarget(name: "PlaybookRecordTests", dependencies: ["PlaybookRecord", "PlaybookLanguage", "TestSupport"]),
        .testTarget(
            name: "PlaybookEngineTests",
            dependencies: [
                "PlaybookActions", "PlaybookEngine", "ClusterObservation", "PlaybookRecord", "PlaybookLanguage",
                "YAMLSyntax", "EtcdClient",
                "TestSupport",
            ]
        ),
        .testTarget(
            name: "PlaybookActionsTests",
            dependencies: [
                "PlaybookActions", "PlaybookReports", "PlaybookEngine", "ClusterObservation", "PlaybookRecord",
                "PlaybookLanguage",
                "ClusterBackup", "BackupPlaces", "KubernetesObjects", "YAMLSyntax", "EtcdV2Client", "EtcdClient",
                "EtcdSandbox", "SystemTools", "TestSupport", protobuf,
            ]
        ),
        .testTarget(
            name: "PlaybookReportsTests",
            dependencies: ["PlaybookReports", "PlaybookRecord", "PlaybookLanguage", "YAMLSyntax", "TestSupport"]
        ),
        .testTarget(
            name: "PlaybookHostTests",
            dependencies: [
                "PlaybookHost", "PlaybookActions", "PlaybookEngine", "ClusterObservation", "PlaybookRecord",
                "PlaybookLanguage",
                "YAMLSyntax", "NameService", "EtcdClient", "EtcdSandbox", "SystemTools", "TestSupport",
            ]
        ),
        .testTarget(
            name: "CommandTests",
            dependencies: [
                "etcd-playbook", "SystemTools", "PlaybookRecord", "PlaybookLanguage", "YAMLSyntax", "EtcdSandbox",
                "EtcdV2Client", "EtcdClient",
                "TestSupport",
            ]),
    ],
    swiftLanguageModes: [.v6]
)

// Benchmarks are built only when asked for: ETCD_PLAYBOOK_BENCHMARKS=1 swift build -c release --product EtcdBenchmark
if Context.environment["ETCD_PLAYBOOK_BENCHMARKS"] != nil {
    package.products.append(.executable(name: "EtcdBenchmark", targets: ["EtcdBenchmark"]))
    package.targets.append(
        .executableTarget(
            name: "EtcdBenchmark", dependencies: ["EtcdClient", "EtcdRecipes"], path: "Benchmarks/EtcdBenchmark"))
}

// So are the fuzzers, which scripts/fuzz.sh builds with libFuzzer's coverage.
if Context.environment["ETCD_PLAYBOOK_FUZZERS"] != nil {
    let fuzzers: KeyValuePairs<String, [Target.Dependency]> = [
        "FuzzYAML": ["PlaybookReports"], "FuzzExpressions": ["PlaybookLanguage"], "FuzzValues": ["PlaybookLanguage"],
        "FuzzSnapshot": ["EtcdSnapshot"], "FuzzSegment": ["EtcdSnapshot"], "FuzzAge": ["BackupPlaces"],
        "FuzzXML": ["ObjectStorage"], "FuzzAWSSettings": ["ObjectStorage"], "FuzzLogs": ["EtcdLogs"],
        "FuzzUnits": ["PlaybookEngine"],
    ]
    package.targets.append(.systemLibrary(name: "CLibFuzzer", path: "Fuzzing/CLibFuzzer"))
    package.targets.append(.target(name: "Driver", dependencies: ["CLibFuzzer"], path: "Fuzzing/Driver"))
    for (name, tested) in fuzzers {
        package.targets.append(
            .executableTarget(name: name, dependencies: ["Driver"] + tested, path: "Fuzzing/\(name)"))
    }
}

// Stated once, for every target of ours.
let everywhere: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),  // `any` is written where a call is dynamic
    .enableUpcomingFeature("InternalImportsByDefault"),  // a room's imports are not its clients'
    .enableUpcomingFeature("MemberImportVisibility"),  // a file imports what it uses
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),  // an async call stays on its caller's executor
]
let touchesC: Set<String> = ["HTTPCommon", "CurlHTTP", "YAMLSyntax", "Digests", "NameService"]

for target in package.targets where target.type != .system {
    var settings = everywhere
    if touchesC.contains(target.name) { settings.append(.strictMemorySafety()) }
    target.swiftSettings = settings
}
