import PlaybookLanguage
import PlaybookRecord

/// Decides how severe the effects of a step are, and so which confirmation they need.
struct Severity: Sendable {
    var version = LanguageVersion.latest
    /// Whether the step is in a loop, which can delete as many keys as a prefix has.
    var isInLoop = false

    func kind(of effect: Effect) -> EffectKind {
        rule(for: effect).map(version.has) == true ? .destructive : effect.change.facts.kind
    }

    /// Whether this version takes the effect for an ordinary write, and a later one for one that cannot be undone.
    func isLenient(about effect: Effect) -> Bool { rule(for: effect).map(version.has) == false }

    /// The rule under which an ordinary write counts as irreversible; nil if there is none.
    private func rule(for effect: Effect) -> StricterRule? {
        effect.dropsAccessRule ? .droppedAccessRule : isInLoop && effect.deletesKey ? .deletionInLoop : nil
    }
}

extension Effect {
    /// Whether the effect deletes a single key.
    var deletesKey: Bool { if case .key = change { after == nil } else { false } }
}

extension RunConfiguration {
    func severity(at place: Placement) -> Severity {
        Severity(version: scope.version, isInLoop: place.iteration != nil)
    }
}
