import Glibc
import PlaybookHost
import PlaybookRecord
import SystemTools

/// The real etcdctl behind the link.
struct RealEtcdctl: Sendable {
    /// Has its path, or `none`.
    static let variable = "ETCD_PLAYBOOK_ETCDCTL"
    /// What to do about a line that only the real program can run.
    static let advice = "put the real etcdctl later in PATH, or name it in \(variable)"
    /// Lists the programs that a command has been handed to. One that leads back to this tool is not tried again.
    private static let trailVariable = "ETCD_PLAYBOOK_HANDED_OVER"
    private static let longestTrail = 16
    /// Stands in the trail of a command that ``ask(_:without:password:)`` has started.
    private static let probeMark = "probe"

    let path: String
    /// Whether it is a script, which may choose a cluster in any way. See ``ScriptReach``.
    let isScript: Bool
    /// Whether its text shows that it adds its own connection, or runs etcdctl elsewhere.
    let choosesCluster: Bool
    private let trail: [String]

    /// Whether this process answers a question of the link, because a script has led back to it.
    var isInProbe: Bool { trail.contains(Self.probeMark) }

    /// Finds it; nil if there is none.
    ///
    /// - Parameters:
    ///   - words: the name of the command, and its operands. They tell this command from one that `lock` runs.
    ///   - program: the name with which this process was started.
    init?(for words: [String], program: String, _ environment: HostEnvironment) {
        let earlier = (environment[Self.trailVariable] ?? "").split(separator: " ").map(String.init)
        guard environment[Self.variable] != "none", earlier.count < Self.longestTrail else { return nil }
        let own = FileID(access("/proc/self/exe", F_OK) == 0 ? "/proc/self/exe" : program)
        let command = words.joined(separator: "\0").utf8.reduce(UInt64(0)) { $0 &* 1_000_003 &+ UInt64($1) }
        for path in Self.candidates(after: own, environment) {
            guard let id = FileID(path), isExecutable(path), id != own else { continue }
            let mark = "\(String(command, radix: 16)):\(id.device):\(id.inode)"
            let script = Self.words(ofScript: path)
            // A wrapper of this tool would repeat its own work, and add its flags again.
            let wrapsTool = script.contains {
                $0 == "etcd-playbook" || $0.hasPrefix("/") && own != nil && FileID($0) == own
            }
            guard !earlier.contains(mark), !wrapsTool else { continue }
            self.path = path
            isScript = !Self.isBinary(path)
            choosesCluster = script.contains(where: Self.signsOfConnection.contains)
            trail = earlier + [mark]
            return
        }
        if let named = environment[Self.variable], earlier.isEmpty {
            Console(Redactor()).say("warning: \(Self.variable) is \(named), which is not the path of a real etcdctl")
        }
        return nil
    }

    private static let signsOfConnection: Set = [
        "--endpoints", "--cacert", "ETCDCTL_ENDPOINTS", "ETCDCTL_CACERT", "docker", "podman", "nerdctl", "crictl",
        "kubectl", "ssh",
    ]

    /// The paths at which it may be. Those before the link in `PATH` may be wrappers that have called the link.
    private static func candidates(after own: FileID?, _ environment: HostEnvironment) -> [String] {
        let named = environment[variable]
        if let named, named.contains("/") { return [named] }
        let folders = (environment["PATH"] ?? "").split(separator: ":", omittingEmptySubsequences: false)
        let paths = folders.map { "\($0.isEmpty ? "." : $0)/\(named ?? "etcdctl")" }
        return Array(paths.dropFirst(paths.firstIndex { own != nil && FileID($0) == own } ?? 0))
    }

    /// A shell also runs a script without a #! line. A script must be readable.
    private static func isBinary(_ path: String) -> Bool {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return true }
        defer { close(file) }
        var start = [UInt8](repeating: 0, count: 4)
        return read(file, &start, 4) == 4 && start == [0x7f] + Array("ELF".utf8)
    }

    /// The words of a script outside of its comment lines; empty for a binary.
    private static func words(ofScript path: String) -> [String] {
        guard let script = readFile(path, limit: 16 << 10), script.hasPrefix("#!") else { return [] }
        let code = script.split(separator: "\n").filter { !$0.drop(while: \.isWhitespace).hasPrefix("#") }
        return code.flatMap { $0.split { $0.isWhitespace || "\"'=;".contains($0) } }.map(String.init)
    }

    /// The minor version, such as 5 for 3.5; nil if the program does not speak the v3 API in this environment.
    func minorVersion() async -> Int? {
        let text = String(decoding: await ask(["version"])?.output ?? [], as: UTF8.self)
        return text.firstMatch(of: /API version: 3\.(\d+)/).flatMap { Int($0.1) }
    }

    /// Runs a command that only reads. It gets neither standard input nor the terminal, and its errors are dropped.
    ///
    /// - Parameters:
    ///   - omitted: the variables that it does not get.
    ///   - password: that of the user, if the tool has asked for it.
    /// - Returns: nil if it cannot be started.
    func ask(_ words: [String], without omitted: [String] = [], password: String? = nil) async -> CollectedOutput? {
        var variables = ProcessEnvironment.current.filter { !omitted.contains($0.key) }
        if let password { variables["ETCDCTL_PASSWORD"] = password }
        variables[Self.trailVariable] = Self.probeMark
        // As a shell does, this runs a script that has no #! line.
        var launch = ChildLaunch(
            collecting: "/bin/sh", ["-c", #"exec "$0" "$@""#, path] + words, environment: variables)
        launch.getsPasswords = true
        launch.hasTerminal = false
        guard let child = try? await ChildProcess.start(launch) else { return nil }
        return await child.collect(limit: 1 << 20, within: .seconds(60))
    }

    /// Replaces this process by that program. Returns only if it cannot be executed.
    ///
    /// - Parameters:
    ///   - arguments: byte for byte.
    ///   - omitted: the variables that it does not get.
    ///   - password: that of the user, if the tool has asked for it.
    func execute(_ arguments: [UnsafeMutablePointer<CChar>?], without omitted: [String], password: String?) {
        let omitted = omitted + (password == nil ? [] : ["ETCDCTL_PASSWORD"])
        var variables: [UnsafeMutablePointer<CChar>?] = password.map { [strdup("ETCDCTL_PASSWORD=\($0)")] } ?? []
        var entry = environ
        while let text = entry.pointee {
            let name = String(String(cString: text).prefix { $0 != "=" })
            if name != Self.trailVariable, !omitted.contains(name) { variables.append(text) }
            entry += 1
        }
        variables += [strdup("\(Self.trailVariable)=\(trail.joined(separator: " "))"), nil]
        let line = [strdup(path)] + arguments + [nil]
        execve(path, line, variables)
        // A shell runs a script that has no #! line itself.
        if errno == ENOEXEC { execve("/bin/sh", [strdup("sh")] + line, variables) }
        Console(Redactor()).say("warning: \(path) cannot be executed: \(systemMessage(errno))")
    }
}

/// What all names and links of a regular file have in common.
private struct FileID: Equatable {
    let device: dev_t
    let inode: ino_t

    init?(_ path: String) {
        var facts = stat()
        guard stat(path, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG else { return nil }
        device = facts.st_dev
        inode = facts.st_ino
    }
}
