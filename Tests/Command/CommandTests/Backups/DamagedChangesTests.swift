import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    @Suite("A damaged file with changes", .cluster(.one))
    struct DamagedChanges {
        @Test("It stops a search only if the newest moment needs it, and no value from before it comes back")
        func search() async throws {
            let folder = try PlaybookFolder()
            let cluster = try TestCluster.current
            let reach = ["--endpoints", cluster.endpoints[0]]
            func changes() async throws -> Ended {
                try await folder.run("snapshot", "changes", "place", "--prefix", "d/")
            }
            /// Follows the cluster until it has a further snapshot, and until each of these keys is deleted and stored.
            func follow(_ client: EtcdClient, snapshots: Int, deleting keys: [String]) async throws {
                let follower = try await BuiltCommand.start(
                    ["follow", "--to", "place", "--interval", "1s", "--state-dir", "state"] + reach, folder: folder.path
                )
                try await eventually("the snapshot is stored") {
                    try await folder.shell("ls place/*/snapshots/*").output.split(separator: "\n").count >= snapshots
                }
                for key in keys {
                    try await client.put(key, "value")
                    try await client.delete(DeleteRequest(key: key))
                    try await eventually("the deletion is stored") {
                        try await folder.run("snapshot", "changes", "place", key, "--deletions").output.contains(
                            "--revision")
                    }
                }
                follower.signal(SIGTERM)
                _ = await follower.wait()
            }
            try await withEtcdClient(cluster.clientConfiguration) { client in
                try await follow(client, snapshots: 1, deleting: ["d/before", "d/within"])
                let stored = try await client.put(PutRequest(key: "late", value: "1")).header.revision - 1
                (try await folder.run("snapshot", "changes", "place", "late"))
                    .expect(0, "No such change is stored. The backup ends at revision \(stored);")
                (try await folder.shell(
                    "truncate -s 40 $(ls place/*/log/* | awk -F[/-] '$(NF-2) <= $(NF-1)' | tail -n 1)")).expect(0)
                (try await changes()).expect(1, "corrupt")
                // After a gap, the follower takes a snapshot.
                try await client.put("other", "1")
                let newest = try await client.put(PutRequest(key: "other", value: "2")).header.revision
                _ = try await client.compact(CompactRequest(revision: newest))
                // By their names, the files so far are a year old.
                (try await folder.shell(
                    "year=$(date -u +%Y); for file in place/*/*/*; do "
                        + "mv $file $(echo $file | sed \"s/-$year\\([^/]*Z[^/]*\\)$/-$((year - 1))\\1/\"); done"
                )).expect(0)
                try await follow(client, snapshots: 2, deleting: ["d/after"])
                (try await changes()).expect(0, "its changes are left out", "d/before", "d/after")
                // A search goes back only as far as it must.
                let recent = try await folder.run(["undelete", "d/after", "--from", "place", "--dry-run"] + reach)
                recent.expect(0, "d/after")
                #expect(!recent.errors.contains("left out"), "\(recent.errors)")
                (try await folder.run(["undelete", "d/before", "--from", "place", "--dry-run"] + reach))
                    .expect(0, "its changes are left out", "d/before")
                (try await folder.run(["undelete", "--prefix", "d/", "--from", "place", "--yes"] + reach))
                    .expect(3, "its changes are left out", "d/before", "d/after", "several incidents")
                (try await folder.run(["undelete", "--prefix", "d/a", "--from", "place", "--yes"] + reach))
                    .expect(0, "its changes are left out")
                #expect(try await client.get(prefix: "d/").keyValues.map(\.keyText) == ["d/after"])
            }
        }
    }
}
