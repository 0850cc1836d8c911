import Testing

/// The entry point of the tests.
///
/// Without this file, SwiftPM searches the compiler's index for XCTest cases. There are none, and the build of
/// scripts/build.sh has no index.
@main
struct TestRunner {
    static func main() async {
        // `swift test` starts the program once for each testing library.
        guard CommandLine.arguments.contains("swift-testing") else { return }
        await Testing.__swiftPMEntryPoint() as Never
    }
}
