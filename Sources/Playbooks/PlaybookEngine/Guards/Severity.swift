import PlaybookLanguage
import PlaybookRecord

/// Decides how severe the effects of a step are, and so which confirmation they need.
struct Severity: Sendable {
    /// See ``RunSetting/Consent/isOfCommand``.
    var isOfCommand = false
    /// Whether the step is in a loop, which can delete as many keys as a prefix has.
    var isInLoop = false

    func kind(of effect: Effect) -> EffectKind {
        let isIrreversible = effect.dropsAccessRule ? !isOfCommand : isInLoop && effect.deletesKey
        return isIrreversible ? .destructive : effect.change.facts.kind
    }
}

extension Effect {
    /// Whether the effect deletes a single key.
    var deletesKey: Bool { if case .key = change { after == nil } else { false } }
}

extension RunConfiguration {
    func severity(at placement: Placement) -> Severity {
        Severity(isOfCommand: consent.isOfCommand, isInLoop: placement.iteration != nil)
    }

    /// Whether an action may delete users or roles, or disable authentication, and that needs a confirmation.
    func confirmsAccessRules(of action: any Action.Type) -> Bool {
        !consent.isOfCommand && action.has(.canDropAccessRules)
    }
}
