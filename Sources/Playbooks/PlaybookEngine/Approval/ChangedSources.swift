import ClusterReading
import PlaybookLanguage
import PlaybookRecord

/// Binds a resumed run to the files of keys with which it was approved.
extension Plan {
    /// The steps that read such files, for the journal; nil if there are none.
    var sources: [JournalSource]? {
        var written = TouchedSubjects()
        let all = steps.compactMap { step -> JournalSource? in
            defer {
                for effect in step.record.effects where effect.kind == .file { written.add(effect.change, by: "") }
            }
            // If an earlier step writes the file, its content is a result of the run.
            guard let action = step.action, let digest = action.source,
                written.step(touching: action.sourceFiles.map(Subject.file)) == nil
            else { return nil }
            return JournalSource(step.path, digest: digest.text, changes: step.record.effects.map(\.change))
        }
        return all.isEmpty ? nil : all
    }
}

/// The remaining steps of a resumed run whose files have changed since it began.
struct ChangedSources {
    /// How each of these steps differs now, in words.
    private(set) var differences: [String] = []
    /// Whether one of them would overwrite or delete a key that its approved plan did not name.
    private var losesKeys = false

    init(_ plan: Plan, _ configuration: RunConfiguration) async {
        let sources = configuration.history?.header.sources ?? []
        let approved = Dictionary(sources.map { ($0.path, $0) }) { first, _ in first }
        for step in plan.steps {
            guard let before = approved[step.path], let action = step.action, let digest = action.source,
                digest.text != before.digest, !action.effects.isEmpty,
                let context = try? Planner(configuration).context(of: step.step)
            else { continue }
            let approval = Approval(before)
            var losses: [Effect] = []
            for effect in action.effects {
                if case .approved? = try? await approval.check(effect, source: digest, ClusterReader(context)) {
                    continue
                }
                losses.append(effect)
            }
            losesKeys = losesKeys || !losses.isEmpty
            differences.append(
                "the file of step \(step.record.number), \"\(step.record.title)\", has changed since the run began; "
                    + Self.words(losses))
        }
    }

    /// Why the run must not continue; nil if it may. Without a terminal, it continues if it loses no further key.
    func objection(_ configuration: RunConfiguration) async -> StepFailure? {
        guard !differences.isEmpty, !configuration.consent.acceptsChangedFiles else { return nil }
        let problem = differences.joined(separator: "; ")
        let refusal = StepFailure(
            .refused, problem,
            help: "restore the file and resume, or accept the new file with resume --confirm "
                + CommandWords.quoted(configuration.identity.name))
        guard let prompt = configuration.host.operatorPrompt else { return losesKeys ? refusal : nil }
        do { try await prompt.confirm(problem) } catch { return error.kind == .cancelled ? error : refusal }
        return nil
    }

    private static func words(_ losses: [Effect]) -> String {
        guard !losses.isEmpty else {
            return "the step may now write different keys and values, but overwrites only the approved keys"
        }
        let shown = losses.prefix(10).map { "\($0.after == nil ? "delete" : "overwrite") \($0.change.facts.subject())" }
        return "the step would now also " + shown.joined(separator: ", ")
            + (losses.count > shown.count ? ", and change \(losses.count - shown.count) more" : "")
    }
}
