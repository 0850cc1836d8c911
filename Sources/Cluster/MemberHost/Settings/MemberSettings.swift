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
    /// Where relative paths begin; nil if that is unknown.
    private var workingFolder: String?
    /// The user and the group that etcd runs as, for `chown`.
    package private(set) var owner = ""
    /// The directories that the running etcd has open, if they are not those of the settings.
    package private(set) var open: (data: String, log: String?)?
    private let host: HostFiles
    private var root: String { host.root }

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
            do throws(HostProblem) { return .value(try MemberSettings(path: path, root: root)) } catch {
                if error.isUnreadable { gap = gap ?? error.message }
            }
        }
        return gap.map(Readout.unreadable) ?? .absent
    }

    /// Reads the flags of any program, such as an API server.
    init(ofProgramIn path: String, _ host: HostFiles) throws(HostProblem) {
        self.path = path
        self.host = host
        try read(path)
    }

    package init(path: String, root: String = "") throws(HostProblem) { try self.init(path: path, .local(below: root)) }

    init(path: String, _ host: HostFiles) throws(HostProblem) {
        try self.init(ofProgramIn: path, host)
        try complete()
    }

    init(_ unit: SystemdUnit, path: String, _ host: HostFiles) throws(HostProblem) {
        self.path = path
        self.host = host
        take(unit)
        try complete()
    }

    private mutating func complete() throws(HostProblem) {
        // With this flag, etcd ignores all other flags and variables.
        if let file = values["config-file"] {
            values = [:]
            try read(onHost(file))
        }
        if let found = ownUnit.flatMap(host.openFolders),
            found.data != configuredFolder.flatMap({ host.lines(.real, $0).first })
        {
            open = found
        }
        guard open != nil || values.keys.contains(where: { $0.contains(/^(data-dir$|listen-|initial-)/) }) else {
            throw HostProblem(
                "\(path) has neither the data directory nor the URLs of a member",
                help: "specify the static pod manifest, the systemd unit, the environment file, or etcd's YAML file")
        }
    }

    private mutating func read(_ path: String) throws(HostProblem) {
        guard let text = try host.read(.text, path) else { throw .unreadable(path, isMissing: true) }
        let lines = text.replacing(/\\\r?\n/, with: " ").split(whereSeparator: \.isNewline).map {
            $0.drop { $0.isWhitespace }
        }
        if lines.contains(where: { $0.contains(/^ExecStart *=/) }) { return take(try SystemdUnit(path: path, host)) }
        if lines.contains(where: { $0.contains(/^(export +)?ETCD_[A-Z_]+ *=/) }) {
            return readVariables(text, at: path)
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
        let contexts = [etcd["securityContext"], node["spec"]?["securityContext"]]
        owner = ["runAsUser", "runAsGroup"].map { key in
            contexts.lazy.compactMap { $0?[key]?.scalar?.text }.first ?? "0"
        }
        .joined(separator: ":")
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

    /// If the host's etcd.service uses this file, the unit has the other settings: Debian's has the data directory.
    private mutating func readVariables(_ text: String, at path: String) {
        if let unit = SystemdUnit.path(of: "etcd.service", root: root).flatMap({ try? SystemdUnit(path: $0, host) }),
            unit.environmentFiles.map(absolutePath).contains(absolutePath(path))
        {
            return take(unit)
        }
        for (name, value) in SystemdUnit.variables(in: text, isForShell: true) { set(name, value) }
    }

    private mutating func take(_ unit: SystemdUnit) {
        ownUnit = unit.name
        program = unit.command.first
        owner = "\(unit.settings["User"] ?? "root"):\(unit.settings["Group"] ?? "")"
        for (name, value) in unit.environment { set(name, value) }
        setArguments(unit.command.dropFirst())
        // A script in etcd's place may change the directory.
        guard program?.hasSuffix("/etcd") == true, unit.name.hasSuffix(".service") else { return }
        workingFolder = unit.settings["WorkingDirectory"].flatMap { $0.wholeMatch(of: /[-!]?(\/.*?)\/*/) }.map {
            "\($0.1)"
        }
    }

    /// The words of a line, as a shell splits and unquotes them.
    static func words(_ line: Substring) -> [String] {
        line.matches(of: /(?:"(?:\\.|[^"\\])*"|'[^']*'|[^\s"'])+/).map { word in
            String(word.output).replacing(/"((?:\\.|[^"\\])*)"|'([^']*)'/) { part in
                part.1.map { String($0).replacing(/\\(["\\])/) { $0.1 } } ?? String(part.2 ?? "")
            }
        }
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
        var flags = [String: String]()
        var rest = words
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
    package var dataFolder: String { open?.data ?? onHost(values["data-dir"] ?? "\(name).etcd") }
    /// Whether it is known where the data directory is on this host. Otherwise ``dataFolder`` is a guess.
    package var statesDataFolder: Bool { open != nil || configuredFolder != nil }
    /// The data directory of etcd's next start; nil if the settings do not show it.
    package var configuredFolder: String? { resolved(values["data-dir"] ?? "\(name).etcd") }
    /// The setting `wal-dir`. A variable that has no value leaves it empty.
    private var ownLog: String? { values["wal-dir"].flatMap { $0.wholeMatch(of: /(\$\{\w+\})?/) == nil ? $0 : nil } }
    package var logFolder: String { open?.log ?? ownLog.map(onHost) ?? dataFolder + "/member/wal" }
    package var statesLogFolder: Bool { open?.log != nil || ownLog.map { resolved($0) != nil } ?? true }
    package var forcesNewCluster: Bool {
        ["1", "t", "true", "yes", "on"].contains(values["force-new-cluster"]?.lowercased())
    }

    /// Nil if a path depends on an unknown value, or on a volume that is not a folder of the host.
    private func resolved(_ path: String) -> String? {
        guard path.hasPrefix("/") || workingFolder != nil, !path.contains(/[$`]|%[a-zA-Z]/),
            !isPod || mounts.contains(where: { (path + "/").hasPrefix($0.inside + "/") })
        else { return nil }
        return onHost(path)
    }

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
        guard let dataFolder = configuredFolder ?? open?.data, absolutePath(path) != absolutePath(dataFolder) else {
            return nil
        }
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
        if !path.hasPrefix("/"), let workingFolder { return "\(root)\(workingFolder)/\(path)" }
        let mount = mounts.filter { (path + "/").hasPrefix($0.inside + "/") }.max { $0.inside.count < $1.inside.count }
        return root + (mount.map { $0.host + path.dropFirst($0.inside.count) } ?? path)
    }
}
