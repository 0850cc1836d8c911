import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

/// `rebuild` on loopback. Tests/Suites/Hosts tries it with ssh, systemd, TLS and Kubernetes.
@Suite("Rebuilding a cluster", .startsProcesses)
struct RebuildTests {
    private static let playbook = "\(DocumentedPage.root)/playbooks/rebuild.yaml"

    /// A refusal must come before anything is stopped.
    private func expectNoStop(_ hosts: RebuildHosts, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let changes = try hosts.calls.filter { $0.hasPrefix("stop") || $0.hasPrefix("install") }
        #expect(changes.isEmpty, sourceLocation: sourceLocation)
    }

    @Test("The plan shows the source, the loss and each command, and runs none")
    func plan() async throws {
        try await RebuildHosts.with(.three) { hosts in
            try await hosts.put("saved")
            try await hosts.save("b.db")
            let plan = try await hosts.rebuild("from=~/b.db", "go-back=true", "--dry-run")
            plan.expect(0, "b.db, revision 2, taken", "will be lost: every write after revision 2", "--confirm rebuild")
            for name in ["m1", "m2", "m3"] {
                for verb in ["check", "fetch", "send", "stop", "install"] {
                    plan.expect(0, "sh login.sh \(name) bash -s -- \(verb)")
                }
            }
            #expect(!plan.output.contains(/No cluster was contacted|cannot be undone|--against/), "\(plan)")
            let run = ["run", Self.playbook, "--set", "from=b.db", "--set", "go_back=true", "--set"]
            let own = run + ["command=[sh, login.sh, \"{name}\"]"]
            (try await hosts.tool(own + ["--confirm", "rebuild"])).expect(78, "--allow-command")
            (try await hosts.tool(["do", "rebuild"])).expect(65, "needs a command")
            (try await hosts.rebuild("from=b.db")).expect(3, "has a quorum and serves", "go-back=true")
            (try await hosts.rebuild("from=b.db", "go-back=true", "gone=m2")).expect(3, "m2 is listed as gone")
            (try await hosts.rebuild("from=b.db", "go-back=true", "gone=m9")).expect(3, "m9, which is not a member")
            #expect(try hosts.calls.isEmpty)
            let id = try await hosts.client { try await $0.memberList().header.clusterID }
            (try await hosts.tool(own + ["--set", "script=~/own.sh", "--yes", "--allow-command"])).expect(
                3, "the plan replaces the cluster", "A rebuild works on the hosts", "sources:", String(id, radix: 16))
            #expect(try hosts.calls.sorted() == ["check m1", "check m2", "check m3"])
        }
    }

    @Test("Members that only need their network, or a start, are not rebuilt")
    func repairable() async throws {
        var options = ClusterOptions.threeElecting
        options.proxiesPeers = true
        try await RebuildHosts.with(options) { hosts in
            let members = hosts.cluster.members
            await members[2].kill()
            try hosts.cluster.isolate(members[0])
            for member in members.prefix(2) {
                try await eventually("there is no leader") { try await member.metric("etcd_server_has_leader") == 0 }
            }
            (try await hosts.rebuild()).expect(3, "etcd runs on m1, m2", "repair the network")
            await members[1].kill()
            (try await hosts.rebuild()).expect(3, "start etcd on m2, m3, which recovers the cluster without data")
            try expectNoStop(hosts)
        }
    }

