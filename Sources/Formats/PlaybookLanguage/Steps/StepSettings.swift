package import YAMLSyntax

/// `timeout:`: a duration, or an expression that is evaluated later.
package struct TimeLimit: ArgumentValue {
    let node: Node
    /// The value, if it is written directly or is a constant expression.
    package let known: PlaybookDuration?

    var mentionsCluster: Bool { node.mentionsCluster }

    package static var shape: ArgumentShape { PlaybookDuration.shape }
    package static var placeholder: TimeLimit { TimeLimit(.seconds(1)) }
    package static var absent: TimeLimit? { nil }
    package var printed: Value { (known ?? .placeholder).printed }

    package init(_ known: PlaybookDuration) {
        node = Node(.scalar(Scalar("\(known)", style: .plain, start: .start)), range: .fileStart)
        self.known = known
    }

    private init(_ node: Node, known: PlaybookDuration?) {
        self.node = node
        self.known = known
    }

    package static func read(_ node: Node, by reader: ArgumentReader) -> TimeLimit? {
        // An unknown value does not prevent the step.
        let inner = ArgumentReader(scope: reader.scope, pass: .check)
        let known = readLength(node, by: inner)
        reader.take(inner)
        return inner.findings.contains(where: \.isError) ? nil : TimeLimit(node, known: known)
    }

    /// The duration after evaluating its expression.
    package func bind(in scope: Scope) -> Binding<PlaybookDuration> {
        if let known { return .bound(known) }
        return Binding(in: scope) { Self.readLength(node, by: $0) }
    }

    private static func readLength(_ node: Node, by reader: ArgumentReader) -> PlaybookDuration? {
        guard let length = PlaybookDuration.read(node, by: reader) else { return nil }
        if length.nanoseconds <= 0 { reader.report(.noTime(at: node.range)) }
        return length
    }
}

/// How often a step is tried, and after which failures.
package struct StepRetry: ArgumentSet {
    @Argument("The number of attempts, including the first.", in: 2...100)
    package var attempts: Literal<Int64>
    @Argument("The pause before the second attempt; it doubles for each further attempt, up to one minute.")
    package var backoff = Literal(PlaybookDuration.seconds(1))
    @Argument("The classes of failure after which to retry.")
    package var on = [Literal(ErrorClass.unreachable), Literal(ErrorClass.timedOut)]

    package static let mainKey: String? = "attempts"

    package init() {}

    package func validate() -> [FieldProblem] {
        guard on.isEmpty else { return [] }
        return [FieldProblem("on", "the list is empty, so the step would never be retried", help: "remove the key")]
    }

    /// The kinds of failure after which the step is retried.
    package var classes: Set<ErrorClass> { Set(on.map(\.value)) }

    /// The pause after this many attempts.
    package func pause(after attempts: Int64) -> PlaybookDuration {
        let first = min(backoff.value.nanoseconds, Self.longest)
        let doublings = min(max(attempts - 1, 0), 16)
        return PlaybookDuration(nanoseconds: min(first << doublings, Self.longest))
    }

    // The first pause is at most a minute. Doubled sixteen times, it still fits in 64 bits.
    private static let longest: Int64 = 60_000_000_000
}

/// The failure that a step expects: the step succeeds only if it fails in this way.
package struct ExpectedError: ArgumentSet {
    @Argument("The class of the failure.") package var `class`: Literal<ErrorClass>?
    @Argument("Text that its message contains.") package var message: Literal<String>?

    package static let constraints: [FieldConstraint] = [.atLeastOne(["class", "message"])]
    package static let mainKey: String? = "class"

    package init() {}

    package func validate() -> [FieldProblem] {
        var problems: [FieldProblem] = []
        if `class`?.value == .unknown {
            problems.append(
                FieldProblem("class", "an unknown outcome cannot be expected"))
        }
        if message?.value.isEmpty == true {
            problems.append(FieldProblem("message", "the text is empty, so every message would match"))
        }
        return problems
    }
}

/// The kind of a failure, as in `retry` and `expect-error`. A refusal by a guard is not one of them: it can be neither
/// retried nor expected.
package enum ErrorClass: String, PlaybookEnum, Hashable {
    /// An expectation is not met, or the server rejected the call.
    case failed
    /// The step or one of its calls timed out.
    case timedOut = "timed-out"
    /// No member responded.
    case unreachable
    /// The login was rejected, or a permission is missing.
    case denied
    /// Another client repeatedly changed something that the step depends on.
    case conflict
    /// A local file cannot be read or written.
    case file
    /// It is unknown whether a change was applied.
    case unknown
}

/// `keep-alive:`: the id of a lease, or an expression that is evaluated later.
package struct KeptLease: ArgumentValue {
    let node: Node

    package static var shape: ArgumentShape { LeaseID.shape }
    package static var placeholder: KeptLease {
        KeptLease(node: Node(.scalar(Scalar("0", style: .plain, start: .start)), range: .fileStart))
    }
    package static var absent: KeptLease? { nil }
    package var printed: Value { LeaseID.placeholder.printed }

    package static func read(_ node: Node, by reader: ArgumentReader) -> KeptLease? {
        // An unknown value does not prevent the step.
        let inner = ArgumentReader(scope: reader.scope, pass: .check)
        _ = readID(node, by: inner)
        reader.take(inner)
        return inner.findings.contains(where: \.isError) ? nil : KeptLease(node: node)
    }

    /// The id after evaluating its expression.
    package func bind(in scope: Scope) -> Binding<LeaseID> {
        Binding(in: scope) { Self.readID(node, by: $0) }
    }

    private static func readID(_ node: Node, by reader: ArgumentReader) -> LeaseID? {
        guard let id = LeaseID.read(node, by: reader) else { return nil }
        if id.id == 0 {
            reader.report(
                Diagnostic(
                    .invalidArguments, at: node.range.firstLine, "0 is not a valid lease ID",
                    help: "write the ID of a lease, for example ${{ steps.ID.outputs.id }} after a lease-grant"))
        }
        return id
    }
}

/// The user for a step, instead of the user of the playbook's cluster.
package struct LoginFields: ArgumentSet {
    @Argument("The user's name.") package var username: String
    @Argument("A reference to the user's password.") package var password: SecretReference

    package init() {}

    package func validate() -> [FieldProblem] {
        username.isEmpty ? [FieldProblem("username", "the user name is empty", code: .invalidText)] : []
    }

    /// The password in these fields; nil if its reference is not known yet, or not valid.
    package static func password(in node: Node, _ scope: Scope) -> SecretReference? {
        Binding<SecretReference>(in: scope) { reader in
            node["password"].flatMap { SecretReference.read($0, by: reader) }
        }.value
    }
}

extension Diagnostic {
    fileprivate static func noTime(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .invalidArguments, at: range.firstLine, "the timeout must be greater than zero",
            help: "for no limit, remove the key")
    }
}
