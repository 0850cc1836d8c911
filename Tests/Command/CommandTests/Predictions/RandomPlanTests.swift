import EtcdSandbox
import SystemTools
import TestSupport
import Testing

extension Command {
    /// Runs the standing test in `Tests/Suites/Plans`, which shares no code with the planner.
    @Suite("Plans of random playbooks", .needs(.v35), .cluster(.one, on: [.v35]))
    struct RandomPlans {
        private static let seed = ProcessEnvironment.current["ETCD_PLAYBOOK_SOAK_SEED"].flatMap { Int($0) } ?? 0

        @Test("A run does what its plan has announced, and loses nothing that was changed after the review")
        func planIsWhatHappens() async throws {
            let endpoint = try TestCluster.current.endpoints[0]
            let seeds = Repetitions.first(30, of: 0..<500).count
            let script = "python3 -B '\(DocumentedPage.root)/Tests/Suites/Plans/main.py' \"$ETCD_PLAYBOOK\""
            let ended = try await PlaybookFolder().shell(
                "\(script) \(endpoint) \(Self.seed) \(seeds)", within: .seconds(12 * seeds))
            ended.expect(0, "\(seeds) seeds", "refused saved plans", "refused resumed runs")
        }

        @Test(
            "A saved plan gives the reviewed result, and a difference of values is true",
            arguments: ["results", "values"])
        func judged(by name: String) async throws {
            try await withEtcdCluster(.one) { cluster in
                let seeds = Repetitions.first(14, of: 0..<220).count
                let script = "python3 -B '\(DocumentedPage.root)/Tests/Suites/Plans/\(name).py' \"$ETCD_PLAYBOOK\""
                let ended = try await PlaybookFolder().shell(
                    "\(script) \(cluster.endpoints[0]) \(Self.seed) \(seeds)", within: .seconds(40 * seeds))
                ended.expect(0, "\(seeds) seeds")
            }
        }

        @Test("Calls and repeated entries make the same history as the playbook written out")
        func composed() async throws {
            try await withEtcdCluster(.one) { cluster in
                let seeds = Repetitions.first(12, of: 0..<240).count
                let script = "python3 -B '\(DocumentedPage.root)/Tests/Suites/Plans/composed.py' \"$ETCD_PLAYBOOK\""
                let ended = try await PlaybookFolder().shell(
                    "\(script) \(cluster.endpoints[0]) \(Self.seed) \(seeds)", within: .seconds(40 * seeds))
                ended.expect(0, "\(seeds) seeds")
            }
        }

        @Test("Empty values, doubts, missing passwords, leases and sizes in plans, and the connection of a resumed run")
        func limitsAndDoubts() async throws {
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
            let script = "python3 -B '\(suites)/Plans/limits_and_doubts.py' \"$ETCD_PLAYBOOK\""
            let ended = try await PlaybookFolder().shell("\(variables) \(script)", within: .manyHours)
            ended.expect(0, "scenes, 0 failed")
        }

        @Test("Secrets in values, the names of loops, and the context of a saved plan")
        func secretsAndLoops() async throws {
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
            let script = "python3 -B '\(suites)/Plans/secrets_and_loops.py' \"$ETCD_PLAYBOOK\""
            let ended = try await PlaybookFolder().shell("\(variables) \(script)", within: .manyHours)
            ended.expect(0, "scenes, 0 failed")
        }

        @Test(
            "Templates, their formats, escaping, users that cannot be converted, playbooks for contexts, and the history of a key",
            arguments: ["teams", "escaping", "formats"])
        func teams(suite: String) async throws {
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
            let script = "python3 -B '\(suites)/Plans/\(suite).py' \"$ETCD_PLAYBOOK\""
            let ended = try await PlaybookFolder().shell("\(variables) \(script)", within: .manyHours)
            ended.expect(0, "scenes, 0 failed")
        }

        @Test("A plan names each added or changed path of a JSON document, and shows no old or new password")
        func documents() async throws {
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
            let seeds = Repetitions.first(15, of: 0..<150).count
            let script = "python3 -B '\(suites)/Plans/documents.py' \"$ETCD_PLAYBOOK\" 0 \(seeds)"
            let ended = try await PlaybookFolder().shell("\(variables) \(script)", within: .manyHours)
            ended.expect(0, "seeds, 0 failed")
        }

        @Test("Other programs' parsers read each secret exactly, in each format, or the run is refused")
        func exactSecrets() async throws {
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
            let seeds = Repetitions.first(12, of: 0..<150).count
            let script = "python3 -B '\(suites)/Plans/exact_secrets.py' \"$ETCD_PLAYBOOK\" 0 \(seeds)"
            let ended = try await PlaybookFolder().shell("\(variables) \(script)", within: .manyHours)
            ended.expect(0, "seeds, 0 failed")
        }

        @Test("One exception among hundreds of similar effects has a line of its own in the text and in the Markdown")
        func exceptions() async throws {
            let suites = "\(DocumentedPage.root)/Tests/Suites"
            let variables = "PYTHONPATH='\(suites)' ETCD_SANDBOX_ETCD='\(try EtcdBinary.system.resolve())'"
            let seeds = Repetitions.first(1, of: 0..<12).count
            let script = "python3 -B '\(suites)/Plans/exceptions.py' \(Self.seed) \(seeds)"
            let ended = try await PlaybookFolder().shell("\(variables) \(script)", within: .seconds(180 * seeds))
            ended.expect(0, "\(seeds) seeds, of which 0 failed")
        }

        @Test("The calls of an action grow no faster than its work")
        func calls() async throws {
            var options = ClusterOptions.one
            options.extraArguments += ["--bcrypt-cost=4"]
            try await withEtcdCluster(options) { cluster in
                let script = "python3 -B '\(DocumentedPage.root)/Tests/Suites/Plans/calls.py' \"$ETCD_PLAYBOOK\""
                let ended = try await PlaybookFolder().shell("\(script) \(cluster.endpoints[0])", within: .manyHours)
                ended.expect(0, "actions were counted")
            }
        }

        @Test("On a busy cluster, a saved plan makes no unreviewed change, and is not refused without one")
        func busyCluster() async throws {
            try await withEtcdCluster(EtcdRelease.lane.version < "3.6" ? .threeWithV2 : .three) { cluster in
                let seeds = Repetitions.first(12, of: 0..<300).count
                let script = "python3 -B '\(DocumentedPage.root)/Tests/Suites/Plans/busy.py' \"$ETCD_PLAYBOOK\""
                let ended = try await PlaybookFolder().shell(
                    "\(script) \(cluster.endpoints.joined(separator: ",")) \(Self.seed) \(seeds)",
                    within: .seconds(40 * seeds))
                ended.expect(0, "\(seeds) seeds", "refused runs")
            }
        }
    }
}
