import Glibc
import SystemTools

/// The command line and the environment with which systemd starts a service, by the rules of systemd.service(5) and
/// systemd.exec(5). A file of variables is read as a unit without a command.
struct SystemdUnit {
    /// The variables of the process.
    private(set) var environment: [String: String] = [:]
    /// The words of `ExecStart`. A `${NAME}` without a value stays as it is written.
    private(set) var command: [String] = []
    /// The paths of `EnvironmentFile`, on this host.
    private(set) var environmentFiles: [String] = []

    /// The entries of `UnsetEnvironment`: names, or whole assignments.
    private var unset: [String] = []

    /// The folders with units and their drop-ins, in the order of their precedence.
    private static let folders = [
        "/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system",
        "/lib/systemd/system",
    ]

    /// The path of the unit file that systemd uses for this name; nil if there is none.
    static func path(of name: String, root: String) -> String? {
        folders.map { "\(root)\($0)/\(name)" }.first(where: isRegularFile)
    }

    /// Reads a unit with its drop-ins and its files of variables.
    ///
    /// - Parameter root: the folder that stands for `/`.
    /// - Throws: `configuration` if one of these files exists and cannot be read.
    init(path: String, root: String) throws(StepFailure) {
        let name = String(path.split(separator: "/").last ?? "")
        for file in [path] + (try Self.dropIns(of: name, at: path, root: root)) {
            for (key, value) in try Self.assignments(in: file) { take(key, value, unit: name, root: root) }
        }
        // These files override `Environment`, wherever that is written.
        for file in environmentFiles where access(file, F_OK) == 0 || errno != ENOENT {
            for (key, value) in try Self.assignments(in: file) { set(key, value) }
        }
        environment = environment.filter { !unset.contains($0.key) && !unset.contains("\($0.key)=\($0.value)") }
        command = command.flatMap(expanded)
    }

    private mutating func take(_ key: String, _ text: String, unit: String, root: String) {
        let value = Self.withSpecifiers(text, of: unit)
        switch key {
        case "ExecStart": command = MemberSettings.words(value.drop { "-+!:".contains($0) })
        case "Environment":
            // An empty assignment clears a list.
            if value.isEmpty { environment = [:] }
            for word in MemberSettings.words(value[...]) {
                environment[String(word.prefix { $0 != "=" })] = String(word.drop { $0 != "=" }.dropFirst())
            }
        case "UnsetEnvironment": unset = value.isEmpty ? [] : unset + MemberSettings.words(value[...])
        case "EnvironmentFile":
            environmentFiles = value.isEmpty ? [] : environmentFiles + [root + value.drop { $0 == "-" }]
        default: if key.hasPrefix("ETCD_") { set(key, text) }
        }
    }

    private mutating func set(_ name: String, _ value: String) {
        environment[name] = MemberSettings.words(value[...]).joined(separator: " ")
    }

    /// `$NAME` as a word of its own is split into words; `${NAME}` is replaced within a word.
    private func expanded(_ word: String) -> [String] {
        if let name = word.wholeMatch(of: /\$(\w+)/)?.1 {
            return MemberSettings.words((environment[String(name)] ?? "")[...])
        }
        return [word.replacing(/\$\{(\w+)\}/) { environment[String($0.1)] ?? String($0.0) }]
    }

    /// The drop-ins in the order of their names. If several have the same name, the first folder wins.
    private static func dropIns(of name: String, at path: String, root: String) throws(StepFailure) -> [String] {
        let installed = folders.map { "\(root)\($0)/\(name)" }
        var files: [String: String] = [:]
        for unit in installed.contains(path) ? installed : [path] {
            guard isFolder(unit + ".d") else { continue }
            guard let names = try? namesInFolder(unit + ".d") else { throw .unreadableSettings(unit + ".d") }
            for file in names where file.hasSuffix(".conf") && files[file] == nil { files[file] = "\(unit).d/\(file)" }
        }
        // A link to /dev/null turns a drop-in off.
        return files.sorted { $0.key < $1.key }.map(\.value).filter(isRegularFile)
    }

    /// The lines `KEY=value` of a file.
    private static func assignments(in path: String) throws(StepFailure) -> [(key: String, value: String)] {
        guard let text = readFile(path, limit: 1 << 20) else { throw .unreadableSettings(path) }
        let lines = text.split(whereSeparator: \.isNewline).filter { !$0.contains(/^\s*[#;]/) }
        return lines.joined(separator: "\n").replacing("\\\n", with: " ").split(separator: "\n").compactMap { line in
            line.wholeMatch(of: /\s*(?:export +)?(\w+)\s*=\s*(.*?)\s*/).map { (String($0.1), String($0.2)) }
        }
    }

    /// Replaces the specifiers for the names of the unit and of the host. Others stay as they are written.
    private static func withSpecifiers(_ text: String, of unit: String) -> String {
        let stem = unit.hasSuffix(".service") ? String(unit.dropLast(".service".count)) : unit
        let (prefix, instance) = (String(stem.prefix { $0 != "@" }), String(stem.drop { $0 != "@" }.dropFirst()))
        var known = ["%n": unit, "%N": stem, "%p": prefix, "%%": "%", "%H": hostName()]
        known["%l"] = String(hostName().prefix { $0 != "." })
        if !instance.isEmpty { known["%i"] = instance }
        return text.replacing(/%./) { known[String($0.output)] ?? String($0.output) }
    }
}
