package import PlaybookLanguage
import SystemTools
package import YAMLSyntax

/// The files of `--inputs`. For each input, the last file that has it wins.
package struct InputFiles: Sendable {
    package private(set) var documents: [YAMLDocument] = []

    package init() {}

    package init(_ paths: [String]) async throws(SessionFailure) {
        for path in paths { try await add(path) }
    }

    /// Reads a further file; `-` is standard input.
    package mutating func add(_ path: String) async throws(SessionFailure) {
        documents.append(YAMLDocument.parse(try await PlaybookFiles.read(path), name: PlaybookFiles.name(of: path)))
    }

    /// The names of the inputs in all files.
    package var names: [String] { documents.flatMap { $0.root?.entries?.map(\.key) ?? [] } }

    /// The inputs of one playbook as one document, which is all that a journal or a saved plan keeps.
    ///
    /// The files may also have inputs of the other playbooks in its directory. These are left out.
    ///
    /// - Parameters:
    ///   - path: the path of the playbook.
    ///   - dropsUnknown: whether the caller has checked the names against its own set of playbooks.
    /// - Returns: the document, and the findings that only the single files can locate.
    package func merged(
        for playbook: Playbook, at path: String, dropsUnknown: Bool = false
    ) -> (document: YAMLDocument?, findings: [Diagnostic]) {
        let declared = Set(playbook.inputs.map(\.name))
        let unknown = Set(names).subtracting(declared)
        let foreign = dropsUnknown || unknown.isEmpty ? unknown : unknown.intersection(Self.declared(beside: path))
        guard documents.count > 1 || !foreign.isEmpty else { return (documents.first, []) }
        var findings: [Diagnostic] = []
        var values: [(name: String, value: Node)] = []
        for var document in documents {
            if let entries = document.root?.entries?.filter({ !foreign.contains($0.key) }) {
                document.root?.content = .mapping(entries)
                values.removeAll { value in entries.contains { $0.key == value.name } }
                values += entries.filter { declared.contains($0.key) }.map { ($0.key, $0.value) }
            }
            let resolution = InputResolver(playbook.inputs).resolve(playbook: path, file: document)
            findings += resolution.findings.filter { $0.code != .missingInput }
        }
        let name = documents.map(\.source.name).joined(separator: ", ")
        return (YAMLDocument.parse(Node.mapping(values).yamlText(), name: name), findings)
    }

    /// The inputs that the playbooks in the directory of a playbook declare.
    static func declared(beside path: String) -> Set<String> {
        guard isRegularFile(path) else { return [] }
        let folder = parentFolder(of: path)
        let files = ((try? namesInFolder(folder)) ?? []).filter { name in
            !name.hasPrefix(".") && [".yaml", ".yml"].contains(where: name.lowercased().hasSuffix)
        }
        let roots = files.map { "\(folder)/\($0)" }.filter(isRegularFile).compactMap { file in
            (try? YAMLFile.read(file)).flatMap { YAMLDocument.parse($0, name: file).root }
        }
        return Set(roots.filter { $0["steps"] != nil }.flatMap { $0["inputs"]?.entries?.map(\.key) ?? [] })
    }
}
