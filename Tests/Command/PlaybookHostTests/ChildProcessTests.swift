import EtcdSandbox
import Glibc
import SystemTools
import TestSupport
import Testing

@Suite("Child processes")
struct ChildProcessTests {
    enum Kind: CaseIterable {
        case background, independent, collected

        func launch(_ script: String, environment: [String: String] = [:]) -> ChildLaunch {
            var launch =
                self == .collected
                ? ChildLaunch(collecting: "sh", ["-c", script], environment: environment)
                : ChildLaunch("sh", ["-c", script], environment: environment)
            launch.output = .pipe
            launch.isIndependent = self == .independent
            return launch
        }
    }

    private func output(_ launch: ChildLaunch) async throws -> String {
        let collected = try await ChildProcess.start(launch).collect(within: .seconds(120))
        #expect(collected.end == .ended(.exited(0)))
        return String(decoding: collected.output, as: UTF8.self)
    }

    @Test("No signal is blocked or ignored in any child", arguments: Kind.allCases)
    func signals(_ kind: Kind) async throws {
        let masks = try await output(kind.launch("exec grep -E '^Sig(Blk|Ign)' /proc/self/status"))
        #expect(masks == "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n")
    }

    @Test("Only a child that may need them gets the descriptors of this process", arguments: Kind.allCases)
    func descriptors(_ kind: Kind) async throws {
        let file = open("/dev/null", O_RDONLY)
        defer { close(file) }
        let found = try await output(kind.launch("[ /dev/fd/\(file) -ef /dev/null ] && echo open; true"))
        #expect(found == (kind == .collected ? "open\n" : ""))
    }

    @Test("No child gets a variable that is withheld", arguments: Kind.allCases)
    func passwords(_ kind: Kind) async throws {
        ChildLaunch.withhold { ["WITHHELD_BY_A_TEST"] }
        let variables = ["WITHHELD_BY_A_TEST": "secret", "OTHER": "kept"]
        #expect(try await output(kind.launch("echo $WITHHELD_BY_A_TEST$OTHER", environment: variables)) == "kept\n")
    }

    @Test("A program is found on the child's PATH, and one that cannot run is an error")
    func programs() async throws {
        let folder = try TemporaryFolder(prefix: "child")
        try writeFile(folder.file("program"), Array("#!/bin/sh\npwd\n".utf8))
        var launch = ChildLaunch(collecting: "program", [], environment: ["PATH": "/nowhere:\(folder.path)"])
        #expect(await #expect(throws: FileProblem.self) { try await ChildProcess.start(launch) }?.code == EACCES)
        chmod(folder.file("program"), 0o700)
        launch.folder = "/usr"
        #expect(try await output(launch) == "/usr\n")
        launch.executable = "missing"
        #expect(await #expect(throws: FileProblem.self) { try await ChildProcess.start(launch) }?.isMissing == true)
    }

    @Test("A child that prints too much, takes too long or is cancelled is killed")
    func limits() async throws {
        let endless = try await ChildProcess.start(Kind.collected.launch("yes"))
        #expect(await endless.collect(limit: 1000).end == .tooLong && endless.exitStatus != nil)
        let slow = try await ChildProcess.start(Kind.collected.launch("sleep 10000"))
        #expect(await slow.collect(within: .milliseconds(50)).end == .late && slow.exitStatus != nil)
        let child = try await ChildProcess.start(Kind.collected.launch("exec sleep 10000 >&-"))
        let waiting = Task { await child.collect(isCancellable: true) }
        waiting.cancel()
        #expect(await waiting.value.end == .cancelled && child.exitStatus != nil)
    }

    @Test("A process that the child leaves behind with its standard error is not waited for")
    func leftBehind() async throws {
        let id = try await output(Kind.collected.launch("sleep 10000 >/dev/null & echo $!"))
        #expect(kill(try #require(Int32(id.dropLast())), SIGKILL) == 0)
    }

    @Test("Input and output are streamed")
    func streams() async throws {
        var launch = Kind.background.launch("head -c 3")
        launch.input = .pipe
        let child = try await ChildProcess.start(launch)
        #expect(await child.write(Array("abcdef".utf8)))
        #expect(await child.read() == Array("abc".utf8))
        #expect(await child.finish() == .exited(0))
    }
}
