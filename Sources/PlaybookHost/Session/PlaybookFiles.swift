import Digests
import Glibc
package import PlaybookEngine
package import PlaybookLanguage
import PlaybookRecord
import SystemTools
import YAMLSyntax

/// Finds and reads the files of playbooks.
package enum PlaybookFiles {
    /// The name of standard input in findings.
    package static let inputName = "<stdin>"

    /// The bytes of a file. `-` is standard input, which is read without a time limit.
    package static func read(_ path: String) async throws(SessionFailure) -> [UInt8] {
        do throws(UnreadableFile) {
            guard path == "-" else { return try YAMLFile.read(path) }
            let result = await BlockingThread.run { () -> Result<[UInt8], UnreadableFile> in
                Result { () throws(UnreadableFile) in try YAMLFile.read(path) }
            }
            return try result.get()
        } catch {
            let verdict: Verdict = error.kind == .tooLarge ? .invalid : .inputMissing
            throw SessionFailure(verdict, "\(name(of: path)) cannot be read: \(error.reason)")
        }
    }

    package static func name(of path: String) -> String { path == "-" ? inputName : path }

    /// SHA-256 of a file's bytes, in hexadecimal.
    package static func digest(_ bytes: [UInt8]) -> String {
        SHA256Hasher.hash(bytes).hexadecimal
    }

    /// The playbooks at a path: the file itself, or all YAML files in a folder, sorted by name.
    package static func expand(_ path: String) throws(SessionFailure) -> [String] {
        guard path != "-", let folder = opendir(path) else { return [path] }
        defer { closedir(folder) }
        var names: [String] = []
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            let isYAML = [".yaml", ".yml"].contains { name.lowercased().hasSuffix($0) }
            if isYAML, !name.hasPrefix(".") { names.append(name) }
        }
        guard !names.isEmpty else {
            throw SessionFailure(.inputMissing, "the folder \(path) holds no playbook: no file in it ends in .yaml")
        }
        return names.sorted().map { path.hasSuffix("/") ? path + $0 : "\(path)/\($0)" }
    }
}

/// Reads the files that a playbook includes, which must be in or below its own folder.
package enum IncludedFiles {
    /// The reader for a playbook at this path; nil for standard input, which has no folder.
    package static func reader(for path: String) -> IncludedFile.Reader? {
        guard path != "-", let root = canonical(folder(of: path)) else { return nil }
        return { path, from in read(path, from: from, root: root) }
    }

    private static func read(_ path: String, from: String, root: String) -> Result<IncludedFile, UnreadableContent> {
        guard !path.isEmpty, !path.hasPrefix("/"), !path.utf8.contains(0) else {
            return .failure(UnreadableContent("its path must be relative to the file that includes it"))
        }
        let name = name(of: path, from: from)
        guard let identity = canonical(name) else { return .failure(UnreadableContent("no such file")) }
        guard identity.hasPrefix(root == "/" ? root : root + "/") else {
            return .failure(UnreadableContent("it is outside the playbook's folder"))
        }
        do throws(UnreadableFile) {
            return .success(IncludedFile(name: name, identity: identity, bytes: try YAMLFile.read(identity)))
        } catch { return .failure(UnreadableContent(error.reason)) }
    }

    /// The name of an included file: its path from where the playbook's own path begins.
    static func name(of path: String, from includer: String) -> String { joined(folder(of: includer), path) }

    private static func folder(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// The path without `.`, and without `..` where it can be resolved.
    private static func joined(_ folder: String, _ path: String) -> String {
        var parts: [Substring] = folder == "." ? [] : folder.split(separator: "/", omittingEmptySubsequences: false)
        for part in path.split(separator: "/") where part != "." {
            if part == "..", let last = parts.last, last != "..", !last.isEmpty {
                parts.removeLast()
            } else {
                parts.append(part)
            }
        }
        return parts.joined(separator: "/")
    }

    /// The path with links resolved; nil if it does not exist.
    static func canonical(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}

/// A playbook that is checked while the command still parses its arguments, which saves a few milliseconds.
///
/// The result is used only if the file turns out to be the requested one; ``of(_:_:)`` compares them.
package struct PrecheckedPlaybook: Sendable {
    /// The check in progress for the command in this task; nil if there is none.
    @TaskLocal package static var current: Task<PrecheckedPlaybook?, Never>?

    private let path: String
    private let bytes: [UInt8]
    package let result: CheckedPlaybook
    /// SHA-256 of the file, in hexadecimal.
    let digest: String

    /// Checks the file that the arguments, without the command's name, probably mean. Nil if there is no such file, or
    /// if it has a problem, which the normal check will report.
    package static func check(amongst arguments: [String], _ catalog: Catalog) -> PrecheckedPlaybook? {
        let named = arguments.first { path in
            !path.hasPrefix("-") && [".yaml", ".yml"].contains { path.hasSuffix($0) }
        }
        guard let path = named, let bytes = try? YAMLFile.read(path) else { return nil }
        let checker = PlaybookChecker(
            actions: catalog.declarations, readInclude: IncludedFiles.reader(for: path))
        let result = checker.check(bytes, name: PlaybookFiles.name(of: path))
        guard !result.hasErrors else { return nil }
        return PrecheckedPlaybook(path: path, bytes: bytes, result: result, digest: PlaybookFiles.digest(bytes))
    }

    /// The result for these bytes if they have already been checked; nil otherwise.
    package static func of(_ bytes: [UInt8], _ request: SessionRequest) async -> PrecheckedPlaybook? {
        guard !request.allowsLiteralSecrets, let ahead = await current?.value else { return nil }
        // Included files may have changed since.
        guard ahead.path == request.path, ahead.bytes == bytes, ahead.result.included.isEmpty else { return nil }
        return ahead
    }
}
