import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import YAMLSyntax

/// A key that `sync` takes from the playbook.
struct SyncedKey: ArgumentSet {
    @Argument("The complete key, which must be under the prefix.") var key: KeyArgument<ByteText>
    @Argument("Its value. One from a file or a template counts as a secret. Of a JSON template, plans show the paths.")
    var value: Content

    /// A value, and whether it was read from a file.
    struct Content: ArgumentValue {
        let content: KeyContent
        var isFromFile = false

        var bytes: [UInt8] { content.bytesOrPlaceholder }
        /// Whether a plan without the cluster does not read it.
        var isSecret: Bool { isFromFile || content.hasSecret }
        var isHidden: Bool { isSecret || content.isTemplate }

        static var shape: ArgumentShape { KeyContent.shape }
        static var placeholder: Content { Content(content: .placeholder) }
        static var absent: Content? { nil }
        var printed: Value { .string("") }

        static func read(_ node: Node, by reader: ArgumentReader) -> Content? {
            guard let path = node["file"] else { return KeyContent.read(node, by: reader).map { Content(content: $0) } }
            if reader.pass == .bind, !reader.scope.readsSecretFiles {
                return String.read(path, by: reader).map { _ in
                    Content(content: KeyContent(Placeholder.value), isFromFile: true)
                }
            }
            guard let content = KeyContent.read(node, by: reader) else { return nil }
            guard content.bytes?.isEmpty == true else { return Content(content: content, isFromFile: true) }
            // A secret manager that has failed leaves an empty file.
            reader.report(
                Diagnostic(
                    .unreadableContent, at: path.range.firstLine, "the file with this secret is empty",
                    help: "restore the file; for an empty value, write \"\""))
            return nil
        }
    }
}

extension [SyncedKey] {
    /// The keys whose old and new values no report shows.
    var hiddenKeys: Set<[UInt8]> { Set(filter(\.value.isHidden).map(\.key.bytes)) }

    /// Those of them of whose values a plan without the cluster can compare nothing.
    var assumedKeys: Set<[UInt8]> { Set(filter { $0.value.isFromFile || $0.value.content.isOpaque }.map(\.key.bytes)) }

    /// The templates and the JSON values with secrets, by their keys.
    var documents: [[UInt8]: KeyContent] {
        Dictionary(filter(\.value.content.isDocumentOrTemplate).map { ($0.key.bytes, $0.value.content) }) { first, _ in
            first
        }
    }

    /// What is wrong with the argument `keys` of a step with this prefix.
    func problems(below prefix: [UInt8]) -> [FieldProblem] {
        var seen: Set<[UInt8]> = []
        for key in map(\.key.bytes) {
            guard key.starts(with: prefix) else {
                let message = "the key \(KeyText(key)) is not under the prefix \(KeyText(prefix))"
                return [
                    FieldProblem("keys", with: ["prefix"], message, help: "write the complete key, with the prefix")
                ]
            }
            guard seen.insert(key).inserted else {
                return [
                    FieldProblem("keys", "the key \(KeyText(key)) is listed twice", help: "remove one of the entries")
                ]
            }
        }
        return []
    }
}
