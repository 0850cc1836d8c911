import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

extension ShippedPlaybookRunTests {
    @Test("upgrade needs no operator if it has a command", .only(.v35, from: "3.5.2", before: "3.6"), .needs(.v351))
    func unattendedUpgrade() async throws {
        try await withEtcdCluster(.three(.v351)) { cluster in
            let hosts = try MemberHosts(cluster)
            try await hosts.serving { name in
                try await hosts.member(name).restart(etcd: EtcdRelease.v35.binary)
            } _: {
                let arguments = ["run", path("upgrade"), "--set", "to=\(EtcdRelease.v35.version)"] + hosts.input
                let run = try await hosts.tool(arguments)
                #expect(run.code == 0, "\(run.text)")
                #expect(try await hosts.tool(arguments).code == 0)
            }
            #expect(hosts.calls.sorted() == ["m1", "m2", "m3"] && hosts.fewestRunning >= 2)
        }
    }

    @Test(
        "Without a command, upgrade changes nothing, so it needs neither the lock nor a confirmation",
        .only(.v35, from: "3.5.2", before: "3.6"), .needs(.v351))
    func attendedUpgrade() async throws {
        try await withEtcdCluster(.three(.v351)) { cluster in
            let hosts = try MemberHosts(cluster)
            let plan = ["plan", path("upgrade"), "--detailed-exitcode", "--set", "to=\(EtcdRelease.v35.version)"]
            let attended = try await hosts.tool(plan)
            let unattended = try await hosts.tool(plan + hosts.input)
            #expect(attended.code == 0, "\(attended.text)")
            #expect(unattended.code == 2, "\(unattended.text)")
        }
    }

    @Test("add-member starts the member with a command, which gets its variables")
    func unattendedMember() async throws {
        try await withEtcdCluster(.one) { cluster in
            let hosts = try MemberHosts(cluster)
            let url = try cluster.freePeerURL()
            func run(_ name: String) async throws -> (code: Int32, text: String) {
                let inputs = ["--set", "name=\(name)", "--set", "peer_url=\(url)", "--confirm", "add-member"]
                return try await hosts.tool(["run", path("add-member")] + inputs + hosts.input)
            }
            let unsafe = try await run("a;b")
            #expect(unsafe.code == 3 && unsafe.text.contains("not safe in a command"), "\(unsafe.text)")
            try await hosts.serving { name in
                _ = try await cluster.addProcess(name: name, peerURL: url)
            } _: {
                let added = try await run("m2")
                #expect(added.code == 0, "\(added.text)")
                #expect(try await run("m2").code == 0)
            }
            #expect(hosts.calls == ["m2"] && hosts.variables.contains("ETCD_INITIAL_ADVERTISE_PEER_URLS=\(url)"))
        }
    }
}
