import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

/// The situations in which a loop over the members loses the quorum, or reports a false success.
@Suite("Restarts with a command", .startsProcesses)
struct RestartTests {
    @Test("Each member is restarted once, the leader last, and the report shows it")
    func plain() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            let leader = try await cluster.leader().name
            let plan = try await hosts.restart("--dry-run")
            #expect(plan.code == 0 && plan.text.contains("host.sh \(leader)") && hosts.calls == [], "\(plan.text)")
            #expect(plan.text.contains(/Failure tolerance 0 .*: 2 of 3 voters available/), "\(plan.text)")
            try await hosts.serving(hosts.restartProcess) {
                let run = try await hosts.tool(
                    ["do", "restart", "--report", "html=run.html", "--report", "json=run.json", "--"] + hosts.command,
                    adding: ["AWS_SECRET_ACCESS_KEY": "of-the-store", "KUBECONFIG": "kept"])
                #expect(run.code == 0, "\(run.text)")
                let heir = try await cluster.leader().name
                #expect(run.text.matches(of: /leader: m. \S+ (m.)/).last?.1 == heir[...], "\(run.text)")
            }
            #expect(hosts.calls.sorted() == ["m1", "m2", "m3"] && hosts.calls.last == leader)
            #expect(hosts.fewestRunning >= 2)
            #expect(hosts.variables.contains("KUBECONFIG=kept") && !hosts.variables.contains("of-the-store"))
            let page = try #require(readFile(hosts.folder.file("run.html"), limit: 1 << 20))
            #expect(
                page.ranges(of: "class=\"bar away\"").count == 3 && page.ranges(of: "class=\"bar leads\"").count >= 2)
            let report = try #require(readFile(hosts.folder.file("run.json"), limit: 1 << 20))
            #expect(try await JSONSchemaCheck.problems(in: [report], against: "report.schema.json") == [])
        }
    }

    @Test("A command that returns before etcd stops takes no second member away")
    func returnsEarly() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster, waits: false)
            try await hosts.serving { name in
                try await Task.sleep(for: .seconds(5))
                try await hosts.member(name).terminate()
                try await Task.sleep(for: .seconds(2))
                try await hosts.member(name).start()
            } _: {
                let run = try await hosts.restart()
                #expect(run.code == 0 && cluster.members.allSatisfy(\.isRunning), "\(run.text)")
            }
            #expect(hosts.calls.count == 3 && hosts.fewestRunning >= 2)
        }
    }

    @Test("A reboot that kills etcd has worked, although its command ends with 255")
    func reboot() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster, waits: false, ending: "echo closed by remote host; exit 255")
            try await hosts.serving { name in
                #expect(try await !hosts.member(name).isLeader())
                try await hosts.member(name).kill()
                // The host boots.
                try await Task.sleep(for: .seconds(7))
                try await hosts.member(name).start()
            } _: {
                let run = try await hosts.restart()
                #expect(run.code == 0 && run.text.contains("exit code 255: closed by remote host"), "\(run.text)")
            }
            #expect(hosts.calls.count == 3 && hosts.fewestRunning >= 2)
        }
    }

    @Test("A member that a package has restarted is not back before the reboot that follows")
    func patchAndReboot() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(
                cluster, waits: false, ending: "until [ -e patched ]; do sleep 0.1; done; exit 255")
            let member = try await cluster.followers()[0]
            try await hosts.serving { name in
                try await hosts.restartProcess(name)
                try await member.waitUntilHealthy()
                try writeFile(hosts.folder.file("patched"), [])
                // Other services stop first.
                try await Task.sleep(for: .seconds(8))
                await member.terminate()
                try writeFile(hosts.folder.file("rebooted"), [])
                try await member.start()
            } _: {
                let run = try await hosts.restart("members=\(member.name)")
                #expect(run.code == 0 && isRegularFile(hosts.folder.file("rebooted")), "\(run.text)")
                // Its output is shown before the step ends.
                #expect(run.text.contains(/: its command ended with exit code 255.* restart: succeeded/), "\(run.text)")
            }
        }
    }

    @Test("A member that comes back as a cluster of its own fails the step for good")
    func forcesNewCluster() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            let member = try await cluster.followers()[0]
            let run = Task { try await hosts.restart("members=\(member.name)") }
            try await eventually("the command runs") { isRegularFile(hosts.folder.file("ask-\(member.name)")) }
            try await member.restart(extraArguments: ["--force-new-cluster"])
            try FileManager.default.removeItem(atPath: hosts.folder.file("ask-\(member.name)"))
            let (code, text) = try await run.value
            #expect(code == 1 && text.contains("--force-new-cluster") && !text.contains("To resume"), "\(text)")
            let resumed = try await hosts.tool(["resume", "--endpoints", member.clientURL])
            #expect(resumed.code == 1 && resumed.text.contains("a separate cluster"), "\(resumed.text)")
        }
    }

    @Test("While a member is down, only that member is restarted")
    func oneIsDown() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            let down = try await cluster.followers()[0]
            await down.kill()
            try await hosts.serving(hosts.restartProcess) {
                let all = try await hosts.restart()
                #expect(
                    all.code == 3 && all.text.contains("Restarting another member now") && hosts.calls == [],
                    "\(all.text)")
                let repair = try await hosts.restart("members=\(down.name)")
                #expect(repair.code == 0 && hosts.calls == [down.name], "\(repair.text)")
            }
            #expect(await down.isHealthy() && hosts.fewestRunning >= 2)
        }
    }

    @Test("Runs on all hosts at once take turns, and one that does not wait is locked out")
    func atTheSameTime() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            try await hosts.serving { name in
                if hosts.calls.count == 1 {
                    let second = try await hosts.restart()
                    #expect(second.code == 75, "\(second.text)")
                }
                try await hosts.member(name).terminate()
                try await Task.sleep(for: .seconds(3))
                try await hosts.member(name).start()
            } _: {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for (index, member) in cluster.members.enumerated() {
                        group.addTask {
                            // The last one starts while a member is down.
                            try await eventually("a member is down", within: .seconds(200)) {
                                index < 2 || hosts.fewestRunning < 3
                            }
                            let run = try await hosts.restart("members=\(member.name)", "--lock-timeout", "30m")
                            #expect(run.code == 0, "\(run.text)")
                        }
                    }
                    try await group.waitForAll()
                }
            }
            #expect(hosts.calls.sorted() == ["m1", "m2", "m3"] && hosts.fewestRunning >= 2)
        }
    }

    @Test("A command that does nothing stops the run at the first member, and the lock remains")
    func doesNothing() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster, waits: false)
            let run = try await hosts.restart("member-timeout=3s")
            #expect(run.code == 5 && run.text.contains("was not restarted within 3s"), "\(run.text)")
            let other = try await hosts.restart()
            #expect(other.code == 75, "\(other.text)")
            let id = try #require(run.text.firstMatch(of: /resume (2\S+)/)?.1)
            let resumed = try await hosts.tool(["resume", String(id)])
            #expect(resumed.code == 5 && resumed.text.contains("--assume") && hosts.calls.count == 1, "\(resumed.text)")
        }
    }

    @Test("A command that fails, or does not exist, has restarted nothing")
    func fails() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster, waits: false, ending: "echo no route to host >&2; exit 1")
            let run = try await hosts.restart("member-timeout=3s")
            #expect(run.code == 1 && run.text.contains("exit code 1: no route to host"), "\(run.text)")
            #expect(run.text.contains("The cluster is unchanged") && hosts.calls.count == 1, "\(run.text)")
            let planned = try await hosts.tool(["do", "restart", "--dry-run", "--", "no-such-program", "{name}"])
            #expect(planned.code == 0 && planned.text.contains("no-such-program was not found"), "\(planned.text)")
            #expect(!run.text.contains("was not found on this host"))
            let missing = try await hosts.tool(["do", "restart", "--", "no-such-program", "{name}"])
            #expect(missing.code == 1 && missing.text.contains("no-such-program cannot be started"), "\(missing.text)")
            #expect(try await hosts.tool(["do", "restart", "--"] + hosts.command + ["--dry-run"]).code == 64)
            let same = try await hosts.tool(["do", "restart", "--", "true", "{host}"])
            #expect(same.code == 3 && same.text.contains("would get the same command: true 127.0.0.1"), "\(same.text)")
        }
    }

    @Test("After ssh has lost its connection, a restart may still follow, so the lock remains")
    func lostConnection() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster, waits: false, ending: "exit 255")
            let run = try await hosts.restart("member-timeout=3s")
            #expect(run.code == 5 && run.text.contains("--assume undone"), "\(run.text)")
            #expect(try await hosts.restart().code == 75 && hosts.calls.count == 1)
        }
    }

    @Test("Through one forwarded port, a dead member is back when the others hear from it")
    func deadMemberOutOfReach() async throws {
        try await withEtcdCluster(.three) { cluster in
            // Nothing listens there.
            @Sendable func hidden(_ name: String) -> [String] {
                ["--advertise-client-urls=http://127.0.0.1:\(name.suffix(1))"]
            }
            for member in cluster.members { try await member.restart(extraArguments: hidden(member.name)) }
            let leader = try await cluster.leader()
            let dead = try await cluster.followers()[0]
            await dead.kill()
            let hosts = try MemberHosts(cluster)
            try await hosts.serving { name in
                try await hosts.member(name).restart(extraArguments: hidden(name))
            } _: {
                let run = try await hosts.tool(
                    ["do", "restart", "members=\(dead.name)", "--endpoints", leader.clientURL, "--"] + hosts.command)
                #expect(run.code == 0 && hosts.calls == [dead.name], "\(run.text)")
            }
        }
    }

    @Test(
        "If ssh has never connected, the restart has failed, and the lock is free",
        arguments: [
            "ssh: connect to host m1 port 22: Connection refused",
            String(repeating: "Permission denied, please try again.\r\n", count: 2)
                + "op@m1: Permission denied (publickey,password).",
        ])
    func refusedConnection(error: String) async throws {
        try await withEtcdCluster(.three) { cluster in
            let refusal = "echo '\(error)' >&2; exit 255"
            let hosts = try MemberHosts(cluster, waits: false, ending: refusal)
            let member = try await cluster.followers()[0]
            for _ in 0..<2 {
                let run = try await hosts.restart("members=\(member.name)", "member-timeout=3s")
                #expect(run.code == 1 && run.text.contains("was not restarted"), "\(run.text)")
            }
        }
    }

    @Test("If another member restarts while the member is down, the outcome is unknown")
    func otherWhileDown() async throws {
        try await withEtcdCluster(.five) { cluster in
            let hosts = try MemberHosts(cluster)
            let followers = try await cluster.followers()
            try await hosts.serving { name in
                try await hosts.member(name).terminate()
                try await hosts.restartProcess(followers[1].name)
            } _: {
                let run = try await hosts.restart("members=\(followers[0].name)", "member-timeout=20s")
                #expect(run.code == 5 && run.text.contains("did not come back"), "\(run.text)")
            }
        }
    }

    @Test("A command that reaches the wrong host stops the run, and resume does not skip its member")
    func wrongHost() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            let leader = try await cluster.leader().name
            try await hosts.serving { name in
                try await hosts.restartProcess(hosts.calls.count == 1 ? leader : name)
            } _: {
                let run = try await hosts.restart()
                #expect(run.code == 1 && run.text.contains("has restarted instead of"), "\(run.text)")
                #expect(!run.text.contains("The cluster is unchanged") && hosts.calls.count == 1, "\(run.text)")
                let resumed = try await hosts.tool(["resume"])
                #expect(resumed.code == 0, "\(resumed.text)")
            }
            #expect(hosts.calls.dropFirst().sorted() == ["m1", "m2", "m3"] && hosts.fewestRunning >= 2)
        }
    }

    @Test("If etcd does not start, the others are untouched, and resume continues after the repair")
    func doesNotStart() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            try await hosts.serving { name in
                if hosts.calls.count == 1 {
                    try await hosts.member(name).terminate()
                } else {
                    try await hosts.restartProcess(name)
                }
            } _: {
                let run = try await hosts.restart("member-timeout=20s")
                #expect(run.code == 5 && run.text.contains("did not come back within 20s"), "\(run.text)")
                try #require(hosts.calls.count == 1)
                try await hosts.member(hosts.calls[0]).start()
                let resumed = try await hosts.tool(["resume"])
                #expect(resumed.code == 0, "\(resumed.text)")
            }
            #expect(hosts.calls.sorted() == ["m1", "m2", "m3"] && hosts.fewestRunning >= 2)
        }
    }

    @Test("The command outlives the tool, and resume does not run it again", arguments: [SIGKILL, SIGINT])
    func interrupted(signal: Int32) async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster, ending: "echo more; echo \"$1\" >> ended")
            let tool = try await BuiltCommand.start(
                ["do", "restart", "--"] + hosts.command, environment: hosts.environment)
            try await hosts.serving { name in
                try await hosts.member(name).terminate()
                if hosts.calls.count == 1 {
                    tool.signal(signal)
                    try await Task.sleep(for: .seconds(2))
                }
                try await hosts.member(name).start()
            } _: {
                let status = await tool.wait(within: .seconds(240))
                #expect(
                    status == (signal == SIGINT ? .exited(130) : .signalled(SIGKILL)), "\(tool.output)\(tool.errors)")
                #expect(hosts.calls.count == 1 && (signal == SIGKILL || tool.output.contains("was restarted")))
                let resumed = try await hosts.tool(["resume"])
                #expect(resumed.code == 0, "\(resumed.text)")
            }
            #expect(hosts.calls.sorted() == ["m1", "m2", "m3"] && hosts.fewestRunning >= 2)
            #expect(readFile(hosts.folder.file("ended"), limit: 100)?.split(separator: "\n").count == 3)
        }
    }

    @Test("After a kill, resume waits for the stay of a member that has restarted in the meantime")
    func stayAfterResume() async throws {
        try await withEtcdCluster(.three) { cluster in
            let hosts = try MemberHosts(cluster)
            let member = try await cluster.followers()[0]
            let tool = try await BuiltCommand.start(
                ["do", "restart", "members=\(member.name)", "stay-up=6s", "--"] + hosts.command,
                environment: hosts.environment)
            try await hosts.serving { name in
                tool.signal(SIGKILL)
                try await hosts.restartProcess(name)
                try writeFile(hosts.folder.file("restarted"), [])
            } _: {
                try await eventually("it has restarted") { isRegularFile(hosts.folder.file("restarted")) }
                try await member.waitUntilHealthy()
                let resumed = try await hosts.tool(["resume", "--events", hosts.folder.file("events")])
                #expect(resumed.code == 0 && hosts.calls.count == 1, "\(resumed.text)")
                #expect(readFile(hosts.folder.file("events"), limit: 1 << 20)?.contains("to stay up for 6s") == true)
            }
        }
    }

    @Test("A user who may only read can lead an operator through a restart, and is told that there is no lock")
    func onlyReading() async throws {
        try await withEtcdCluster(.one) { cluster in
            let hosts = try MemberHosts(cluster)
            for action in [
                ["user-add", "user=reader", "password={env: P}"], ["auth-enable", "root-password={env: P}"],
            ] {
                let run = try await hosts.tool(["do"] + action, adding: ["P": "a-long-password"])
                try #require(run.code == 0, "\(run.text)")
            }
            let tool = try await BuiltCommand.start(
                ["do", "restart", "allow-downtime=true"],
                environment: hosts.environment.merging(["ETCDCTL_USER": "reader:a-long-password"]) { $1 })
            try await eventually("the run asks, or has ended") {
                tool.errors.contains("Restart etcd on the host of m1") || tool.status != nil
            }
            try await hosts.restartProcess("m1")
            #expect(await tool.wait() == .exited(0), "\(tool.output)\(tool.errors)")
            #expect(tool.errors.contains("other runs are not locked out"), "\(tool.output)")
        }
    }

    @Test("The only member needs allow-downtime, and the lock outlasts its absence")
    func onlyMember() async throws {
        try await withEtcdCluster(.one) { cluster in
            let hosts = try MemberHosts(cluster)
            #expect(try await hosts.restart().code == 3)
            let steps = """
                version: 2
                name: one
                lock: {ttl: 5s}
                steps:
                  - {action: restart, with: {allow-downtime: true, command: \(hosts.command)}}
                  - {action: put, with: {key: after, value: x}}
                """
            try steps.write(toFile: hosts.folder.file("one.yaml"), atomically: true, encoding: .utf8)
            let forbidden = try await hosts.tool(["run", "one.yaml"])
            #expect(forbidden.code == 78 && forbidden.text.contains("--allow-command"), "\(forbidden.text)")
            #expect(try await hosts.tool(["plan", "one.yaml", "--out", "one.plan"]).code == 0)
            let rehearsed = try await hosts.tool(["rehearse", "one.yaml"])
            #expect(rehearsed.code == 0 && rehearsed.text.contains("was restarted"), "\(rehearsed.text)")
            #expect(hosts.calls == [])
            try await hosts.serving { name in
                try await hosts.member(name).terminate()
                try await Task.sleep(for: .seconds(8))
                try await hosts.member(name).start()
            } _: {
                let run = try await hosts.tool(["run", "one.plan", "--allow-command"])
                #expect(run.code == 0 && !run.text.contains("lock was lost"), "\(run.text)")
            }
        }
    }
}
