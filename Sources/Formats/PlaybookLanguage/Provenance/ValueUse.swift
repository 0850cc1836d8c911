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
    var isInSecretCommand: Bool {
        keys.suffix(2) == ["password", "command"] || keys.first == KeyContent.secrets && keys.last == "command"
    }
    /// Whether it is in a value that is written to a key, or compared with one.
    var isInValue: Bool {
        isInArguments && keys.contains("value") && keys.last != "file" && keys.last != "env" && !isInForEach
    }
    /// Whether it is one of these fields of `run`.
    package func isOfRun(_ fields: [String]) -> Bool {
        origin.root == .run && fields.contains(where: origin.fields.contains)
    }
    /// Whether it is the run's ID or time.
    package var namesRun: Bool { isOfRun(["id", "stamp", "started"]) }
}

extension [ValueUse] {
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
