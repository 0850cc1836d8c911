package import YAMLSyntax

/// One path, or a list of paths.
package struct PathList: ArgumentValue, CustomStringConvertible {
    package var paths: [String]

    package static var shape: ArgumentShape { .either([String.shape, [String].shape]) }
    package static var placeholder: PathList { PathList(paths: [""]) }
    package static var absent: PathList? { nil }
    package var printed: Value { .string(description) }
    package var description: String { paths.joined(separator: " + ") }

    package static func read(_ node: Node, by reader: ArgumentReader) -> PathList? {
        guard node.items != nil || LoopItems.itemType(node, in: reader.scope) != nil else {
            return String.read(node, by: reader).map { PathList(paths: [$0]) }
        }
        guard let paths = [String].read(node, by: reader) else { return nil }
        // `config/${{ run.context }}` must not become `config/`, which has the layers of all contexts.
        let incomplete = node.items?.first { item in
            item.insertions(in: reader.scope).contains { $0.result.value?.hasNoText == true }
        }
        guard let incomplete, reader.pass == .bind else { return PathList(paths: paths) }
        reader.report(
            Diagnostic(
                .emptyValue, at: incomplete.range.firstLine,
                "an expression in this layer has no text, so the path would lead to other files",
                help: "set the value; if it is run.context, pass --context"))
        return nil
    }

    /// The problems of the argument `name`, which has these paths.
    package func problems(_ name: String) -> [FieldProblem] {
        if paths.isEmpty { return [FieldProblem(name, "the list is empty", help: "add a file or a directory")] }
        return paths.contains("") ? [FieldProblem(name, "the file name is empty", code: .invalidText)] : []
    }
}

extension PathList: PathHolder {
    func withPath(_ change: (String) -> String?) -> PathList? {
        let changed = paths.compactMap(change)
        return changed.count == paths.count ? PathList(paths: changed) : nil
    }
}
