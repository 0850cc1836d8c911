import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

/// Tests/Suites/Hosts tries the same with real kubectl and ssh.
@Suite("A command that forwards ports", .startsProcesses)
struct ForwardTests {
    /// Forwards a port of the host etcd.test, which has no address, to loopback.
    private static let relay = """
        import asyncio, os, sys
        async def copy(source, target):
            while data := await source.read(1 << 20):
                target.write(data)
            target.close()
        async def serve(reader, writer):
            if not os.path.exists("ended-" + sys.argv[2]):
                os._exit(open("ended-" + sys.argv[2], "w").write("once"))
            other = await asyncio.open_connection("127.0.0.1", sys.argv[2])
            await asyncio.gather(copy(reader, other[1]), copy(other[0], writer))
        async def main():
            await (await asyncio.start_server(serve, "127.0.0.1", sys.argv[1])).serve_forever()
        if os.path.exists("broken-" + sys.argv[2]):
            sys.exit("the bastion says no")
        print(os.getpid(), file=open("processes", "a"), flush=True)
        asyncio.run(main())
        """

    @Test("It is started again when it ends, is not blamed on the member, and does not outlive a kill")
    func forwards() async throws {
        try await withEtcdCluster(.three) { cluster in
            let folder = try PlaybookFolder()
            let ports = cluster.endpoints.compactMap { $0.split(separator: ":").last }
            try folder.write(Self.relay, to: "relay.py")
            try folder.write("python3 relay.py \"$@\"; exit", to: "wrapper")
            let flags = [
                "--endpoints", ports.map { "etcd.test:\($0)" }.joined(separator: ","), "--forward",
                "sh wrapper {local} {port}",
            ]
            (try await folder.run(["health"] + flags)).expect(0, "3 of 3 members healthy", "etcd.test")
            let killed = try await BuiltCommand.start(
                ["follow", "--to", "place", "--state-dir", "state"] + flags, folder: folder.path)
            try await eventually("a snapshot is stored") { (killed.output + killed.errors).contains(" stored, ") }
            killed.signal(SIGKILL)
            _ = await killed.wait()
            let processes = try folder.read("processes").split(separator: "\n")
            #expect(processes.count >= 9)
            try await eventually("no forward is left") { processes.allSatisfy { access("/proc/\($0)/cwd", F_OK) != 0 } }

            try folder.write("", to: "broken-\(ports[2])")
            (try await folder.run(["health"] + flags)).expect(0, "connected to peers", "the bastion says no")
            for port in ports { try folder.write("", to: "broken-\(port)") }
            (try await folder.run(["health"] + flags)).expect(
                69, "the state of the cluster is unknown", "the bastion says no")
        }
    }

    @Test(
        "One that leads nowhere is quoted, and blamed neither on TLS nor on the quorum", arguments: ["http", "https"],
        ["exit", "cat >/dev/null"])
    func useless(scheme: String, then: String) async throws {
        let folder = try PlaybookFolder()
        try folder.write("echo open failed >&2; \(then)", to: "serve")
        try folder.write("socat -lf /dev/null TCP-LISTEN:$1,bind=127.0.0.1,fork 'EXEC:sh serve'", to: "forward")
        let ended = try await folder.run(
            "health", "--endpoints", "\(scheme)://etcd.test:2379", "--forward", "sh forward {local}")
        ended.expect(69, "port forward", "open failed")
        #expect(!"\(ended)".contains(/starts\s+with|rebuild|restore/))
    }

    @Test("One that detaches is started once")
    func detached() async throws {
        try await withEtcdCluster(.one) { cluster in
            let folder = try PlaybookFolder()
            try folder.write(
                "setsid socat TCP-LISTEN:$1,bind=127.0.0.1,fork TCP:127.0.0.1:$2 & echo $! >>processes; sleep 1",
                to: "forward")
            func processes() -> [Int32] {
                ((try? folder.read("processes")) ?? "").split(separator: "\n").compactMap { Int32($0) }
            }
            defer { for process in processes() { kill(process, SIGKILL) } }
            let follower = try await BuiltCommand.start(
                [
                    "follow", "--to", "place", "--state-dir", "state", "--endpoints", cluster.endpoints[0], "--forward",
                    "sh forward {local} {port}",
                ], folder: folder.path)
            try await eventually("a snapshot is stored") { (follower.output + follower.errors).contains(" stored, ") }
            try await Task.sleep(for: .seconds(3))
            await follower.kill()
            #expect(processes().count == 1)
        }
    }

    @Test(
        "It may listen only on IPv6",
        .enabled(if: readFile("/proc/net/if_inet6", limit: 1 << 20)?.contains(" lo") == true, "this needs IPv6"))
    func onIPv6() async throws {
        try await withEtcdCluster(.one) { cluster in
            let folder = try PlaybookFolder()
            let forward = "socat TCP6-LISTEN:{local},bind=[::1],fork TCP:{host}:{port}"
            (try await folder.run("health", "--endpoints", cluster.endpoints[0], "--forward", forward)).expect(0)
        }
    }

    @Test("A question at the terminal fails, with its cure")
    func question() async throws {
        let folder = try PlaybookFolder()
        try folder.write("read answer </dev/tty || echo no terminal >&2", to: "forward")
        let command = "$ETCD_PLAYBOOK health --endpoints etcd.test:2379 --forward 'sh forward {local}'"
        (try await folder.shell("script -qec \"\(command)\" /dev/null")).expect(69, "no terminal", "ssh-add")
    }

    @Test("A playbook cannot name it", arguments: ["forward: [touch, ran, \"{local}\"]", "statefulset: shop/etcd"])
    func playbook(setting: String) async throws {
        let folder = try PlaybookFolder()
        try folder.write("version: 2\nname: a\ncluster: {\(setting)}\nsteps: [{action: check-health}]\n", to: "a.yaml")
        (try await folder.run(["plan", "a.yaml", "--allow-command"])).expect(65, "unknown")
        #expect(!folder.names.contains("ran"))
    }
}
