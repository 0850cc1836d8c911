import EtcdClient
import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

extension Command {
    @Suite("The settings and services of a host", .cluster(.one, on: [.v35]), .serialized)
    struct HostSettings {
        private let folder: PlaybookFolder
        private let cluster: EtcdCluster
        private let environment: [String: String]

        init() throws {
            folder = try PlaybookFolder()
            cluster = try TestCluster.of(.v35)
            environment = [
                "ETCD_PLAYBOOK_TEST_ROOT": folder.path, "ETCDCTL_ENDPOINTS": cluster.endpoints[0],
                "XDG_STATE_HOME": folder.file("state"),
            ]
            // As in Debian's package.
            try folder.write(
                """
                [Service]
                Environment=ETCD_DATA_DIR=/var/lib/etcd/default
                EnvironmentFile=-/etc/default/%p
                ExecStart=/usr/bin/etcd $DAEMON_ARGS
                """, to: "usr/lib/systemd/system/etcd.service")
            try folder.write("# ETCD_NAME=default\n", to: "etc/default/etcd")
        }

        @Test("A restore names the directory that this host's etcd reads, unless it writes that one")
        func restore() async throws {
            try await folder.run("snapshot", "save", "backup.db", environment: environment).expect(0)
            let wrong = "var/lib/etcd"
            let right = folder.file("var/lib/etcd/default")
            try await folder.run(
                "snapshot", "restore", "backup.db", "--data-dir", wrong, "-q", environment: environment
            )
            .expect(0, "warning:", "--data-dir \(right)")
            let restored = try await folder.run(
                "snapshot", "restore", "backup.db", "--data-dir", right, environment: environment)
            #expect(restored.code == 0 && !restored.output.contains("this host"), "\(restored)")
        }

        @Test("check-upgrade finds variables that the next release ignores, and says whose it cannot see")
        func upgrade() async throws {
            let member = cluster.members[0]
            let (next, removed) =
                EtcdRelease.v35.version < "3.7"
                ? ("3.7", "--experimental-backend-bbolt-freelist-type=map") : ("3.8", "--max-snapshots=3")
            try await folder.run("check-upgrade", "--to", next, environment: environment).expectWords(
                "not checked: the ETCD_ variables and configuration files of \(member.name)")
            try folder.write(
                """
                ETCD_NAME=\(member.name)
                ETCD_INITIAL_ADVERTISE_PEER_URLS=\(member.peerURL)
                ETCD_EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE=map
                ETCD_MAX_SNAPSHOTS=3
                """, to: "etc/default/etcd")
            try await folder.run("check-upgrade", "--to", next, environment: environment).expectWords(
                "no longer has these settings", removed)
        }

        @Test("A run of the packaged service is resumed with its user, its variables and its cluster")
        func resume() async throws {
            try folder.playbook("night", "  - {action: watch, with: {key: never}, timeout: 1s}")
            let unit = environment.merging(["ETCD_PLAYBOOK_UNIT_ENV": "/etc/etcd-playbook/night.env"]) { $1 }
            try await folder.run("run", "night.yaml", environment: unit).expect(
                1, "To resume: sudo systemd-run", "EnvironmentFile=-/etc/etcd-playbook/night.env",
                "--state-dir \(folder.file("state/etcd-playbook"))")
            try await folder.run("resume", "--state-dir", "state/etcd-playbook", "--verbose")
                .expect(1, "Cluster \(cluster.endpoints[0])", "not finished within 1s")
        }

        @Test("The journal does not keep a password from a variable that a flag overrides")
        func overriddenVariable() async throws {
            let variables = ["ETCDCTL_ENDPOINTS": "http://root:Zq4-rT9x@127.0.0.1:1"]
            try await folder.run(
                ["do", "put", "key=a", "value=b", "--state-dir", "kept", "--endpoints", cluster.endpoints[0]],
                environment: variables
            ).expect(0)
            try await folder.shell("grep -rq begun kept && ! grep -r Zq4-rT9x kept").expect(0)
        }

        @Test("Quotes that are part of a variable are named")
        func quotes() async throws {
            let endpoint = cluster.endpoints[0]
            try await folder.run("health", environment: ["ETCDCTL_ENDPOINTS": "\"\(endpoint),\(endpoint)\""])
                .expect(78, "the quotes are part of the value of ETCDCTL_ENDPOINTS")
            try await folder.run("health", environment: ["ETCDCTL_ENDPOINTS": "\"\(endpoint)\""]).expect(0)
            try await folder.run("health", "--endpoints", endpoint, environment: ["ETCDCTL_ENDPOINTS": "'other:1'"])
                .expect(0)
        }
    }
}

extension Ended {
    /// For a result whose exit code depends on the release of etcd.
    fileprivate func expectWords(_ words: String..., sourceLocation: SourceLocation = #_sourceLocation) {
        for word in words { expect(code ?? 0, word, sourceLocation: sourceLocation) }
    }
}