    @Test("After two hosts are lost, the survivor is rebuilt once they are named, it has space, and its disk is read")
    func survivor() async throws {
        try await RebuildHosts.with(.threeElecting) { hosts in
            try await hosts.put("written")
            let members = hosts.cluster.members
            for member in members.dropFirst() {
                await member.kill()
                try hosts.folder.write("", to: "silent-\(member.name)")
            }
            try await eventually("there is no leader") { try await members[0].metric("etcd_server_has_leader") == 0 }
            (try await hosts.rebuild()).expect(3, "not every host responds", "gone=m2,m3")
            try hosts.folder.write("", to: "full-m1")
            (try await hosts.rebuild("gone=m2,m3")).expect(3, "m1 has 1KiB free")
            try expectNoStop(hosts)
            unlink(hosts.folder.file("full-m1"))
            try hosts.folder.write("", to: "calls")
            (try await hosts.rebuild("gone=m2,m3")).expect(0, "proven on m1:", "member.before-")
            #expect(
                try hosts.calls == ["check", "fetch", "check", "stop", "fetch", "send", "install"].map { "\($0) m1" })
            try await hosts.expectKeys(["written"])
            #expect(try await hosts.client { try await $0.memberList().members.map(\.name) } == ["m1"])
        }
    }

    @Test("A corrupt source is found before a member is stopped")
    func corruptSource() async throws {
        try await RebuildHosts.with(.one) { hosts in
            try await hosts.save("b.db")
            var bytes = try Data(contentsOf: URL(filePath: hosts.folder.file("b.db")))
            bytes[bytes.count - 1] ^= 1
            try bytes.write(to: URL(filePath: hosts.folder.file("b.db")))
            (try await hosts.rebuild("from=b.db", "go-back=true")).expect(1, "does not match the checksum")
            try await hosts.destroy(keeping: 1)
            try hosts.corrupt(hosts.cluster.members[0])
            (try await hosts.rebuild(hosts.initialCluster)).expect(3, "no host has usable data")
            try expectNoStop(hosts)
        }
    }

    @Test("An encrypted backup goes to new hosts, with its users and leases, and a higher revision")
    func newHosts() async throws {
        try await RebuildHosts.with(.one) { old in
            let lease = try await old.client { client in
                let lease = try await client.leaseGrant(ttl: 3600).id
                try await client.put(PutRequest(key: "held", value: "", lease: lease))
                try await client.userAdd("root", password: CommandScene.password)
                try await client.userGrantRole("root", role: "root")
                try await client.authEnable()
                return lease
            }
            let login = ["ETCDCTL_USER": "root", "ETCDCTL_PASSWORD": CommandScene.password]
            let save = ["snapshot", "save", "b.age", "encrypt-for=\(CommandScene.recipient)"]
            (try await old.tool(save, adding: login)).expect(0)
            try await RebuildHosts.with(.threeElecting) { new in
                try await new.destroy()
                try new.folder.write(CommandScene.ageKey + "\n", to: "age.key")
                let run = try await new.rebuild(
                    "from=\(old.folder.file("b.age"))", "decrypt-with={file: age.key}", new.initialCluster,
                    adding: login)
                run.expect(0, "proven on m1, m2, m3", "1 key, 1 user, 1 lease")
                #expect(!"\(run)".contains(CommandScene.password) && !"\(run)".contains(CommandScene.ageKey))
                var configuration = new.cluster.clientConfiguration
                configuration.username = "root"
                configuration.password = CommandScene.password
                try await withEtcdClient(configuration) { client in
                    let found = try await client.get(prefix: "")
                    #expect(
                        found.keyValues.map(\.lease) == [lease]
                            && (1_000_000_000_000..<100_000_000_000_000).contains(found.header.revision))
                    #expect(try await client.leaseTimeToLive(lease).grantedTTL == 3600)
                }
                await #expect(throws: EtcdError.self) { try await new.client { try await $0.get(prefix: "") } }
            }
        }
    }

    @Test("A cluster that serves goes back to a point in time, and both ways in the report undo that")
    func goingBack() async throws {
        try await RebuildHosts.with(.one) { hosts in
            let follower = try await BuiltCommand.start(
                ["follow", "--to", "followed", "--interval", "1s"], environment: hosts.environment,
                folder: hosts.folder.path)
            try await eventually("a snapshot is stored") { (follower.output + follower.errors).contains(" stored, ") }
            for key in ["early", "late"] {
                try await hosts.put(key)
                try await eventually("\(key) is stored") {
                    try await hosts.tool(["snapshot", "changes", "followed", key]).output.contains("written")
                }
                if key == "early" {
                    try hosts.folder.write("\(Timestamp.now())", to: "time")
                    try await Task.sleep(for: .seconds(2))
                }
            }
            follower.signal(SIGTERM)
            _ = await follower.wait()
            let time = try hosts.folder.read("time")
            (try await hosts.rebuild("from=followed", "at=\(time)", "go-back=true")).expect(
                0, "revision 2", "has adopted the backups")
            try await hosts.expectKeys(["early"])

            let member = hosts.cluster.members[0]
            let saved = try #require(hosts.folder.names.first { $0.hasPrefix("before-rebuild-") })
            await member.kill()
            let kept = try #require(try hosts.kept(by: member).first)
            let data = member.dataDirectory + "/member"
            try FileManager.default.removeItem(atPath: data)
            try FileManager.default.moveItem(atPath: kept, toPath: data)
            try await member.start()
            try await hosts.expectKeys(["early", "late"])

            try await hosts.put("latest")
            (try await hosts.rebuild("from=\(saved)", "go-back=true")).expect(0)
            try await hosts.expectKeys(["early", "late"])
        }
    }

    @Test("A cluster goes back to its encrypted backup, and no plain snapshot is left")
    func encryptedWayBack() async throws {
        try await RebuildHosts.with(.one) { hosts in
            let key = "AGE-SECRET-KEY-1NZTLNRTPE8ZQY9P9SZNCX244D93H5PFU2FZDV6WZ2V9UNM2SSFQSXSSMHU"
            let backup = [
                "run", "backup", "--set", "encrypt_for=age1rpc8clehpy43aa9zsakqlwfmr3l824u509e39838kytqhe8vnyastmftag",
            ]
            try await hosts.put("early")
            (try await hosts.tool(backup)).expect(0)
            try await hosts.put("late")
            let back = try await hosts.rebuild(
                "from=backups", "go-back=true", "decrypt-with={env: KEY}", adding: ["KEY": key])
            back.expect(0)
            try await hosts.expectKeys(["early"])
            let next = try await hosts.tool(backup + ["--quiet", "--fail-on-attention"])
            next.expect(0)

            let saved = try #require(hosts.folder.names.first { $0.hasPrefix("before-rebuild-") })
            (try await hosts.folder.shell("head -c 21 \(saved)")).expect(0, "age-encryption.org/v1")
            let forward = try await hosts.rebuild(
                "from=\(saved)", "go-back=true", "decrypt-with={env: KEY}", adding: ["KEY": key])
            // The file was named, so only the operator knows which directory has the backups.
            forward.expect(0, "snapshot adopt")
            #expect(!forward.says("other-cluster-backups"), "\(forward)")
            try await hosts.expectKeys(["early", "late"])
        }
    }

    @Test("A member that the backup lists without a name may be a voter, so it is not left out silently")
    func unnamedMember() async throws {
        try await RebuildHosts.with(.one) { hosts in
            let url = try hosts.cluster.freePeerURL()
            try await hosts.client { _ = try await $0.memberAdd(peerURLs: [url], isLearner: true) }
            try await hosts.put("saved")
            try await hosts.save("b.db")
            try await hosts.destroy()
            (try await hosts.rebuild("from=b.db")).expect(3, "the hosts are unknown", "NAME=\(url)")
            (try await hosts.rebuild("from=b.db", hosts.initialCluster)).expect(3, "also has the member at \(url)")
            (try await hosts.rebuild("from=b.db", hosts.initialCluster, "gone=m2")).expect(0)
            try await hosts.expectKeys(["saved"])
        }
    }

    @Test("A script that installs to the wrong path fails the run, and leaves no empty cluster")
    func wrongPath() async throws {
        try await RebuildHosts.with(.one) { hosts in
            try await hosts.put("saved")
            try await hosts.save("b.db")
            try hosts.folder.write(hosts.folder.file("wrong"), to: "data-m1")
            (try await hosts.rebuild("from=b.db", "go-back=true")).expect(3, "no etcd process uses")
            try await hosts.destroy()
            (try await hosts.rebuild("from=b.db")).expect(1, "is not running with the new data")
            #expect(!hosts.cluster.members[0].isRunning)
        }
    }

    @Test("resume does not replace a cluster that was repaired after the interruption")
    func repairedMeanwhile() async throws {
        try await RebuildHosts.with(.one) { hosts in
            try await hosts.save("b.db")
            try await hosts.destroy(keeping: 1)
            let script = try hosts.folder.read("own.sh")
            try hosts.folder.write(script + "\nstop_etcd() { false; }", to: "own.sh")
            (try await hosts.rebuild("from=b.db", "even-if-repairable=true")).expect(5)
            try hosts.folder.write(script, to: "own.sh")
            try await hosts.cluster.members[0].start()
            try await hosts.put("repaired")
            (try await hosts.resume()).expect(4, "has a quorum and serves")
            try await hosts.expectKeys(["repaired"])
        }
    }

    @Test("resume does not replace a cluster that a later run has rebuilt")
    func obsoleteRun() async throws {
        try await RebuildHosts.with(.one) { hosts in
            try await hosts.save("b.db")
            let script = try hosts.folder.read("own.sh")
            let runs = hosts.folder.file("state/etcd-playbook/runs")
            let earlier = Set((try? namesInFolder(runs)) ?? [])
            try hosts.folder.write(script + "\nstop_etcd() { false; }", to: "own.sh")
            (try await hosts.rebuild("from=b.db", "go-back=true")).expect(5, "start etcd to keep the old data")
            let journal = try #require(
                try namesInFolder(runs).first { !earlier.contains($0) && !$0.hasSuffix(".yaml") })
            try hosts.folder.write(script, to: "own.sh")
            // Runs are told apart by the second in which they began.
            try await Task.sleep(for: .seconds(1))
            (try await hosts.rebuild("from=b.db", "go-back=true")).expect(0)
            try await hosts.put("precious")
            let id = String(journal.prefix { $0 != "." })
            (try await hosts.tool(["resume", id, "--confirm", "rebuild"])).expect(4, "was rebuilt by another run")
            try await hosts.expectKeys(["precious"])
        }
    }

    @Test("A peer URL with another scheme or port than the member's settings is refused")
    func wrongPeerURL() async throws {
        try await RebuildHosts.with(.one) { hosts in
            try await hosts.save("b.db")
            try await hosts.destroy()
            let script = try hosts.folder.read("own.sh")
            let url = hosts.cluster.members[0].peerURL
            try hosts.folder.write(script.replacing("locate() {", with: "locate() { peers=\(url);"), to: "own.sh")
            let secure = hosts.initialCluster.replacing("http:", with: "https:")
            (try await hosts.rebuild("from=b.db", secure)).expect(3, "is configured for \(url)")
            try expectNoStop(hosts)
            (try await hosts.rebuild("from=b.db", hosts.initialCluster)).expect(0)
        }
    }

    @Test("rehearse drills the shipped playbook on a copy, and reports the time of the recovery")
    func rehearsal() async throws {
        try await RebuildHosts.with(.one) { hosts in
            try await hosts.put("saved")
            try await hosts.save("b.db")
            let pid = hosts.cluster.members[0].pid
            for source in ["from=b.db", "from="] {
                let ended = try await hosts.tool([
                    "rehearse", Self.playbook, "--snapshot", "b.db", "--set", source, "--set",
                    "command=[sh, login.sh, \"{name}\"]", "--format", "json",
                ])
                ended.expect(0, "proven on")
                let record = try JSONDecoder().decode(RunRecord.self, from: Data(ended.output.utf8))
                #expect(record.rehearsal?.recoverySeconds == (try #require(record.steps.first?.seconds)))
            }
            #expect(try hosts.calls.isEmpty && hosts.cluster.members[0].pid == pid)
        }
    }

    @Test("Killed at any line of its journal, it is finished by resume, which keeps the writes to the new cluster")
    func everyLine() async throws {
        try await RebuildHosts.with(.threeElecting) { hosts in
            let killer = try await LineKiller(in: hosts.folder)
            let members = hosts.cluster.members
            let runs = hosts.folder.file("state/etcd-playbook/runs")
            var written = ["first"]
            try await hosts.put("first")
            try await hosts.destroy(keeping: 1)
            (try await hosts.rebuild(hosts.initialCluster)).expect(0)
            let journal = try #require(try FileManager.default.contentsOfDirectory(atPath: runs).first)
            let lines = try String(contentsOfFile: "\(runs)/\(journal)", encoding: .utf8).split(separator: "\n")
            // The journal appears with its second line. Before a line, the work that it would report is done.
            for line in 3...lines.count where Repetitions.includes(line: lines.count - line + 3) {
                for side in Repetitions.first(1, of: [LineKiller.Side.before, .after])
                where side == .before || line < lines.count {
                    try await hosts.destroy(keeping: 1)
                    for path in try hosts.kept(by: members[0]) + [runs] {
                        try FileManager.default.removeItem(atPath: path)
                    }
                    // The killer also counts the playbook that `do` writes beside the journal.
                    let died = try await hosts.rebuild(hosts.initialCluster, adding: killer.environment(side, line + 1))
                    #expect(died.code == nil, "\(died)")
                    if members.allSatisfy(\.isRunning) {
                        written.append("\(side)-\(line)")
                        try await hosts.put("\(side)-\(line)")
                    }
                    (try await hosts.resume()).expect(0)
                    try await hosts.expectKeys(written)
                    #expect(try members.allSatisfy(\.isRunning) && hosts.kept(by: members[0]).count == 1)
                }
            }
            #expect(written.count > 1, "no kill came after the switch")
        }
    }
}
