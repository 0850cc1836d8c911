// swift-tools-version: 6.2
import PackageDescription

// A package like those of our users: it depends on the checkout and has none of our compiler settings.
// scripts/test/outside-package.sh copies the documented examples into it and runs them.

let products = [
    "EtcdClient", "EtcdClientLifecycle", "EtcdClientLogging", "EtcdClientMetrics", "EtcdClientTracing",
    "EtcdClientYAML", "EtcdConcurrency", "EtcdRecipes", "EtcdSandbox", "EtcdSnapshot", "EtcdV2Client",
    "EtcdClientConfiguration",
]

let package = Package(
    name: "outside-package",
    dependencies: [
        .package(name: "etcd-playbook", path: "../..", traits: ["ConfigurationSupport"]),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.4.0", traits: []),
        .package(url: "https://github.com/apple/swift-log", from: "1.5.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.5.0"),
    ],
    targets: [
        .testTarget(
            name: "OutsideTests",
            dependencies: products.map { .product(name: $0, package: "etcd-playbook") } + [
                .product(name: "Configuration", package: "swift-configuration"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ],
            // In the checkout, the trait defines this for the examples that need it.
            swiftSettings: [.define("ConfigurationSupport")])
    ]
)
