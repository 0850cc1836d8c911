package import YAMLSyntax

/// A name in an expression, with or without a value; or a secret that arguments refer to.
package enum Mention: Sendable, Hashable {
    /// A dotted path with its root: `inputs.count`.
    case path(String)
    /// The last name of a path, or a field after an index.
    case field(String)
    case function(String)
    case secret(SecretReference)
    /// A reference to a secret that contains an expression, with the result if that is known.
    case composedSecret(SecretReference?)
    /// A secret that the playbook has named, or that is the value of a key.
    case secretOfValue(SecretReference)
    /// A condition without `${{ }}`, and the YAML value that has it.
    case condition(Expression, at: SourceRange)

    /// What costs a call to every member: quotas, and when members were started.
    static let quota: Set<Mention> = [.field("db_quota"), .field("db_quota_usage"), .field("running_since")]

    static let sizeNames = ["db_size", "db_size_in_use", "db_size_free", "free_share", "db_quota_usage"]
    static let sizes = Set(sizeNames.map(field))

    /// Whether the value depends on the current state of the cluster.
    var isOfCluster: Bool {
        switch self {
        case .path(let path): path == "cluster" || path.hasPrefix("cluster.")
        case .function(let name): name == ExpressionFunction.member
        case .field, .secret, .composedSecret, .secretOfValue, .condition: false
        }
    }

    /// Whether the value depends on the result of a step.
    var isOfSteps: Bool {
        guard case .path(let path) = self else { return false }
        return path == "steps" || path.hasPrefix("steps.")
    }

    /// The secret, if it is one.
    var secret: SecretReference? {
        guard case .secret(let reference) = self else { return nil }
        return reference
    }

    /// The same for a secret that goes into the value of a key.
    var secretOfValue: SecretReference? {
        guard case .secretOfValue(let reference) = self else { return nil }
        return reference
    }

    /// Whether it names an input.
    var isOfInputs: Bool {
        guard case .path(let path) = self else { return false }
        return path == "inputs" || path.hasPrefix("inputs.")
    }

    /// Whether it names this input, or all of them.
    func isOf(input name: String) -> Bool { self == .path("inputs") || self == .path("inputs.\(name)") }

    /// Whether the value follows from the inputs, the context and the playbook's own text.
    func isKnownBeforePlan(in scope: Scope) -> Bool {
        guard case .path(let path) = self else { return !isOfCluster }
        if isOfItem {
            return scope.loop(of: path.split(separator: ".").map(String.init))?.variables["item"]?.isFromRun != true
        }
        guard isOfInputs else { return path == "run.context" }
        let inputs = scope.roots["inputs"]?.fields ?? [:]
        return !inputs.contains { $0.value.isFromRun && isOf(input: $0.key) }
    }

    /// Whether the value depends on the current item of a loop.
    var isOfItem: Bool {
        guard case .path(let path) = self else { return false }
        return Scope.loopNames.contains(String(path.prefix { $0 != "." }))
    }

    /// Whether the value depends on the current member of a loop.
    var isOfMember: Bool {
        guard case .path(let path) = self else { return false }
        return path == "member" || path.hasPrefix("member.")
    }
}

/// The result of searching arguments.
package struct Inspection: Sendable {
    package var findings: [Diagnostic]
    package var mentions: Set<Mention>
}

extension Expression {
    var mentions: Set<Mention> {
        var mentions: Set<Mention> = []
        collect(&mentions)
        return mentions
    }

    private func collect(_ mentions: inout Set<Mention>) {
        if case .field(_, let name) = form { mentions.insert(.field(name)) }
        if let path {
            mentions.insert(.path(path.joined(separator: ".")))
            return
        }
        if case .call(let call) = form { mentions.insert(.function(call.function)) }
        for child in children { child.collect(&mentions) }
    }
}

extension Node {
    /// Whether it contains a value from a file.
    package var namesAFile: Bool { holds { node in node.entries?.contains { $0.key == "file" } == true } }

    /// The files that its values are read from; nil for a name that is an expression.
    package var namedFiles: [String?] {
        let files = entries?.filter { $0.key == "file" }.map { entry in
            entry.value.scalar.flatMap { Template.isTemplate($0) ? nil : $0.text }
        }
        let inner = entries?.flatMap { entry in
            // No step writes a password, whatever name an expression gives to its file.
            entry.value.namedFiles.filter { $0 != nil || entry.key != "password" }
        }
        return (files ?? []) + (inner ?? []) + (items?.flatMap(\.namedFiles) ?? [])
    }

    /// Whether an expression in `${{ }}` uses the cluster.
    package var mentionsCluster: Bool { holds { $0.mentions(\.isOfCluster) } }

    /// Whether an expression in `${{ }}` uses the item of a loop.
    var mentionsItem: Bool { holds { $0.mentions(\.isOfItem) } }

    /// Whether an expression in `${{ }}` uses this input.
    func mentions(input name: String) -> Bool { holds { $0.mentions { $0.isOf(input: name) } } }

    /// Whether its expressions use nothing from the cluster or from a step.
    func isKnownBeforePlan(in scope: Scope) -> Bool {
        !holds { node in node.mentions { !$0.isKnownBeforePlan(in: scope) } }
    }

    /// Whether its expressions use no other names than inputs.
    var mentionsOnlyInputs: Bool {
        !holds { node in
            node.mentions { mention in
                if case .path(let path) = mention { !path.hasPrefix("inputs.") } else { mention.isOfCluster }
            }
        }
    }

    /// Whether an expression in `${{ }}` of this scalar uses such a name.
    private func mentions(_ fits: (Mention) -> Bool) -> Bool {
        guard let scalar, Template.isTemplate(scalar) else { return false }
        return Template.parse(scalar).template.parts.contains { part in
            guard case .expression(let expression) = part else { return false }
            return expression.mentions.contains(where: fits)
        }
    }

    /// Whether this is true for the node, or for one inside it.
    func holds(_ isSo: (Node) -> Bool) -> Bool {
        if isSo(self) { return true }
        if let entries { return entries.contains { $0.value.holds(isSo) } }
        return items?.contains { $0.holds(isSo) } ?? false
    }
}

extension BareExpression {
    /// Whether it uses the size of a database, which every write changes.
    package var mentionsSizes: Bool { !expression.mentions.isDisjoint(with: Mention.sizes) }
}

extension PlaybookStep {
    /// Whether the step itself, without the steps inside it, uses the state of the cluster at its start.
    package var mentionsCluster: Bool {
        [when, require].contains { $0?.mentionsCluster == true } || timeout?.mentionsCluster == true
            || argumentsUseCluster || [question?.node, login].contains { $0?.mentionsCluster == true }
    }
}

extension Playbook {
    /// Whether an expression can use this list among the outputs of a step.
    package func mentions(list name: String, of step: PlaybookStep) -> Bool {
        guard let id = step.id else { return false }
        return ["steps", "steps.\(id)", "steps.\(id).outputs", "steps.\(id).outputs.\(name)"].contains {
            mentionedResults.contains(.path($0))
        }
    }
}
