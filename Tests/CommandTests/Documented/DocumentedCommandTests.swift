import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    /// The commands on pages of `docs/`, from their `sh` blocks. `shell` blocks change the host, and are not run.
    @Suite("Documented commands", .cluster(.three))
    struct Documented {
        /// Writes the playbooks whose first line is a comment with the name of their file.
        private static func writePlaybooks(_ page: DocumentedPage, to folder: PlaybookFolder) throws {
            for block in page.blocks("yaml") {
                guard let match = try /# (\S+\.yaml)\n/.prefixMatch(in: block) else { continue }
                try folder.write(block, to: String(match.output.1))
            }
        }

        @Test(
            "Every command of a page does what the page says",
            arguments: [
                "getting-started.md", "ci.md", "recorded-state.md", "schedule.md", "reports.md", "keys-in-git.md",
            ])
        func page(_ name: String) async throws {
            let page = try DocumentedPage(name)
            let folder = try PlaybookFolder()
            try FileManager.default.copyItem(
                atPath: "\(DocumentedPage.root)/playbooks", toPath: folder.file("playbooks"))
            try Self.writePlaybooks(page, to: folder)
            // Continued lines are joined, and the copy of the playbooks stands in for those of the package.
            let script = page.blocks("sh").joined().replacing("\\\n", with: "")
            let commands = script.replacing("/usr/share/etcd-playbook/", with: "").split(separator: "\n")
            #expect(!commands.isEmpty)
            let endpoints = try TestCluster.current.endpoints.joined(separator: ",")
            // The rehearsal of a backup without keys fails.
            try await withEtcdClient(EtcdConfiguration(endpoints: endpoints.split(separator: ",").map(String.init))) {
                _ = try await $0.put("documented", "x")
            }
            for command in commands {
                let ended = try await folder.shell(
                    "export ETCDCTL_ENDPOINTS=\(endpoints) PATH=\"${ETCD_PLAYBOOK%/*}:$PATH\"; \(command)")
                ended.expect(0)
            }
        }
    }
}
