/// How reports show the steps of an action. Each action declares its own, so no renderer needs an action's name.
package struct ActionPresentation: Sendable, Hashable, Codable {
    package let answer: Answer
    private let traits: Set<Trait>
    /// The outputs that a text has only with `--verbose`, because the changes repeat them or only programs need them.
    package let verboseOutputs: Set<String>
    /// Words that mark a note whose figures the run will measure again. A brief plan leaves such notes out.
    package let estimateMarker: String?

    package init(
        answer: Answer = .changes, traits: Set<Trait> = [], verboseOutputs: Set<String> = [],
        estimateMarker: String? = nil
    ) {
        self.answer = answer
        self.traits = traits
        self.verboseOutputs = verboseOutputs
        self.estimateMarker = estimateMarker
    }

    /// For groups, and for actions that declare nothing or are unknown to this release.
    package static let standard = ActionPresentation()

    package func has(_ trait: Trait) -> Bool { traits.contains(trait) }

    /// What an operator wants to see of a step, above all if it is the only one.
    package enum Answer: String, Sendable, Codable {
        /// Its effects and outputs, and a last line that says what was done.
        case changes
        /// Its outputs, without that last line.
        case outputs
        /// The outputs `keys` and `values`, as one line for each key.
        case keysAndValues
        /// One line with the outputs `id` and `ttl`.
        case lease
    }

    /// A fact about an action that changes what reports say.
    package enum Trait: String, Sendable, Codable {
        /// It passes or fails, so a text leaves out its outputs if there are other steps.
        case check
        /// A brief plan that is in doubt about it only says "checked during the run".
        case decidedDuringRun
        /// A text has only the reads among its output `responses`, because the effects show the writes.
        case listsResponses
        /// It starts a member with its output `command` if it has a second effect. A text then leaves that out.
        case mayStartMember
        /// It adds or removes a member. If the last such change has added a learner, the text says how to promote it.
        case changesMembership
        /// No advice to promote a learner is needed once it has succeeded, even without a change.
        case promotesLearner
        /// It frees an unknown amount of space, so the planned sizes of later steps are guesses.
        case discardsHistory
        /// It shrinks databases. Metrics say by how much, even if by nothing, while a text leaves out empty outputs.
        case reclaimsSpace
        /// It saves a snapshot, whose size is the output `bytes`.
        case savesSnapshot
        /// It can use object storage, so "unreachable" need not mean the cluster.
        case usesObjectStorage
        /// It recovers a cluster on the members' hosts, so its record may have no cluster, and it takes the recovery time.
        case recoversOnHosts
    }
}
