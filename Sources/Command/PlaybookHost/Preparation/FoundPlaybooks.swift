import Glibc
import PlaybookLanguage
import SystemTools
import YAMLSyntax

/// The YAML files in a folder and below it, sorted into playbooks and others, such as inputs, included steps and keys.
package struct FoundPlaybooks: Sendable {
    /// The playbooks in the folder itself, and those further down.
    package private(set) var own: [String] = []
    package private(set) var nested: [String] = []
    package private(set) var others: [String] = []

    /// Reads a folder, without hidden files and without links to folders. A file stands for itself.
    ///
    /// - Throws: `inputMissing` if a folder has no YAML file.
    package init(_ path: String) throws(SessionFailure) {
        if path != "-", isFolder(path) { add(path.hasSuffix("/") ? path : path + "/", isTop: true) }
        // Without any playbook, the findings say what the files lack.
        if own.isEmpty, nested.isEmpty {
            own = try PlaybookFiles.expand(path)
            others = []
        }
    }

    private mutating func add(_ folder: String, isTop: Bool) {
        for name in ((try? namesInFolder(folder)) ?? []).sorted() where !name.hasPrefix(".") {
            let path = folder + name
            var facts = stat()
            let isFolder = lstat(path, &facts) == 0 && facts.st_mode & S_IFMT == S_IFDIR
            if isFolder { add(path + "/", isTop: false) }
            if [".yaml", ".yml"].contains(where: name.lowercased().hasSuffix), isTop || !isFolder {
                if !Self.isPlaybook(path, isTop: isTop) {
                    others.append(path)
                } else if isTop {
                    own.append(path)
                } else {
                    nested.append(path)
                }
            }
        }
    }

    /// In the folder itself, a file counts in doubt, so that a broken playbook cannot pass. Further down, there may be
    /// the files of any program, so it must look like one.
    private static func isPlaybook(_ path: String, isTop: Bool) -> Bool {
        guard isRegularFile(path), let text = readFile(path, limit: 1 << 20) else { return isTop }
        let document = YAMLDocument.parse(text, name: path)
        guard document.problems.isEmpty, let root = document.root else {
            return isTop || text.contains(/(?m)^version: *\d\s/) && text.contains(/(?m)^steps:/)
        }
        let hasVersion = root["version"]?.scalar?.text.wholeMatch(of: /\d/) != nil
        let hasName = root["name"] != nil
        let hasSteps = root["steps"] != nil
        // With a list of actions, it is one in spite of a missing version or a misspelt "steps".
        let hasActions =
            root.entries?.contains { $0.value.items?.contains { $0["action"]?.scalar != nil } == true } == true
        // Many CI systems have a version, a name and steps, too. Their steps have no action, not even a misspelt one.
        let keywords = ["action", "block", "include"]
        let keys = root["steps"]?.items?.flatMap { $0.entries?.map(\.key) ?? [] } ?? []
        if !isTop, !keys.isEmpty,
            !keys.contains(where: { keywords.contains($0) || NearMiss.of($0, among: keywords) != nil })
        {
            return false
        }
        return isTop
            ? hasSteps || hasVersion && hasName : hasName && [hasVersion, hasSteps, hasActions].count { $0 } >= 2
    }
}
