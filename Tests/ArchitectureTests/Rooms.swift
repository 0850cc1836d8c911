/// Which room may import which, from the top down: an arrow may only point down this list.
enum Rooms {
    /// One target of `Sources`.
    struct Room: Sendable {
        var name: String
        /// The rooms of ours that it may import; C modules and other packages' modules have rules of their own.
        var mayImport: Set<String>

        init(_ name: String, _ mayImport: Set<String> = []) {
            self.name = name
            self.mayImport = mayImport
        }
    }

    static let all: [Room] = [
        Room(
            "etcd-playbook",
            [
                "PlaybookJobs", "ClusterBackup", "PlaybookHost", "PlaybookReports", "PlaybookActions", "PlaybookEngine",
                "ClusterObservation",
                "PlaybookRecord", "PlaybookLanguage", "BackupPlaces", "EtcdSandbox", "EtcdSnapshot", "SystemTools",
                "EtcdClientYAML", "YAMLSyntax", "EtcdClient", "CProgramImage",
            ]),
        Room(
            "PlaybookJobs",
            [
                "PlaybookHost", "PlaybookReports", "PlaybookActions", "ClusterBackup", "PlaybookEngine",
                "ClusterObservation",
                "PlaybookRecord",
                "PlaybookLanguage", "YAMLSyntax", "BackupPlaces", "EtcdSandbox", "EtcdSnapshot", "SystemTools",
                "EtcdClient", "EtcdLogs",
            ]),
        Room(
            "PlaybookHost",
            [
                "PlaybookEngine", "ClusterObservation", "SystemTools", "PlaybookRecord", "PlaybookLanguage",
                "EtcdClientYAML", "YAMLSyntax",
                "EtcdClient", "Digests", "EtcdSnapshot",
            ]),
        Room("PlaybookReports", ["PlaybookRecord", "PlaybookLanguage", "YAMLSyntax"]),
        Room(
            "PlaybookActions",
            [
                "PlaybookEngine", "ClusterObservation", "PlaybookRecord", "PlaybookLanguage", "YAMLSyntax",
                "SystemTools", "EtcdSnapshot",
                "KubernetesObjects", "ClusterBackup",
                "BackupPlaces", "ObjectStorage", "EtcdV2Client", "EtcdClient", "CurlHTTP", "HTTPCommon", "Digests",
            ]),
        Room(
            "ClusterBackup",
            [
                "PlaybookEngine", "ClusterObservation", "PlaybookRecord", "PlaybookLanguage", "BackupPlaces",
                "EtcdSnapshot",
                "KubernetesObjects",
                "EtcdClient", "SystemTools", "Digests",
            ]),
        Room(
            "PlaybookEngine",
            [
                "ClusterObservation", "PlaybookRecord", "PlaybookLanguage", "YAMLSyntax", "SystemTools", "EtcdClient",
                "Digests",
            ]),
        Room("ClusterObservation", ["PlaybookRecord", "PlaybookLanguage", "SystemTools", "EtcdClient", "Digests"]),
        Room("EtcdLogs", ["PlaybookRecord", "EtcdSnapshot", "SystemTools"]),
        Room("BackupPlaces", ["PlaybookRecord", "ObjectStorage", "EtcdSnapshot", "SystemTools", "Digests"]),
        Room("PlaybookRecord", ["PlaybookLanguage", "YAMLSyntax"]),
        Room("PlaybookLanguage", ["YAMLSyntax"]),
        Room("EtcdSandbox", ["EtcdClient", "SystemTools"]),
        Room("ObjectStorage", ["CurlHTTP", "HTTPCommon", "SystemTools", "Digests"]),
        Room("EtcdSnapshot", ["KubernetesObjects", "SystemTools", "Digests", "ProtobufFields", "CLibZ", "CLibZstd"]),
        Room("KubernetesObjects", ["ProtobufFields"]),
        Room("EtcdConcurrency", ["EtcdClient"]),
        Room("EtcdRecipes", ["EtcdClient"]),
        Room("EtcdClientLifecycle", ["EtcdClient"]),
        Room("EtcdClientLogging", ["EtcdClient"]),
        Room("EtcdClientMetrics", ["EtcdClient"]),
        Room("EtcdClientTracing", ["EtcdClient"]),
        Room("EtcdClientYAML", ["EtcdClient", "YAMLSyntax"]),
        Room("YAMLSyntax", ["CLibYAML"]),
        Room("EtcdV2Client", ["EtcdClient", "CurlHTTP", "HTTPCommon"]),
        Room(
            "EtcdClient",
            ["HTTP2Wire", "CurlHTTP", "HTTPCommon", "EtcdProtos", "ProtobufFields", "NameService", "Digests"]),
        Room("HTTP2Wire", ["HTTPCommon", "CLibNGHTTP2", "CLibSSL", "CEpoll"]),
        Room("CurlHTTP", ["HTTPCommon", "CLibCurl"]),
        Room("HTTPCommon"),
        Room("EtcdProtos"),
        Room("SystemTools", ["CSpawn"]),
        Room("ProtobufFields"),
        Room("Digests", ["CLibCrypto", "CChecksum"]),
        Room("NameService", ["CLibResolv"]),
        Room("CLibYAML"),
        Room("CLibCurl"),
        Room("CLibNGHTTP2"),
        Room("CLibSSL"),
        Room("CEpoll"),
        Room("CLibCrypto"),
        Room("CLibZ"),
        Room("CLibZstd"),
        Room("CLibResolv"),
        Room("CProgramImage"),
        Room("CChecksum"),
        Room("CSpawn"),
    ]

    /// Other packages' modules, and the rooms that may import them.
    static let packages: [String: Set<String>] = [
        "ArgumentParser": ["etcd-playbook"],
        "ServiceLifecycle": ["EtcdClientLifecycle"],
        "Logging": ["EtcdClientLogging"], "CoreMetrics": ["EtcdClientMetrics"],
        "Tracing": ["EtcdClientTracing"], "Instrumentation": ["EtcdClientTracing"],
        "SwiftProtobuf": ["EtcdProtos", "EtcdClient"],
    ]

    /// Modules of the system and the language, open to every room.
    static let system: Set<String> = [
        "Dispatch", "Foundation", "FoundationEssentials", "Glibc", "RegexBuilder", "Synchronization",
    ]

    /// Modules of messages, which `EtcdClient` may import in files named `*+Proto.swift` and in `Wire/` alone.
    static let messages: Set<String> = ["EtcdProtos"]

    /// The ways to speak HTTP, which `EtcdClient` may import in `Wire/` alone.
    static let wires: Set<String> = ["HTTP2Wire", "CurlHTTP"]
}
