import EtcdClient
import EtcdSandbox
import Foundation
import PlaybookRecord
import TestSupport
import Testing

extension Command {
    /// Clusters by name: `--context`, the variable, the current context, and lists.
    @Suite("Contexts", .cluster(.one, on: [.lane, .v35]))
    struct Contexts {
        private let folder: PlaybookFolder
        private let closed: ClosedPort

        init() throws {
            folder = try PlaybookFolder()
            closed = try ClosedPort()
            let old = try TestCluster.of(.lane).endpoints
            let new = try TestCluster.of(.v35).endpoints
            try folder.write(
                """
                contexts:
                  old: {endpoints: ["\(old[0])"]}
                  new:
                    file: new.yaml
                  down:
                    endpoints: ["http://127.0.0.1:\(closed.port)"]
                    dial-timeout: 200ms
                    request-timeout: 500ms
                  login:
                    endpoints: ["\(old[0])"]
                    username: root
                    password: {file: secret.txt}

                """, to: "configuration/etcd-playbook/contexts.yaml")
            try folder.write("endpoints: [\"\(new[0])\"]\n", to: "configuration/etcd-playbook/new.yaml")
            try folder.write("s3cret-word\n", to: "configuration/etcd-playbook/secret.txt")
            try folder.playbook("put", Steps.put)
        }

        private func run(_ arguments: String..., environment: [String: String] = [:]) async throws -> Ended {
            let home = ["XDG_CONFIG_HOME": folder.file("configuration")]
            return try await folder.run(arguments, environment: home.merging(environment) { $1 })
        }

        private func version(_ release: EtcdRelease) -> String { "etcd \(release.version)" }

        @Test("A flag, a variable and the current context choose the cluster, in this order")
        func choice() async throws {
            (try await run("plan", "put.yaml", "--context", "old")).expect(0, version(.lane))
            (try await run("plan", "put.yaml", "--context", "new")).expect(0, version(.v35))
            let variable = ["ETCD_PLAYBOOK_CONTEXT": "new"]
            (try await run("plan", "put.yaml", environment: variable)).expect(0, version(.v35))
            (try await run("plan", "put.yaml", "--context", "old", environment: variable)).expect(0, version(.lane))

            (try await run("context", "use", "new")).expect(0, "Current context: new")
            (try await run("plan", "put.yaml")).expect(0, version(.v35))
            let endpoints = try TestCluster.of(.lane).endpoints[0]
            let endpointsToo = ["ETCDCTL_ENDPOINTS": endpoints]
            (try await run("plan", "put.yaml", environment: endpointsToo)).expect(
                0, version(.lane), "ETCDCTL_ENDPOINTS takes precedence over the current context new")
            (try await run("health", "--context", "new", environment: endpointsToo)).expect(
                0, "the context new takes precedence over ETCDCTL_ENDPOINTS")
            (try await run("plan", "put.yaml", "--endpoints", endpoints)).expect(0, version(.lane))
            (try await run("health")).expect(0)
        }

        @Test("A playbook's own cluster overrides the current context, and contradicts a context that is named")
        func ownCluster() async throws {
            let endpoints = try TestCluster.of(.lane).endpoints[0]
            try folder.playbook("own", cluster: "cluster: {endpoints: [\"\(endpoints)\"]}\n", Steps.status)
            (try await run("context", "use", "new")).expect(0)
            (try await run("plan", "own.yaml")).expect(0, version(.lane))
            let saved = try await run("plan", "own.yaml", "--out", "own.plan")
            #expect(saved.errors.contains("etcd-playbook run own.plan\n"), "\(saved)")
            (try await run("plan", "own.yaml", "--context", "new")).expect(
                65, "--context new specifies another cluster")
        }

