package import YAMLSyntax

/// The declaration of an action: everything that the checker, the schema and the manual need.
package struct ActionDeclaration: Sendable {
    /// In kebab-case.
    package var name: String
    /// One sentence.
    package var summary: String
    /// Further paragraphs for the manual.
    package var discussion: String
    package var examples: [ActionExample]
    /// The names in other tools.
    package var otherNames: [String]
    /// Whether running it twice has the same result as running it once.
    package var isIdempotent: Bool
    /// Whether a step with these arguments and without a timeout may wait forever.
    package var mayWaitForever: @Sendable (Node) -> Bool
    /// Checks a `with:` node without evaluating anything.
    package var inspect: @Sendable (Node, Scope) -> Inspection
    /// Reads a `with:` node for what the reader notes on the way.
    let read: @Sendable (Node, ArgumentReader) -> Void
    /// The outputs of a loop with the argument `batch`; nil if the action has no such loops.
    package var batchOutputs: (any OutputSet.Type)?
    // A playbook uses few of the actions, so the declarations of each are read when they are needed.
    private let fields: @Sendable () -> [FieldDeclaration]
    private let rules: @Sendable () -> [FieldConstraint]
    private let results: @Sendable () -> [OutputDeclaration]

    package init<Arguments: ArgumentSet, Outputs: OutputSet>(
        name: String, summary: String, discussion: String = "", arguments: Arguments.Type, outputs: Outputs.Type,
        examples: [ActionExample] = [], otherNames: [String] = [], isIdempotent: Bool = true,
        mayWaitForever: @escaping @Sendable (Node) -> Bool = { _ in false }
    ) {
        self.name = name
        self.summary = summary
        self.discussion = discussion
        self.examples = examples
        self.otherNames = otherNames
        self.isIdempotent = isIdempotent
        self.mayWaitForever = mayWaitForever
        inspect = { Arguments.inspect($0, in: $1) }
        read = { _ = Arguments.read($0, by: $1) }
        fields = { Arguments.fields }
        rules = { Arguments.allConstraints }
        results = { Outputs.outputs }
    }

    package var arguments: [FieldDeclaration] { fields() }
    package var constraints: [FieldConstraint] { rules() }
    package var outputs: [OutputDeclaration] { results() }

    /// The type of `steps.<id>.outputs`.
    package var outputType: RecordType { Self.type(of: outputs) }

    static func type(of outputs: [OutputDeclaration]) -> RecordType {
        RecordType(Dictionary(outputs.map { ($0.name, FieldType($0.type)) }, uniquingKeysWith: { first, _ in first }))
    }
}

/// An example of an action, for the manual and the tests.
package struct ActionExample: Sendable, Hashable {
    /// What the example does, in one sentence.
    package var caption: String
    /// One or more steps as in a playbook, starting with `- action: …`.
    package var yaml: String

    package init(_ caption: String, _ yaml: String) {
        self.caption = caption
        self.yaml = yaml
    }
}
