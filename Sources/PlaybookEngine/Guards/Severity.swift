import PlaybookLanguage
import PlaybookRecord

/// Decides how severe the effects of a step are, and so which confirmation they need.
struct Severity: Sendable {
    var version = LanguageVersion.latest
    /// Whether the step is in a loop, which can delete as many keys as a prefix has.
    var isInLoop = false

    func kind(of effect: Effect) -> EffectKind {
        version >= .two && isStricterInVersion2(effect) ? .destructive : effect.change.facts.kind
    }

    /// Whether version 1 takes the effect for an ordinary write, and version 2 for one that cannot be undone.
    func isStricterInVersion2(_ effect: Effect) -> Bool { effect.dropsAccessRule || isInLoop && effect.deletesKey }
}

extension Effect {
    /// Whether the effect deletes a single key.
    var deletesKey: Bool { if case .key = change { after == nil } else { false } }
}

extension RunSetting {
    func severity(at place: Placement) -> Severity {
        Severity(version: scope.version, isInLoop: place.iteration != nil)
    }
}
