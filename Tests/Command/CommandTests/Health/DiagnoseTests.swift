import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookActions
import PlaybookEngine
import PlaybookRecord
import SystemTools
import TestSupport
import Testing

/// Other tests load this host, so more causes may be found than these plant. `Tests/Suites/Diagnosis` counts exact answers.
@Suite("diagnose", .startsProcesses)
struct DiagnoseTests {
    @Test("A dead member is named in every format, and its host says why it cannot come back")
    func deadMember() async throws {
        try await withEtcdCluster(.three) { cluster in
            let dead = try await cluster.followers()[0]
            let folder = try TemporaryFolder(prefix: "diagnose")
            await dead.kill()
            let command = ["diagnose", "--endpoints", cluster.endpoints.joined(separator: ",")]
            async let page = BuiltCommand.run(command + ["--format", "html"])
            async let step = BuiltCommand.run(["do"] + command)
            let json = try await BuiltCommand.run(command + ["--format", "json"])
            #expect(json.status == .exited(1) && json.outputText.contains("member-down"), "\(json.outputText)")
            #expect(try await JSONSchemaCheck.problems(in: [json.outputText], against: "report.schema.json") == [])
            #expect(try await page.outputText.contains("<g class=\"culprit\"><title>\(dead.name)<"))
            let failed = try await step
            #expect(
                failed.status == .exited(1) && (failed.outputText + failed.errorText).contains("member-down"),
                "\(failed.outputText)")

            try dead.eraseData()
            let settings = """
                ETCD_NAME=\(dead.name)
                ETCD_DATA_DIR=\(dead.dataDirectory)
                ETCD_INITIAL_ADVERTISE_PEER_URLS=\(dead.peerURL)
                ETCD_LISTEN_PEER_URLS=\(dead.peerURL)
                ETCD_LISTEN_CLIENT_URLS=\(dead.clientURL)
                """
            try writeFile(folder.file("etcd.env"), Array(settings.utf8))
            let own = try await BuiltCommand.run(command + ["--etcd-config", folder.file("etcd.env")])
            #expect(own.status == .exited(1) && own.outputText.contains("problem[data-lost]"), "\(own.outputText)")
            #expect(own.outputText.contains("--set failed=\(dead.name)") && !isFolder(dead.dataDirectory))
        }
    }

    @Test("It works with TLS, for a user who may only read, and with metrics on their own port")
    func restricted() async throws {
        let certificates = try await TestCertificates()
        var options = ClusterOptions.one
        options.tls = TLSOptions(server: try await certificates.server())
        try await withEtcdCluster(options) { cluster in
            let configuration = cluster.clientConfiguration
            let revision = try await withEtcdClient(configuration) { client in
                let revision = try await client.put(PutRequest(key: "k", value: "v")).header.revision
                let session = PlaybookSession(client: client, catalog: .all, secrets: ["P": "a-long-password"])
                let record = try await session.run(
                    """
                    - {action: user-add, with: {user: reader, password: {env: P}}}
                    - {action: auth-enable, with: {root-password: {env: P}}}
                    """)
                #expect(record.verdict == .done, "\(record.problems)")
                return revision
            }
            let run = try await BuiltCommand.run(
                [
                    "diagnose", "--endpoints", cluster.endpoints[0], "--cacert", certificates.authority, "--metrics",
                    cluster.members[0].metricsURL, "--format", "json",
                ], environment: ["ETCDCTL_USER": "reader:a-long-password"])
            let text = run.outputText.filter { !$0.isWhitespace }
            #expect(text.contains("\"responds\":true") && text.contains("\"watchers\":0"), "\(text)\(run.errorText)")
            #expect(text.contains("\"read\":") && !text.contains("member-down") && !text.contains("fail"), "\(text)")
            #expect(try await cluster.members[0].metric("etcd_debugging_mvcc_current_revision") == Double(revision))
        }
    }

    private static let repository = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../..")
        .standardized

    @Test("A log is read without a cluster, in every format, and the manual has its real output")
    func logs() async throws {
        let folder = try TemporaryFolder(prefix: "diagnose")
        let log = Self.repository.appending(path: "Tests/Cluster/DiagnosisTests/Logs/crowded-host.log.gz").path
        try writeFile(folder.file("night.log.gz"), try readBytes(log))
        let command = ["diagnose", "--log", "night.log.gz"]
        let text = try await BuiltCommand.run(command, folder: folder.path)
        let manual = try String(contentsOf: Self.repository.appending(path: "docs/tasks/diagnose.md"), encoding: .utf8)
        #expect(
            text.status == .exited(1) && manual.contains(text.outputText.drop(while: \.isNewline)), "\(text.outputText)"
        )
        let json = try await BuiltCommand.run(command + ["--format", "json"], folder: folder.path)
        #expect(try await JSONSchemaCheck.problems(in: [json.outputText], against: "report.schema.json") == [])
        let page = try await BuiltCommand.run(command + ["--format", "html"], folder: folder.path).outputText
        #expect(
            page.contains("<div class=\"bar lost\"") && page.contains(/<h3>20\d\d-\d\d-\d\d\s/)
                && page.contains(/axis dates.*>23:24:\d\d</))

        let fatal = "2026-12-24 02:15:00.000000 C | etcdmain: the moon is in the wrong phase\n"
        let piped = try await BuiltCommand.run(["diagnose", "--log", "-"], input: fatal)
        #expect(piped.status == .exited(1) && piped.outputText.contains("line: the moon is in the wrong phase"))
        #expect(try await BuiltCommand.run(["diagnose", "--log", folder.path]).outputText.contains("problem[paused]"))
        unlink(folder.file("night.log.gz"))
        for (path, input) in [("-", "no log\n"), ("-", ""), (folder.path, ""), (folder.file("missing"), "")] {
            let wrong = try await BuiltCommand.run(["diagnose", "--log", path], input: input)
            #expect(wrong.status == .exited(78) && wrong.errorText.contains("help: "), "\(wrong.errorText)")
        }
    }

    @Test("On a node of Kubernetes, the log of the pod is found")
    func podLog() async throws {
        let root = try TemporaryFolder(prefix: "node")
        let pod =
            "spec: {containers: [{name: etcd, command: [etcd, --name=m3, --data-dir=\(root.file("data")), --listen-peer-urls=unix://p:1, --listen-client-urls=unix://c:1]}]}"
        let line = "2026-12-24T02:15:00.1Z stderr F flag provided but not defined: -quota-backend-byte\n"
        for (path, text) in [
            ("etc/kubernetes/manifests/etcd.yaml", pod), ("var/log/pods/kube-system_etcd-m3_7a/etcd/4.log", line),
        ] {
            try FileManager.default.createDirectory(
                atPath: parentFolder(of: root.file(path)), withIntermediateDirectories: true)
            try writeFile(root.file(path), Array(text.utf8))
        }
        let arguments = [
            "diagnose", "--endpoints", "unix://" + root.file("none"), "--etcd-config",
            root.file("etc/kubernetes/manifests/etcd.yaml"),
        ]
        let run = try await BuiltCommand.run(arguments, environment: ["ETCD_PLAYBOOK_TEST_ROOT": root.path])
        #expect(
            run.outputText.contains("problem[unknown-flag]: m3") && run.outputText.contains("-quota-backend-byte"),
            "\(run.outputText)\(run.errorText)")

        // A file in the place of the directory cannot be listed by root either.
        try FileManager.default.removeItem(atPath: root.file("var/log/pods"))
        try writeFile(root.file("var/log/pods"), [])
        let blind = try await BuiltCommand.run(arguments, environment: ["ETCD_PLAYBOOK_TEST_ROOT": root.path])
        let text = blind.outputText.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        #expect(text.contains("the log of m3: \(root.file("var/log/pods")) cannot be listed"), "\(text)")
    }

    /// The journal is read only for a unit that the host has, and every host with systemd has this unit.
    private static let unit = "systemd-journald.service"

    @Test(
        "A journalctl that fails is not reported as a log without entries",
        .enabled(if: isRegularFile("/lib/systemd/system/\(unit)"), "systemd is not installed"))
    func failedJournal() async throws {
        let folder = try TemporaryFolder(prefix: "journal")
        let settings = """
            [Service]
            ExecStart=/usr/bin/etcd --name=m3 --data-dir=\(folder.file("data")) \
            --listen-peer-urls=unix://p:1 --listen-client-urls=unix://c:1
            """
        try writeFile(folder.file(Self.unit), Array(settings.utf8))
        let arguments = [
            "diagnose", "--endpoints", "unix://" + folder.file("none"), "--etcd-config", folder.file(Self.unit),
        ]
        let entry = "2026-12-24T02:15:00.100000+0000 m3 etcd[7]: flag provided but not defined: -quota-backend-byte"
        for (script, expected) in [
            ("exit 1", "--since=-24h failed with exit code 1"), ("exit 0", "contains no etcd log entries"),
            ("echo '\(entry)'; exit 1", "problem[unknown-flag]: m3"),
        ] {
            try writeFile(folder.file("journalctl"), Array("#!/bin/sh\n\(script)\n".utf8))
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: folder.file("journalctl"))
            let run = try await BuiltCommand.run(
                arguments, environment: ["PATH": folder.path + ":/usr/bin:/bin", "ETCD_PLAYBOOK_TEST_ROOT": ""])
            let text = run.outputText.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            #expect(text.contains(expected), "\(text)\(run.errorText)")
        }
    }

    @Test("explain knows each cause, and the page has its table")
    func manual() async throws {
        let table = try await BuiltCommand.run(["explain", "causes", "--format", "markdown"]).outputText
        let page = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../../../../docs/reference/causes.md")
        let text = try String(contentsOf: page, encoding: .utf8)
        #expect(table.contains("slow-disk") && text.contains(table))
        for name in table.matches(of: /\n\| `([a-z-]+)`/).map({ String($0.1) }) {
            #expect(try await BuiltCommand.run(["explain", name]).outputText.hasPrefix("cause \(name)\n"))
        }
    }
}
