/// The plans of the playbooks in a folder. Each is made on the cluster as it is now.
package struct PlansRecord: Sendable, Codable {
    package private(set) var schemaVersion = 1
    package private(set) var kind = "plans"
    /// The exit code of the first plan that failed; otherwise the largest one.
    package var exitCode: Int32
    /// Whether one of the plans would change the cluster.
    package var changed: Bool
    package var plans: [RunRecord]
    package var skipped: [Skipped]

    /// A playbook that was not planned.
    package struct Skipped: Sendable, Codable {
        package var path: String
        package var reason: String

        package init(path: String, reason: String) {
            self.path = path
            self.reason = reason
        }
    }

    package init(_ plans: [RunRecord], skipped: [Skipped]) {
        self.plans = plans
        self.skipped = skipped
        changed = plans.contains { $0.changed == true }
        let codes = plans.map(\.exitCode)
        exitCode = codes.first { $0 != 0 && $0 != Verdict.changesPending.exitCode } ?? codes.max() ?? 0
    }
}