        @Test("list and show name the clusters, and no secret")
        func show() async throws {
            (try await run("context", "show")).expect(78, "no current context", "context use NAME")
            (try await run("context", "use", "login")).expect(0)
            let list = try await run("context", "list")
            list.expect(0, "*", "login", "file new.yaml", "root")
            let page = try await run("context", "show")
            page.expect(0, "context login", "user root", "password file secret.txt")
            let json = try await run("context", "list", "--format", "json")
            json.expect(0, "\"kind\": \"contexts\"", "\"isCurrent\": true")
            for ended in [list, page, json] { #expect(!"\(ended)".contains("s3cret-word")) }
            // The password is looked up next to the file that names it.
            let login = try await run("plan", "put.yaml", "--context", "login")
            #expect(!"\(login)".contains("s3cret-word") && !"\(login)".contains("cannot be read"))
        }

        @Test("Wrong names and files are refused with a way out")
        func wrong() async throws {
            (try await run("health", "--context", "nwe")).expect(78, "has no context \"nwe\"", "did you mean \"new\"?")
            (try await run("context", "use", "other")).expect(78, "has no context \"other\"")
            (try await run("lock", "break", "id", "--context", "old,new")).expect(
                64, "works on one cluster", "several contexts are accepted only by")
            (try await run("health", "--context", "old", "--cluster", "c.yaml")).expect(64, "cannot be combined")
            (try await run("health", "--context", ",")).expect(64, "--context is empty")
            try folder.write(
                "contexts:\n  a: {endpoint: x}\n  b: {endpoints: [x], username: u, password: pa55word}\n",
                to: "configuration/etcd-playbook/contexts.yaml")
            (try await run("health", "--context", "a")).expect(78, "contexts.yaml", "endpoints")
            let literal = try await run("health", "--context", "b")
            literal.expect(78, "contexts.yaml")
            #expect(!"\(literal)".contains("pa55word"))
            try FileManager.default.removeItem(atPath: folder.file("configuration/etcd-playbook/contexts.yaml"))
            (try await run("health", "--context", "a")).expect(
                78, "contexts.yaml cannot be read", "define your clusters")
        }

        // MARK: Several clusters

        @Test("One run works on each cluster of a list, and reports on all", arguments: ["1", "2"])
        func several(parallel: String) async throws {
            try folder.playbook("put", "  - action: put\n    with: {key: several-\(parallel), value: x}")
            let ended = try await run(
                "run", "put.yaml", "--yes", "--context", "old,new", "--parallel", parallel, "--report",
                "json={context}.json")
            ended.expect(
                0, parallel == "1" ? "Context new" : "new: [1/1] put", "2 of 2 OK", "old done 1 step",
                "new done 1 step")
            #expect(folder.names.contains("old.json") && folder.names.contains("new.json"))
            for release in [EtcdRelease.lane, .v35] {
                try await withEtcdClient(TestCluster.of(release).clientConfiguration) { client in
                    let found = try await client.get(GetRequest(key: "several-\(parallel)"))
                    #expect(found.count == 1)
                }
            }
        }

        @Test("The list ends at the first failure, unless it is to go on")
        func failure() async throws {
            try folder.playbook("put", "  - action: put\n    with: {key: after-failure, value: x}")
            let stopped = try await run("run", "put.yaml", "--yes", "--context", "down,new", "--format", "json")
            stopped.expect(69)
            let record = try JSONDecoder().decode(ClustersRecord.self, from: Data(stopped.output.utf8))
            #expect(record.exitCode == 69 && record.clusters.map(\.exitCode) == [69, nil])
            #expect(record.clusters[0].report?.verdict == .unreachable)
            #expect(
                try await JSONSchemaCheck.problems(in: [stopped.output], against: "report.schema.json") == [])
            (try await run("run", "put.yaml", "--yes", "--context", "down,new", "--keep-going")).expect(
                69, "down unreachable", "new done 1 step")
        }

        @Test("What several clusters cannot share is refused before anything starts")
        func shared() async throws {
            let list = ["--context", "old,new"]
            (try await folder.run(["plan", "put.yaml", "--report", "json=r.json"] + list, environment: environment))
                .expect(64, "cannot write the same file r.json", "{context}")
            (try await folder.run(["plan", "-"] + list, environment: environment)).expect(64, "standard input")
            (try await run("plan", "put.yaml", "--context", "old,nwe")).expect(78, "has no context \"nwe\"")
        }

        private var environment: [String: String] { ["XDG_CONFIG_HOME": folder.file("configuration")] }

        // MARK: Quiet

        @Test("A quiet command prints nothing if all is well, and everything if not")
        func quiet() async throws {
            for arguments in [["run", "put.yaml", "--yes"], ["plan", "put.yaml"], ["health"]] {
                let good = try await folder.run(arguments + ["--quiet", "--context", "old"], environment: environment)
                #expect(good.code == 0 && good.output.isEmpty && good.errors.isEmpty, "\(good)")
                let bad = try await folder.run(arguments + ["-q", "--context", "down"], environment: environment)
                bad.expect(69, "127.0.0.1")
            }
            let all = try await run("run", "put.yaml", "--yes", "--quiet", "--context", "old,new")
            #expect(all.code == 0 && all.output.isEmpty && all.errors.isEmpty, "\(all)")
            try folder.playbook("bad", "  - action: assert\n    with: {that: ['len(cluster.members) == 7']}")
            (try await run("run", "bad.yaml", "--yes", "--quiet", "--context", "old")).expect(1, "error: step 1")
        }
    }
}
