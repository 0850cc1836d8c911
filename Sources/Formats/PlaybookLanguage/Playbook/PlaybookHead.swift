import YAMLSyntax

/// What a playbook declares besides its steps, checked in the same way whether it is run or called.
struct PlaybookHead {
    /// Nil if one of its keys has an error.
    let fields: PlaybookFields?
    let inputs: [InputDeclaration]
    let cluster: Node?
    let notify: Node?
    let accept: Node?
    private(set) var findings: [Diagnostic]
    private(set) var mentions: Set<Mention> = []

    /// Reads the head, and declares its version and its inputs in the scope.
    init(_ root: Node, declaringIn scope: inout Scope) {
        let reader = ArgumentReader(scope: Scope(), pass: .check)
        fields = PlaybookFields.read(root, by: reader)
        inputs = root["inputs"].map { InputDeclarationReader(reader: reader).read($0) } ?? []
        cluster = root["cluster"]
        notify = root["notify"].flatMap { $0.isEmptyValue ? nil : $0 }
        accept = root["accept"].flatMap { $0.isEmptyValue ? nil : $0 }
        findings = reader.findings
        if let fields { scope.version = fields.version }
        // An input with an invalid declaration has an unknown type, and using it causes no further findings.
        for entry in root["inputs"]?.entries ?? [] { scope.declare("inputs", entry.key, FieldType(.anything)) }
        for input in inputs { scope.declare("inputs", input.name, input.fieldType) }
        if let cluster { take(ClusterSettings.inspect(cluster, in: PlaybookChecker.clusterScope(scope, for: cluster))) }
        if let notify { take(NotifySettings.inspect(notify, in: PlaybookChecker.clusterScope(scope))) }
        if let accept { take(AcceptedCodes.inspect(accept, in: PlaybookChecker.clusterScope(scope))) }
    }

    /// The names and patterns of `contexts:`.
    var contexts: [String]? { fields?.contexts?.map(\.value) }

    private mutating func take(_ inspection: Inspection) {
        findings += inspection.findings
        mentions.formUnion(inspection.mentions)
    }

    /// The warnings about inputs that neither the head nor the steps use.
    ///
    /// - Parameter findings: all findings of the playbook.
    func unusedInputs(besides used: Set<Mention>, after findings: [Diagnostic]) -> [Diagnostic] {
        guard !findings.contains(where: \.hidesMentions) else { return [] }
        let all = mentions.union(used)
        let unused = inputs.filter { !all.contains(.path("inputs.\($0.name)")) }
        return unused.prefix(Diagnostic.soughtAtMost).map { input in
            Diagnostic(.unusedInput, at: input.range, "the input \"\(input.name)\" is not used", help: "remove it")
        }
    }
}

extension Diagnostic {
    /// Whether a part that could not be read may use a name, which is then not reported as unused.
    fileprivate var hidesMentions: Bool {
        guard isError else { return false }
        return ["EP00", "EP01", "EP03"].contains { code.id.hasPrefix($0) } || code == .unknownAction || code == .include
    }
}
