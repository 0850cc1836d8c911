import FoundationEssentials
import Glibc
import PlaybookLanguage
package import PlaybookRecord
package import SystemTools
import YAMLSyntax

/// A playbook and its included files as they were when a run began, so that the run can be resumed whatever happens to
/// the files. The digest in the journal proves that it is the same playbook.
package struct PlaybookCopy: Sendable, Codable {
    /// The version of the format.
    private var playbookCopy = 1
    private let playbook: Data
    /// In the order in which they were read.
    private let included: [Included]
    /// Only in version 3. A saved plan has only their digests.
    private var templates: [Included]?
    /// The URLs of webhooks that the journal omits; nil if there are none.
    var webhooks: [String]?
    /// Only in version 2, for a copy without comments: see ``SavedPlan/File``.
    private var originals: [String]?
    private var seal: String?

    private struct Included: Sendable, Codable {
        var name: String
        var text: String
    }

    init(_ bytes: [UInt8], included: [SourceText] = [], templates: [SourceText] = []) {
        playbook = Data(bytes)
        self.included = included.map { Included(name: $0.name, text: $0.text) }
        add(templates)
    }

    private mutating func add(_ templates: [SourceText]) {
        guard !templates.isEmpty else { return }
        playbookCopy = 3
        self.templates = templates.map { Included(name: $0.name, text: $0.text) }
    }

    /// The copy that a saved plan carries; nil if it has none.
    ///
    /// - Parameter templates: the texts that the plan has the digests of.
    init?(inPlan files: [SavedPlan.File], templates: [SourceText]) {
        guard let own = files.first.flatMap({ Data(base64Encoded: $0.base64) }) else { return nil }
        playbook = own
        included = files.dropFirst().map { file in
            Included(name: file.name, text: String(decoding: Data(base64Encoded: file.base64) ?? Data(), as: UTF8.self))
        }
        if let known = files[0].seal {
            playbookCopy = 2
            seal = known
            originals = files.map { $0.original ?? "" }
        }
        add(templates)
    }

    /// What a saved plan has of the templates.
    package var templateDigests: [SavedPlan.Template] {
        (templates ?? []).map { SavedPlan.Template(name: $0.name, digest: PlaybookFiles.digest(Array($0.text.utf8))) }
    }

    /// The included files, and then the templates.
    private var otherFiles: [Included] { included + (templates ?? []) }

    /// The files for a saved plan, without their comments; none if the playbook must not be stored.
    package func files(of identity: PlaybookIdentity) -> [SavedPlan.File] {
        guard isOf(identity) else { return [] }
        let sources =
            [YAMLDocument.parse(bytes, name: identity.path).source]
            + included.map { SourceText(name: $0.name, text: $0.text) }
        var files = [SavedPlan.File]()
        var sealed = Array(identity.digest.utf8)
        for (source, digest) in zip(sources, digests) {
            guard let text = source.withoutComments else { return [] }
            files.append(SavedPlan.File(name: source.name, base64: Data(text.utf8).base64EncodedString()))
            files[files.count - 1].original = digest
            sealed += text.utf8
        }
        files[0].seal = PlaybookFiles.digest(sealed + (templates ?? []).flatMap(\.text.utf8))
        return files
    }

    /// The digests of the files from which it was made.
    private var digests: [String] {
        originals ?? ([bytes] + included.map { Array($0.text.utf8) }).map(PlaybookFiles.digest)
    }

    var bytes: [UInt8] { Array(playbook) }

    /// Whether this is that playbook, and undamaged.
    func isOf(_ identity: PlaybookIdentity) -> Bool {
        let start = seal == nil ? [] : Array(identity.digest.utf8)
        return PlaybookFiles.digest(start + bytes + otherFiles.flatMap(\.text.utf8)) == seal ?? identity.digest
    }

    /// Reads included files from the copy.
    var includeReader: IncludedFile.Reader {
        { [included = otherFiles] path, from in
            let name = IncludedFiles.name(of: path, from: from)
            guard let file = included.first(where: { $0.name == name }) else {
                return .failure(UnreadableContent("the file is missing from the run's stored copy of the playbook"))
            }
            return .success(IncludedFile(name: name, identity: name, bytes: Array(file.text.utf8)))
        }
    }

    /// Whether it includes others. A later release may change a built-in playbook, and another working directory may
    /// not allow a file.
    var hasIncludes: Bool { !otherFiles.isEmpty }

    /// The files that are missing or have another content now.
    ///
    /// - Parameter path: the playbook's own.
    func changedFiles(_ path: String) -> [String] {
        let ofSteps = zip([path] + included.map(\.name), digests).filter { name, digest in
            guard name == path || !BuiltInPlaybook.isNamed(by: name) else { return false }
            guard let now = try? YAMLFile.read(name) else { return true }
            return PlaybookFiles.digest(
                name == path ? now : Array(YAMLDocument.decode(now, name: name).source.text.utf8)) != digest
        }.map(\.0)
        return ofSteps + templateDigests.filter { $0.unchangedText == nil }.map(\.name)
    }

    /// Whether a package has installed the file, so that it says nothing about what the operator wants.
    ///
    /// - Parameter shipped: the playbooks of this release.
    static func isOfPackage(_ path: String, _ shipped: [String]) -> Bool {
        guard let bytes = try? YAMLFile.read(path) else { return false }
        // The first line names the schema, by a path that depends on the folder.
        func body(_ text: some Collection<UInt8>) -> [UInt8] { Array(text.drop { $0 != UInt8(ascii: "\n") }) }
        return shipped.contains { body($0.utf8) == body(bytes) }
    }
}

/// The copies are in a folder next to the journals. Each is deleted when its run is done, or with its journal.
extension StateFolder {
    /// Writes the copy for a run. It is not synced: if a power cut loses it, `resume` reads the playbook's file.
    package func keep(_ copy: PlaybookCopy, for run: String) throws(FileProblem) {
        guard let data = try? JSONEncoder().encode(copy) else { throw FileProblem(copyPath(run), "cannot be encoded") }
        try Self.makePrivate(copies)
        try writeFile(copyPath(run), Array(data))
    }

    /// The copy for a run; nil if there is none that can be read.
    package func playbook(of run: String) -> PlaybookCopy? {
        (try? YAMLFile.read(copyPath(run), limit: 64 << 20)).flatMap {
            try? JSONDecoder().decode(PlaybookCopy.self, from: Data($0))
        }
    }

    package func removePlaybook(of run: String) { unlink(copyPath(run)) }

    // Not among the journals, because scripts list that folder.
    private var copies: String { runs + "-playbooks" }
    private func copyPath(_ run: String) -> String { "\(copies)/\(run).json" }
}
