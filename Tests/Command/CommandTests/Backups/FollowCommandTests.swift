import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

extension Command.Snapshots {
    @Test("A deleted key comes back from a followed cluster: follow, changes, export, restore")
    func follow() async throws {
        let endpoint = try TestCluster.current.endpoints[0]
        let follower = try await BuiltCommand.start(
            [
                "follow", "--to", "place", "--interval", "1s", "--endpoints", endpoint, "--state-dir", "state",
                "--metrics",
                "follow.prom",
            ], folder: folder.path)
        try await eventually("the first snapshot is stored") {
            try await folder.run("snapshot", "list", "place").output.contains("restorable ")
        }
        let (written, deleted) = try await withEtcdClient(TestCluster.current.clientConfiguration) { client in
            let written = try await client.put(PutRequest(key: "followed/a", value: "precious")).header.revision
            return (written, try await client.delete(DeleteRequest(key: "followed/a")).header.revision)
        }
        let changes = ["snapshot", "changes", "place", "followed/a", "--deletions"]
        try await eventually("the deletion is stored") {
            try await folder.run(changes).output.contains("--revision \(deleted - 1)")
        }
        (try await folder.run(changes + ["--since", "1h"])).expect(0, "--revision \(deleted - 1)")
        let later = try await folder.run(changes + ["--since", "2999-01-01T00:00:00Z"])
        #expect(later.code == 0 && !later.output.contains("followed/a"), "\(later.output)")
        for command in [["snapshot", "list", "place"], changes, changes + ["--since", "1h"]] {
            let json = try await folder.run(command + ["--format", "json"])
            #expect(try await JSONSchemaCheck.problems(in: [json.output], against: "report.schema.json") == [])
        }
        let export = try await folder.run(
            "snapshot", "export", "place", "--revision", "\(written)", "--prefix", "followed/", "--to", "back.json",
            "--format", "json")
        #expect(try await JSONSchemaCheck.problems(in: [export.output], against: "report.schema.json") == [])
        #expect(try folder.read("back.json").contains(#"{"key":"followed/a","value":"precious"}"#))
        let difference = try await folder.run(
            "diff", "place", "--revision", "\(written)", "--prefix", "followed/", "--endpoints", endpoint, "--values",
            "--format", "json")
        difference.expect(0, #""before": "precious""#, #""deleted": 1"#)
        #expect(try await JSONSchemaCheck.problems(in: [difference.output], against: "report.schema.json") == [])
        (try await folder.run("diff", "back.json", "place", "--prefix", "followed/")).expect(0, "- followed/a")
        (try await folder.run("diff", "nosuch.db", "back.json")).expect(66, "nosuch.db is neither a snapshot nor")
        (try await folder.run("snapshot", "export", "place", "--prefix", "followed/", "--to", "b.json")).expect(
            3, "place has no such key")
        (try await folder.run("snapshot", "restore", "place", "--revision", "\(written)", "--data-dir", "new")).expect(
            0, "Restored 1 member")
        (try await folder.run("snapshot", "verify", "place")).expect(0, "OK place:", "1 file, all OK")
        // A backup next to it is checked, too.
        try folder.write("no database", to: "place/nightly.db")
        (try await folder.run("snapshot", "verify", "place")).expect(1, "OK place:", "nightly.db", "1 of 2 files BAD")
        try FileManager.default.removeItem(atPath: folder.file("place/nightly.db"))
        (try await folder.run("snapshot", "verify", "place", "--revision", "\(written)")).expect(
            0, "revision \(written)")
        try folder.playbook("look", "  - {action: assert, with: {that: [\"len(cluster.members) == 1\"]}}")
        (try await folder.run(
            "rehearse", "look.yaml", "--snapshot", "place", "--revision", "\(written)", "--etcd",
            EtcdBinary.system.resolve(), "--members", "1"
        )).expect(0, "done")
        (try await folder.run("snapshot", "status", "place", "--revision", "\(deleted + 1000)")).expect(
            1, "is not stored in place")
        let second = try await folder.run(
            "follow", "--to", "place", "--endpoints", endpoint, "--state-dir", "state")
        second.expect(3, "another follow process on this host writes")
        follower.signal(SIGTERM)
        #expect(await follower.wait()?.code == 0, "\(follower.errors)")
        #expect(try folder.read("follow.prom").contains("etcd_playbook_follow_stored_until_timestamp_seconds{place="))
    }
}
