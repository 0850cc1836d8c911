import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    /// The commands on pages of `docs/`, from their `sh` blocks. `shell` blocks need other hosts or root, and are not run.
    @Suite("Documented commands", .startsProcesses)
    struct Documented {
        private static let pages = DocumentedPage.all.filter { (try? DocumentedPage($0).blocks("sh").isEmpty) == false }

        @Test("Every command of a page succeeds, in its order", .serialized, arguments: pages)
        func page(_ name: String) async throws {
            let page = try DocumentedPage(name)
            let folder = try PlaybookFolder()
            try FileManager.default.copyItem(
                atPath: "\(DocumentedPage.root)/playbooks", toPath: folder.file("playbooks"))
            // The first line of such a file is a comment with its name.
            for block in page.blocks("yaml") {
                guard let match = try /# (\S+\.yaml)\n/.prefixMatch(in: block) else { continue }
                try folder.write(block, to: String(match.output.1))
            }
            let script = page.blocks("sh").joined().replacing("/var/backups/etcd", with: "followed")
            try #require(!script.contains("://"), "a command that a test runs names no server")
            try await withEtcdCluster(.three) { cluster in
                let setting =
                    "export ETCDCTL_ENDPOINTS=\(cluster.endpoints.joined(separator: ",")) XDG_STATE_HOME=$PWD/state "
                    + "PATH=\"${ETCD_PLAYBOOK%/*}:\((try EtcdBinary.system.resolve() as NSString).deletingLastPathComponent):$PATH\"\n"
                let revision = try await prepare(for: script, cluster, folder, setting)
                let script = script.replacing("48212", with: "\(revision)")
                (try await folder.shell("set -ex\n" + setting + script)).expect(0)
            }
        }

        /// Pages about recovery begin with a backup, and a key that was deleted after it.
        ///
        /// - Returns: the revision before the deletion.
        private func prepare(for script: String, _ cluster: EtcdCluster, _ folder: PlaybookFolder, _ setting: String)
            async throws -> Int64
        {
            try await withEtcdClient(cluster.clientConfiguration) { client in
                for key in ["/config/mode", "/orders/1"] { try await client.put(key, "x") }
                guard script.contains("undelete") else { return 0 }
                (try await folder.shell(setting + "etcd-playbook snapshot save backup.db")).expect(0)
                let follower = try await BuiltCommand.start(
                    [
                        "follow", "--to", "followed", "--interval", "1s", "--state-dir", "own", "--endpoints",
                        cluster.endpoints[0],
                    ],
                    folder: folder.path)
                try await eventually("the first snapshot is stored") {
                    try await folder.run("snapshot", "list", "followed").output.contains(" moment ")
                }
                let deleted = try await client.delete(DeleteRequest(key: "/config/mode")).header.revision
                try await eventually("the deletion is stored") {
                    try await folder.run("snapshot", "changes", "followed", "/config/mode").output.contains("deleted")
                }
                follower.signal(SIGTERM)
                _ = await follower.wait()
                return deleted - 1
            }
        }

        @Test("Every link leads to a file and a heading", arguments: DocumentedPage.all + ["../CONTRIBUTING.md"])
        func links(_ name: String) throws {
            let page = URL(filePath: "\(DocumentedPage.root)/docs/\(name)").standardized
            let text = try DocumentedPage(name).text.replacing(/(?s)```.*?```/, with: "")
            for link in text.matches(of: /\]\(([^):#]*)(?:#([^)]*))?\)/) {
                let target =
                    link.1.isEmpty ? page : page.deletingLastPathComponent().appending(path: link.1).standardized
                try #require(FileManager.default.fileExists(atPath: target.path), "\(link.0)")
                guard let anchor = link.2 else { continue }
                let headings = try String(contentsOf: target, encoding: .utf8).split(separator: "\n").filter {
                    $0.hasPrefix("#")
                }
                let anchors = headings.map { line in
                    line.drop { "# ".contains($0) }.lowercased().replacing(" ", with: "-").filter {
                        $0.isLetter || $0.isNumber || $0 == "-"
                    }
                }
                #expect(anchors.contains(String(anchor)), "\(link.0)")
            }
        }

        @Test("docs/commands.md is what the help says")
        func reference() async throws {
            let script = "\(DocumentedPage.root)/scripts/command-reference.py"
            let ended = try await PlaybookFolder().shell("python3 '\(script)' \"$ETCD_PLAYBOOK\"")
            #expect(try DocumentedPage("commands.md").text == ended.output, "run make generate; \(ended.errors)")
        }
    }
}
