package import YAMLSyntax

/// Where a value comes from, however many calls and loops it has passed since.
package struct ValueOrigin: Sendable, Hashable {
    package var root: Root
    /// The fields below the root, such as `outputs` and `revision`. All elements of a list count as one.
    package var fields: [String] = []

    package enum Root: Sendable, Hashable {
        /// An input of the playbook that is run.
        case input(String)
        /// The status and the outputs of the step with this number.
        case result(step: Int)
        case run
        case cluster
        /// The current member of a loop or of a `where`.
        case member
        /// A value without expressions, written in a `for-each` or in the `with` of a call.
        case written(String, at: SourceRange)
        /// The text around the expressions of this value.
        case template(String, at: SourceRange)
        /// A constant in an expression.
        case constant(isText: Bool, at: SourceRange)
        /// The default or the choices of an input. `isText` says that it is a default that is one free text.
        case declared(isText: Bool, at: SourceRange)
    }

    package init(_ root: Root, fields: [String] = []) {
        self.root = root
        self.fields = fields
    }

    /// Whether the other value is this one, or a part of it.
    package func contains(_ other: ValueOrigin) -> Bool { root == other.root && other.fields.starts(with: fields) }

    /// Whether one of the two values is a part of the other.
    package func overlaps(_ other: ValueOrigin) -> Bool { contains(other) || other.contains(self) }

    /// The name of the input; nil for other origins.
    package var input: String? { if case .input(let name) = root { name } else { nil } }

    /// Whether it is the value of a key that a step has read.
    var isValueOfKey: Bool {
        guard case .result = root else { return false }
        return fields.contains { $0 == "value" || $0 == "values" }
    }
}

/// One value that an argument, a condition or another key of a step uses.
package struct ValueUse: Sendable, Hashable {
    /// The keys that lead from the step to the expression, such as `with` and `url`, or only `when`.
    package var keys: [String]
    /// The YAML value that has the expression.
    package var range: SourceRange
    package var origin: ValueOrigin
    package var form: Form
    /// Whether the value arrives as the item of a loop or of a repeated entry.
    package var isFromItem: Bool

    /// How much of a value arrives; a later case is less.
    package enum Form: Sendable, Comparable {
        case whole
        /// As a part of a longer text.
        case inText
        /// Only something that is computed from it, such as its length or the result of a comparison.
        case computed
    }

    /// Whether it is below `with`.
    package var isInArguments: Bool { keys.first == "with" }
    /// Whether it decides if the step is skipped.
    package var decidesSkipping: Bool { keys == ["when"] || keys == ["needs"] }
    /// Whether it is in the `for-each` of the step, or of a repeated entry.
    package var isInForEach: Bool { keys.last == RepeatedEntry.key }
    /// Whether it is the list over which an operation of a transaction is repeated, so that a shorter list does less.
    package var repeatsOperation: Bool {
        isInForEach && form == .whole && (keys.starts(with: ["with", "then"]) || keys.starts(with: ["with", "else"]))
    }
    /// Whether it is in the URL of a `notify` step, or in a URL of the section.
    package var isInWebhookURL: Bool {
        [["with", "url"], ["notify", "url"], ["notify", "heartbeat"], ["notify", "heartbeat", "url"]].contains(keys)
    }
    /// Whether it is in the URL or the body of a webhook.
    var isInWebhook: Bool { isInWebhookURL || keys == ["with", "body"] }
    /// Whether it is in the command that prints a password, whose arguments can be credentials themselves.
    var isInSecretCommand: Bool { keys.suffix(2) == ["password", "command"] }
    /// Whether it is in a value that is written to a key, or compared with one.
    var isInValue: Bool { isInArguments && keys.contains("value") && keys.last != "file" && !isInForEach }
}

extension [ValueUse] {
    /// The uses of the expressions in one YAML value.
    package func within(_ node: Node) -> [ValueUse] { filter { $0.range == node.range } }

    /// The uses that share their expression with the value of a key, as in a condition that compares the two.
    package var besideValuesOfKeys: [ValueUse] {
        let ranges = Set(filter(\.origin.isValueOfKey).map(\.range))
        return filter { ranges.contains($0.range) }
    }
}

extension Playbook {
    /// The uses of its sections and of all its steps.
    package var allUses: [ValueUse] { usesOfSections + allSteps.flatMap(\.uses) }
}

extension PlaybookStep {
    /// Whether its arguments are known only at run time: they use the outcome of a step or the cluster, or name a file,
    /// which an earlier step may write. Whether the items of a loop are known is a fact of that loop.
    package var argumentsReadTheRun: Bool { arguments.namesAFile || readsTheRun(below: "with") }

    /// The same for the items of its own loop.
    package var itemsReadTheRun: Bool { loop?.node.namesAFile == true || readsTheRun(below: RepeatedEntry.key) }

    private func readsTheRun(below key: String) -> Bool {
        uses.contains { use in
            guard use.keys.first == key, !use.isFromItem else { return false }
            if case .result = use.origin.root { return true }
            return use.origin.root == .cluster
        }
    }

    /// Whether its arguments, or the conditions of their entries, use the state of the cluster.
    package var argumentsUseCluster: Bool {
        let inConditions = uses.filter { $0.isInArguments && $0.keys.last == RepeatedEntry.conditionKey }
        return arguments.mentionsCluster || inConditions.contains { $0.origin.root == .cluster && !$0.isFromItem }
    }

    /// Whether it writes a value that an earlier step has read from a key.
    package var copiesValueOfKey: Bool { uses.contains { $0.isInValue && $0.origin.isValueOfKey } }

    /// The uses of the run's ID or time in its arguments.
    package var argumentsNamingRun: [ValueUse] {
        uses.filter { use in
            let isOwnInEachRun = ["id", "stamp", "started"].contains(where: use.origin.fields.contains)
            return use.isInArguments && !use.isInForEach && use.origin.root == .run && isOwnInEachRun
        }
    }

    /// Whether its arguments use the size of a database, which every write changes.
    package var argumentsUseSizes: Bool {
        uses.contains { $0.isInArguments && $0.origin.fields.contains(where: Mention.sizeNames.contains) }
    }
}
