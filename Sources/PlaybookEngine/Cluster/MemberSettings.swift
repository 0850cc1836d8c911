import Glibc
import PlaybookRecord
package import SystemTools
import YAMLSyntax

/// How etcd is started on this host, from a static pod, a unit of systemd, a file of variables or of flags, or
/// etcd's own YAML.
package struct MemberSettings: Sendable {
    package let path: String
    /// By the names of the flags.
    package private(set) var values: [String: String] = [:]
    /// The words after the program, if it has a command line. etcd rejects only unknown flags, not unknown variables.
    package private(set) var arguments: [String] = []
    /// The path of the program of a unit.
    package private(set) var program: String?
    /// The release in the image of a pod.
    package private(set) var release: String?
    /// The folders of a pod, and where they are on the host.
    private var mounts: [(inside: String, host: String)] = []
    private var isPod = false
    /// The systemd unit that the settings were read from.
    private var ownUnit: String?
    /// The folder that stands for `/`.
    private let root: String

    /// Where distributions keep the file.
    private static let usualPaths = [
        "/etc/kubernetes/manifests/etcd.yaml", "/var/lib/rancher/k3s/server/db/etcd/config",
        "/var/lib/rancher/rke2/server/db/etcd/config", "/etc/etcd.env", "/etc/etcd/etcd.conf.yml",
        "/etc/etcd/etcd.conf",
        "/etc/systemd/system/etcd.service", "/etc/default/etcd", "/var/snap/k8s/common/args/etcd",
    ]

    /// The member of this host, from the first of the usual files that names one.
    package static func find(below root: String) -> Readout<MemberSettings> {
        let unit = SystemdUnit.path(of: "etcd.service", root: root)
        var gap: String?
        for path in usualPaths.map({ root + $0 }) + [unit].compactMap(\.self) {
            guard access(path, F_OK) == 0 || errno == EACCES else { continue }
            do throws(StepFailure) { return .value(try MemberSettings(path: path, root: root)) } catch {
                if error.isOfUnreadableFile { gap = gap ?? error.message }
            }
        }
        return gap.map(Readout.unreadable) ?? .absent
    }

    /// Reads the flags of any program, such as an API server.
    package init(ofProgramIn path: String, root: String) throws(StepFailure) {
        (self.path, self.root) = (path, root)
        try read(path)
    }

    package init(path: String, root: String = "") throws(StepFailure) {
        try self.init(ofProgramIn: path, root: root)
        // With this flag, etcd ignores all other flags and variables.
        if let file = values["config-file"] {
            values = [:]
            try read(onHost(file))
        }
        guard values.keys.contains(where: { $0 == "data-dir" || $0.hasPrefix("listen-") || $0.hasPrefix("initial-") })
        else {
            throw StepFailure(
                .configuration, "\(path) has neither the data directory nor the URLs of a member",
                help: "specify the static pod manifest, the systemd unit, the environment file, or etcd's YAML file")
        }
    }

    private mutating func read(_ path: String) throws(StepFailure) {
        guard isRegularFile(path), let text = readFile(path, limit: 1 << 20) else { throw .unreadableSettings(path) }
        let lines = text.replacing(/\\\r?\n/, with: " ").split(whereSeparator: \.isNewline).map {
            $0.drop { $0.isWhitespace }
        }
        if lines.contains(where: { $0.contains(/^(export +)?ETCD_[A-Z_]+=|^ExecStart=/) }) {
            return try readUnit(path)
        }
        let used = lines.filter { !$0.isEmpty && !$0.hasPrefix("#") }
        if used.first?.contains(/^--\w/) == true { return setArguments(used.flatMap(Self.words)[...]) }
        var options = YAMLOptions.strict
        options.seesTypography = false
        guard let node = YAMLDocument.parse(text, name: path, options: options).root else { return }
        guard let containers = node["spec"]?["containers"]?.items else { return readYAML(node) }
        guard let etcd = containers.first(where: { $0["name"]?.scalar?.text == "etcd" }) ?? containers.first else {
            return
        }
        readPod(etcd, volumes: node["spec"]?["volumes"]?.items ?? [])
    }

    private mutating func readYAML(_ node: Node) {
        for entry in node.entries ?? [] {
            if let text = entry.value.scalar?.text, !text.isEmpty { values[entry.key] = text }
        }
        for (section, prefix) in [("client-transport-security", ""), ("peer-transport-security", "peer-")] {
            for entry in node[section]?.entries ?? [] {
                if let text = entry.value.scalar?.text, !text.isEmpty { values[prefix + entry.key] = text }
            }
        }
    }

    private mutating func readPod(_ container: Node, volumes: [Node]) {
        isPod = true
        var words = ((container["command"]?.items ?? []) + (container["args"]?.items ?? [])).compactMap(\.scalar?.text)
        for variable in container["env"]?.items ?? [] {
            guard let name = variable["name"]?.scalar?.text, let value = variable["value"]?.scalar?.text else {
                continue
            }
            set(name, value)
            words = words.map { $0.replacing("$(\(name))", with: value) }
        }
        setArguments(words.drop { !$0.hasPrefix("-") })
        release = container["image"]?.scalar?.text.firstMatch(of: /:v?(3\.\d+\.\d+)/).map { String($0.1) }
        for mount in container["volumeMounts"]?.items ?? [] {
            let volume = volumes.first { $0["name"]?.scalar?.text == mount["name"]?.scalar?.text }
            guard let inside = mount["mountPath"]?.scalar?.text, let host = volume?["hostPath"]?["path"]?.scalar?.text
            else {
                continue
            }
            mounts.append((inside, host + (mount["subPath"]?.scalar.map { "/" + $0.text } ?? "")))
        }
    }

    /// Reads a unit, or a file of variables. If the host's etcd.service uses that file, the unit has the other
    /// settings: Debian's has the data directory.
    private mutating func readUnit(_ path: String) throws(StepFailure) {
        var unit = try SystemdUnit(path: path, root: root)
        if !unit.command.isEmpty { ownUnit = path.split(separator: "/").last.map(String.init) }
        if unit.command.isEmpty, let service = SystemdUnit.path(of: "etcd.service", root: root),
            let whole = try? SystemdUnit(path: service, root: root),
            whole.environmentFiles.map(absolutePath).contains(absolutePath(path))
        {
            (unit, ownUnit) = (whole, "etcd.service")
        }
        for (name, value) in unit.environment { set(name, value) }
        guard let first = unit.command.first else { return }
        program = first
        setArguments(unit.command.dropFirst())
    }

    /// The words of a line, as a shell splits and unquotes them.
    package static func words(_ line: Substring) -> [String] {
        line.matches(of: /(?:"[^"]*"|'[^']*'|[^\s"'])+/).map { String($0.output.filter { $0 != "\"" && $0 != "'" }) }
    }

    private mutating func set(_ variable: String, _ value: String) {
        guard variable.hasPrefix("ETCD_"), !value.isEmpty else { return }
        values[variable.dropFirst(5).lowercased().replacing("_", with: "-")] = value
    }

    private mutating func setArguments(_ words: ArraySlice<String>) {
        arguments = Array(words)
        values.merge(Self.flags(in: words)) { $1 }
    }

    /// The flags of a command line, as `--name=value` or `--name value`.
    package static func flags(in words: ArraySlice<String>) -> [String: String] {
        var (flags, rest) = ([String: String](), words)
        while let word = rest.popFirst() {
            guard word.hasPrefix("-") else { continue }
            let parts = word.drop { $0 == "-" }.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let next = parts.count == 1 && rest.first?.hasPrefix("-") == false ? rest.popFirst() : nil
            flags[String(parts[0])] = parts.count == 2 ? String(parts[1]) : next ?? "true"
        }
        return flags
    }

    // MARK: Who runs it

    /// Whether the kubelet of this host runs the member.
    package var runsInPod: Bool { isPod || path.contains("/rancher/rke2/") }

    /// The systemd unit that runs the member; nil if there is none, or if the settings do not show it.
    package var unit: String? {
        guard !runsInPod else { return nil }
        let usual = Self.usualPaths.contains { root + $0 == path } ? "etcd.service" : nil
        let name =
            path.contains("/rancher/k3s/")
            ? "k3s.service" : path.contains("/snap/k8s/") ? "snap.k8s.etcd.service" : ownUnit ?? usual
        return name.flatMap { SystemdUnit.path(of: $0, root: root) == nil ? nil : $0 }
    }

    // MARK: With etcd's defaults

    package var name: String { values["name"] ?? "default" }
    package var dataFolder: String { onHost(values["data-dir"] ?? "\(name).etcd") }
    /// Whether the settings say where the data directory is on this host. Otherwise ``dataFolder`` is a guess: it
    /// depends on etcd's working directory, or on a volume that is not a folder of the host.
    package var statesDataFolder: Bool {
        guard let folder = values["data-dir"], folder.hasPrefix("/") else { return false }
        return !isPod || mounts.contains { (folder + "/").hasPrefix($0.inside + "/") }
    }
    package var logFolder: String { values["wal-dir"].map(onHost) ?? dataFolder + "/member/wal" }
    package var database: String { dataFolder + "/member/snap/db" }
    package var peerURLs: [String] { urls("initial-advertise-peer-urls", or: "http://localhost:2380") }
    package var peerListeners: [String] { urls("listen-peer-urls", or: "http://localhost:2380") }
    package var clientURLs: [String] { urls("advertise-client-urls", or: "http://localhost:2379") }
    package var clientListeners: [String] { urls("listen-client-urls", or: "http://localhost:2379") }
    package var listeners: [String] { peerListeners + clientListeners + urls("listen-metrics-urls", or: "") }
    package var joinsExisting: Bool { values["initial-cluster-state"] == "existing" }
    /// Why etcd rejects its timing; nil if it does not.
    package var timingProblem: String? {
        guard let beat = Int32(values["heartbeat-interval"] ?? "100"),
            let election = Int32(values["election-timeout"] ?? "1000"),
            Int(election) < 5 * Int(beat) || election > 50_000
        else { return nil }
        return
            """
            --election-timeout is \(election), but must be at least five times --heartbeat-interval (\(beat)) and at \
            most 50000
            """
    }
    /// The entries of `--initial-cluster`.
    package var initialCluster: [(name: String, url: String)] {
        urls("initial-cluster", or: "").map {
            (String($0.prefix { $0 != "=" }), String($0.drop { $0 != "=" }.dropFirst()))
        }
    }
    /// Its settings as flags, wherever they are written.
    package var flags: [String] { values.sorted { $0.key < $1.key }.map { "--\($0.key)=\($0.value)" } }

    /// Why this member would not read a data directory that is written at this path; nil if it would, or if its
    /// settings do not say.
    package func objection(toRestoringInto path: String) -> String? {
        guard statesDataFolder, !hasOpenValues, absolutePath(path) != absolutePath(dataFolder) else { return nil }
        return """
            etcd on this host reads its data from \(dataFolder), according to \(self.path), and not from \(path). If \
            you start etcd now, it will not have the restored keys. Stop etcd and move the restored directory to the \
            configured path, or restore again with --data-dir \(CommandWords.quoted(dataFolder))
            """
    }

    /// The files of certificates and keys, by their flags.
    package var files: [(flag: String, path: String)] {
        values.filter { $0.key.contains(/(cert|key|ca)-file$/) && $0.value.hasPrefix("/") }.sorted { $0.key < $1.key }
            .map { ($0.key, onHost($0.value)) }
    }
    /// Whether a value is known only when etcd starts, such as `$(POD_IP)` or `%H`.
    package var hasOpenValues: Bool {
        ([name, dataFolder] + peerURLs + listeners).contains { $0.contains("$") || $0.contains(/%[a-zA-Z]/) }
    }

    private func urls(_ flag: String, or byDefault: String) -> [String] {
        (values[flag] ?? byDefault).split(separator: ",").map { $0.filter { !$0.isWhitespace } }
    }

    /// Where a path of the program is on the host.
    package func onHost(_ path: String) -> String {
        let mount = mounts.filter { (path + "/").hasPrefix($0.inside + "/") }.max { $0.inside.count < $1.inside.count }
        return root + (mount.map { $0.host + path.dropFirst($0.inside.count) } ?? path)
    }
}

extension StepFailure {
    static func unreadableSettings(_ path: String) -> StepFailure {
        let isMissing = access(path, F_OK) != 0 && errno == ENOENT
        var failure = StepFailure(
            .configuration, "\(path) cannot be read" + (isMissing ? ": it does not exist" : ""),
            help: isMissing ? "check the path" : "check the path, or run this with sudo")
        failure.isOfUnreadableFile = true
        return failure
    }
}
