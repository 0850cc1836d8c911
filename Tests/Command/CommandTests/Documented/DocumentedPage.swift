import Foundation
import Testing
import YAMLSyntax

/// A page of `docs/`, with the files in it.
struct DocumentedPage {
    let name: String
    let path: String
    let text: String

    static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../..")
        .standardizedFileURL.path

    /// - Parameter name: the name of the file, or its path from `docs/`.
    init(_ name: String) throws {
        self.name = name
        path = "\(Self.root)/docs/\(Self.all.first { $0.hasSuffix("/" + name) } ?? name)"
        text = try String(contentsOfFile: path, encoding: .utf8)
    }

    /// The paths of all pages, and of the README.
    static let all =
        ((try? FileManager.default.subpathsOfDirectory(atPath: "\(root)/docs")) ?? []).filter { $0.hasSuffix(".md") }
        .map { $0.contains("/") ? $0 : "./" + $0 }.sorted() + ["../README.md"]

    /// The content of the blocks in one language.
    func blocks(_ language: String) -> [String] {
        text.matches(of: /(?s)```([a-z]+)\n(.*?)```/).filter { $0.output.1 == language }.map { String($0.output.2) }
    }

    /// A file of `examples/ci`, which the page on CI tells its reader to copy.
    static func pipeline(_ name: String) throws -> Node {
        let text = try String(contentsOfFile: "\(root)/examples/ci/\(name)", encoding: .utf8)
        let parsed = YAMLDocument.parse(text, name: name).root
        return try #require(parsed)
    }
}

extension Node {
    /// The values of a mapping of texts.
    var texts: [String: String] {
        Dictionary((entries ?? []).compactMap { entry in entry.value.scalar.map { (entry.key, $0.text) } }) { $1 }
    }
}
