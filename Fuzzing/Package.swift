// swift-tools-version: 6.2
import PackageDescription

// Programs that test parsers of untrusted text with libFuzzer. They are in a separate package, so that the normal build
// does not include them. The tested targets are links to those of the main package, compiled with libFuzzer's coverage.
// scripts/fuzz.sh builds and runs them.

let everywhere: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]

let package = Package(
    name: "fuzzing",
    targets: [
        .executableTarget(
            name: "FuzzYAML", dependencies: ["Driver", "PlaybookReports", "PlaybookLanguage", "YAMLSyntax"]),
        .executableTarget(name: "FuzzExpressions", dependencies: ["Driver", "PlaybookLanguage", "YAMLSyntax"]),
        .executableTarget(name: "FuzzValues", dependencies: ["Driver", "PlaybookLanguage", "YAMLSyntax"]),
        .executableTarget(name: "FuzzSnapshot", dependencies: ["Driver", "EtcdSnapshot"]),
        .executableTarget(name: "FuzzSegment", dependencies: ["Driver", "EtcdSnapshot", "Digests"]),
        .executableTarget(name: "FuzzAge", dependencies: ["Driver", "BackupPlaces"]),
        .executableTarget(name: "FuzzXML", dependencies: ["Driver", "ObjectStorage"]),
        .executableTarget(name: "FuzzAWSSettings", dependencies: ["Driver", "ObjectStorage"]),
        .target(name: "Driver", dependencies: ["CLibFuzzer"]),
        .target(
            name: "BackupPlaces",
            dependencies: ["PlaybookRecord", "ObjectStorage", "EtcdSnapshot", "SystemTools", "Digests"]),
        .target(name: "ObjectStorage", dependencies: ["CurlHTTP", "HTTPCommon", "SystemTools", "Digests"]),
        .target(name: "CurlHTTP", dependencies: ["HTTPCommon", "CLibCurl"]),
        .target(name: "HTTPCommon"),
        .target(name: "CLibCurl"),
        .target(
            name: "EtcdSnapshot",
            dependencies: ["KubernetesObjects", "SystemTools", "Digests", "ProtobufFields", "CLibZ", "CLibZstd"]),
        .target(name: "KubernetesObjects", dependencies: ["ProtobufFields"]),
        .target(name: "ProtobufFields"),
        .target(name: "CLibZ"),
        .target(name: "CLibZstd"),
        .target(name: "SystemTools"),
        .target(name: "Digests", dependencies: ["CLibCrypto", "CChecksum"]),
        .target(name: "CLibCrypto"),
        .target(name: "CChecksum"),
        .target(name: "PlaybookReports", dependencies: ["PlaybookRecord", "PlaybookLanguage", "YAMLSyntax"]),
        .target(name: "PlaybookRecord", dependencies: ["PlaybookLanguage", "YAMLSyntax"]),
        .target(name: "PlaybookLanguage", dependencies: ["YAMLSyntax"]),
        .target(name: "YAMLSyntax", dependencies: ["CLibYAML"]),
        .systemLibrary(name: "CLibFuzzer"),
        .systemLibrary(name: "CLibYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
    ],
    swiftLanguageModes: [.v6]
)

for target in package.targets where target.type != .system { target.swiftSettings = everywhere }
