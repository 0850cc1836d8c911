package import YAMLSyntax

/// Sets the values of inputs from their defaults, a file of inputs, the environment and the command line; later sources
/// override earlier ones.
package struct InputResolver: Sendable {
    package var declarations: [InputDeclaration]

    package init(_ declarations: [InputDeclaration]) { self.declarations = declarations }

    /// The result, which is complete if no finding is an error.
    package struct Resolution: Sendable {
        package var values: [String: Value]
        package var findings: [Diagnostic] = []
        /// The lists of the file that an empty text has replaced.
        package fileprivate(set) var emptied: [EmptiedList] = []
        /// Inputs with an invalid value.
        fileprivate var refused: Set<String> = []
        /// Inputs that the caller has set.
        package fileprivate(set) var given: Set<String> = []

        package init(values: [String: Value] = [:]) { self.values = values }

        /// Makes the values available to expressions.
        package func apply(to scope: inout Scope, _ declarations: [InputDeclaration]) {
            for declaration in declarations {
                let path = "inputs.\(declaration.name)"
                if let value = values[declaration.name] {
                    scope.set(path, value)
                } else if !declaration.isRequired {
                    scope.setMissing(path, because: "the input \"\(declaration.name)\" is not set")
                }
            }
        }
    }

    /// - Parameters:
    ///   - playbook: the playbook's path, for findings about its declarations.
    ///   - settings: `--set name=value`, in the given order; the last value of a name counts.
    ///   - file: the mapping of `--inputs FILE`.
    ///   - environment: all variables; those for inputs start with `ETCD_PLAYBOOK_INPUT_`.
    ///   - withoutText: the names of variables whose values are not valid UTF-8.
    package func resolve(
        playbook: String, settings: [(name: String, text: String)] = [], file: YAMLDocument? = nil,
        environment: [String: String] = [:], withoutText: Set<String> = []
    ) -> Resolution {
        var resolution = Resolution()
        for declaration in declarations { resolution.values[declaration.name] = declaration.byDefault }
        if let file { read(file, into: &resolution) }
        let fromFile = resolution.values.filter { resolution.given.contains($0.key) }
        readEnvironment(environment, withoutText, into: &resolution)
        readSettings(settings, into: &resolution)
        for declaration in declarations {
            guard case .list(let items)? = fromFile[declaration.name], !items.isEmpty else { continue }
            let setting = settings.last { $0.name == declaration.name }
            guard setting?.text ?? environment[declaration.variable] == "" else { continue }
            let source = setting == nil ? declaration.variable : "--set"
            resolution.emptied.append(EmptiedList(input: declaration.name, source: source, replaced: .list(items)))
        }
        for declaration in declarations where declaration.isRequired && resolution.values[declaration.name] == nil {
            // An invalid value has its own finding.
            guard !resolution.refused.contains(declaration.name) else { continue }
            resolution.findings.append(.missingInput(declaration).located(in: playbook))
        }
        return resolution
    }

    private func read(_ file: YAMLDocument, into resolution: inout Resolution) {
        // A file with only comments contains no inputs.
        var findings = file.problems.filter { $0.kind != .empty }.map { Diagnostic($0) }
        // A file that cannot be read may well have the required inputs.
        if file.root == nil, !findings.isEmpty { resolution.refused.formUnion(declarations.map(\.name)) }
        let reader = ArgumentReader(scope: Scope(), pass: .check)
        if let entries = file.root?.entries {
            for entry in entries { read(entry, by: reader, into: &resolution) }
        } else if let root = file.root {
            reader.reportKind(root, wanted: "a mapping")
        }
        findings += reader.findings
        resolution.findings += Diagnostic.inOrder(findings).map { $0.located(in: file.source.name) }
    }

    private func read(_ entry: Node.Entry, by reader: ArgumentReader, into resolution: inout Resolution) {
        guard let declaration = declarations.first(where: { $0.name == entry.key }) else {
            return reader.report(unknown(entry.key, at: entry.keyRange))
        }
        resolution.values[declaration.name] = nil
        resolution.refused.insert(declaration.name)
        guard let value = InputValueReader(reader: reader).read(entry.value, for: declaration) else { return }
        resolution.values[declaration.name] = value
        resolution.given.insert(declaration.name)
    }

    private func readEnvironment(
        _ environment: [String: String], _ withoutText: Set<String>, into resolution: inout Resolution
    ) {
        for declaration in declarations {
            let variable = declaration.variable
            guard let text = environment[variable] else { continue }
            if withoutText.contains(variable) {
                refuse(declaration, ScalarProblem(.badInputValue, "this is not valid UTF-8"), variable, in: &resolution)
            } else {
                read(text, declaration, from: variable, into: &resolution)
            }
        }
    }

    private func readSettings(_ settings: [(name: String, text: String)], into resolution: inout Resolution) {
        for (name, text) in settings {
            guard let declaration = declarations.first(where: { $0.name == name }) else {
                resolution.findings.append(unknown(name, at: .fileStart).located(in: "--set"))
                continue
            }
            read(text, declaration, from: "--set", into: &resolution)
        }
    }

    private func read(
        _ text: String, _ declaration: InputDeclaration, from source: String, into resolution: inout Resolution
    ) {
        do throws(ScalarProblem) {
            let value = try declaration.type.parse(text)
            if declaration.type.allows(value, among: declaration.choices) {
                resolution.values[declaration.name] = value
                resolution.given.insert(declaration.name)
            } else {
                resolution.refused.insert(declaration.name)
                resolution.findings.append(.notAllowed(declaration, at: .fileStart).located(in: source))
            }
        } catch {
            refuse(declaration, error, source, in: &resolution)
        }
    }

    private func refuse(
        _ declaration: InputDeclaration, _ problem: ScalarProblem, _ source: String, in resolution: inout Resolution
    ) {
        resolution.refused.insert(declaration.name)
        resolution.findings.append(
            Diagnostic(
                .badInputValue, at: .fileStart, "the input \"\(declaration.name)\": \(problem.message)",
                help: problem.help
            ).located(in: source))
    }

    private func unknown(_ name: String, at range: SourceRange) -> Diagnostic {
        let names = declarations.map(\.name)
        let near = NearMiss.of(name, among: names)
        return Diagnostic(
            .unknownInput, at: range, "the playbook has no input \"\(name)\"",
            help: near.map { "did you mean \"\($0)\"?" }, replacement: near,
            choices: names.isEmpty ? nil : .init("inputs", names))
    }
}

extension Diagnostic {
    fileprivate static func missingInput(_ declaration: InputDeclaration) -> Diagnostic {
        Diagnostic(
            .missingInput, at: declaration.range, "the input \"\(declaration.name)\" has no value",
            help: "set it with --set \(declaration.name)=…, in a file with --inputs, or with \(declaration.variable)")
    }

    static func notAllowed(_ declaration: InputDeclaration, at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .badInputValue, at: range, "this value of the input \"\(declaration.name)\" is not allowed",
            choices: .init("allowed", declaration.choices.compactMap(\.text)))
    }
}
