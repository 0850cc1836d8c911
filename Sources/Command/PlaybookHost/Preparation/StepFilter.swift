import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// `--only` and `--skip`: ids or tags of steps.
package struct StepFilter: Sendable {
    package var only: [String] = []
    package var skip: [String] = []

    /// The numbers of the excluded steps, each with the reason.
    func leftOut(of playbook: Playbook) -> [Int: String] {
        StepSelection.leftOut(of: playbook, only: only, skip: skip)
    }

    /// Rejects a name that selects no step.
    func checkNames(in playbook: Playbook) throws(SessionFailure) {
        let names = StepSelection.names(in: playbook)
        for name in only + skip where !names.contains(name) {
            guard !playbook.allSteps.contains(where: { $0.id == name && !$0.calls.isEmpty }) else {
                throw SessionFailure(
                    .usage, "\"\(name)\" is a step of a called playbook, whose ids are private",
                    help: "give the include an id or a tag, and select that")
            }
            let isInside = playbook.allSteps.contains { $0.id == name || $0.tags.contains(name) }
            guard !isInside else {
                throw SessionFailure(
                    .usage,
                    "\"\(name)\" is in a rescue or always section, and such steps cannot be selected on their own",
                    help: "select the whole group instead, or steps from the main part of the group (its block)")
            }
            let near = NearMiss.of(name, among: names.sorted()).map { "did you mean \"\($0)\"?" }
            throw SessionFailure(
                .usage, "no step has the id or tag \"\(name)\"",
                help: near ?? (names.isEmpty ? nil : "the playbook has: \(names.sorted().joined(separator: ", "))"))
        }
    }
}
