import ClusterReading
package import EtcdClient
import Foundation
package import PlaybookEngine
import PlaybookLanguage
package import PlaybookRecord
import Testing

/// Plans and runs steps on a cluster as the command does, with a client of its own.
package struct PlaybookSession: Sendable {
    package let client: EtcdClient
    package var catalog: Catalog
    /// The values of `{env: NAME}`.
    package var secrets: [String: String]
    /// A line before the steps.
    package var head = ""
    /// The texts of the files that the steps can include, by their paths.
    package var included: [String: String] = [:]
    /// The version of the playbook language.
    package var version = 2
    /// Restarts members; nil if no command can run.
    package var control: (any MemberControl)?
    /// What plans read instead of the cluster.
    package var recorded: RecordedState?
    /// Whether plans read nothing at all.
    package var isOffline = false

    package init(client: EtcdClient, catalog: Catalog, secrets: [String: String] = [:]) {
        self.client = client
        self.catalog = catalog
        self.secrets = secrets
    }

    /// The plan of these steps, and what is needed to run it.
    ///
    /// - Parameter isOnlyPlanned: whether the plan is shown and not run.
    package func plan(
        _ steps: String, started: Timestamp = .now(), isOnlyPlanned: Bool = false
    ) async throws -> PlannedSession {
        let lines = steps.split(separator: "\n", omittingEmptySubsequences: false).map { "  \($0)\n" }
        let text = "version: \(version)\nname: test\n\(head)\nsteps:\n" + lines.joined()
        let checker = PlaybookChecker(actions: catalog.declarations) { [included] path, _ in
            guard let text = included[path] else { return .failure(UnreadableContent("no such file")) }
            return .success(IncludedFile(name: path, identity: path, bytes: Array(text.utf8)))
        }
        let checked = checker.check(Array(text.utf8), name: "test.yaml")
        guard let playbook = checked.playbook else {
            throw WrongPlaybook(
                description: checked.findings.map { "\($0.range): \($0.message)" }.joined(separator: "\n"))
        }
        var setting = RunSetting(
            playbook: playbook,
            identity: PlaybookIdentity(name: "test", path: "test.yaml", digest: ""), catalog: catalog,
            scope: checked.scope, client: client, secrets: FixedSecrets(values: secrets), runID: "test",
            started: started)
        setting.host.clusters = PlainClusters()
        setting.reporting.isOnlyPlanned = isOnlyPlanned
        setting.host.control = control
        setting.cluster.recorded = recorded.map { ("state.yaml", $0) }
        if isOffline || recorded != nil { setting.client = nil }
        setting.scope.readFile = { path throws(UnreadableContent) in
            guard let content = FileManager.default.contents(atPath: path) else {
                throw UnreadableContent("no such file")
            }
            return Array(content)
        }
        return PlannedSession(plan: await Planner.plan(setting), setting: setting)
    }

    /// Plans and runs these steps.
    package func run(_ steps: String) async throws -> RunRecord { try await plan(steps).run() }

    /// The effects of a plan of these steps; the plan must be one that can be run.
    package func effects(_ steps: String) async throws -> [String] {
        let plan = try await plan(steps).plan
        #expect(plan.blocker == nil)
        return plan.steps.flatMap { $0.record.effects.map(\.id) }
    }
}

/// A plan with all that running it takes.
package struct PlannedSession: Sendable {
    package let plan: Plan
    package var setting: RunSetting

    package func run() async -> RunRecord { await Runner.run(plan, setting) }

    /// Saves the plan, and plans the run of that saved plan.
    ///
    /// - Parameter meanwhile: what happens after the review.
    package func saved(_ meanwhile: (inout SavedPlan) async throws -> Void = { _ in }) async throws -> PlannedSession {
        var saving = setting
        var running = setting
        saving.reporting.isSaved = true
        let reviewed = await Planner.plan(saving)
        var saved = SavedPlan(expires: .now(), inputs: GivenInputs(), plan: Runner.record(of: reviewed, saving))
        saved.review = reviewed.review
        try await meanwhile(&saved)
        running.consent.approval = Approval(saved, for: running)
        return PlannedSession(plan: await Planner.plan(running), setting: running)
    }

    /// The record of the plan alone.
    package var record: RunRecord { Runner.record(of: plan, setting) }
}

private struct WrongPlaybook: Error, CustomStringConvertible { var description: String }

private struct FixedSecrets: SecretResolving {
    var values: [String: String]

    func resolve(_ reference: SecretReference) async throws(StepFailure) -> Secret {
        guard case .environment(let name) = reference, let value = values[name] else {
            throw StepFailure(.configuration, "there is no \(reference)")
        }
        return Secret(Array(value.utf8))
    }
}

/// Opens other clusters by their endpoints alone.
private struct PlainClusters: ClusterOpening {
    func open(_ cluster: ClusterSettings) async throws(StepFailure) -> EtcdClient {
        var configuration = EtcdConfiguration(endpoints: cluster.endpoints?.map(\.text) ?? [])
        configuration.requestTimeout = .seconds(10)
        do throws(EtcdError) { return try EtcdClient(configuration) } catch {
            throw StepFailure(.configuration, error.message)
        }
    }
}

extension RunRecord {
    /// An output of the last step.
    package func output(_ name: String) -> RecordedValue? { steps.last?.outputs.first { $0.name == name }?.value }

    /// The output of the step with this number, counted from 1.
    package func output(_ step: Int, _ name: String) -> RecordedValue? {
        guard steps.indices.contains(step - 1) else { return nil }
        return steps[step - 1].outputs.first { $0.name == name }?.value
    }

    /// What went wrong, for test failures.
    package var problems: String {
        let failures = steps.compactMap { step in step.error.map { "\(step.action): \($0.message)" } }
        return "\(verdict) \(error?.message ?? "") \(failures)"
    }
}
