import Glibc
import PlaybookHost
import PlaybookRecord
import SystemTools

/// The real etcdctl behind the link.
struct RealEtcdctl {
    /// Has its path, or `none`.
    static let variable = "ETCD_PLAYBOOK_ETCDCTL"
    /// Lists the programs that a command has been handed to. One that leads back to this tool is not tried again.
    private static let trailVariable = "ETCD_PLAYBOOK_HANDED_OVER"
    private static let longestTrail = 16

    let path: String
    /// Whether it is a script that adds its own connection, or runs etcdctl elsewhere. The tool cannot know that cluster.
    let choosesCluster: Bool
    private let trail: [String]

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

    /// The words of a script outside of its comment lines; empty for a binary.
    private static func words(ofScript path: String) -> [String] {
        guard let script = readFile(path, limit: 16 << 10), script.hasPrefix("#!") else { return [] }
        let code = script.split(separator: "\n").filter { !$0.drop(while: \.isWhitespace).hasPrefix("#") }
        return code.flatMap { $0.split { $0.isWhitespace || "\"'=;".contains($0) } }.map(String.init)
    }

    /// Replaces this process by that program. Returns only if it cannot be executed.
    ///
    /// - Parameters:
    ///   - arguments: byte for byte.
    ///   - omitted: the variables that it does not get.
    func execute(_ arguments: [UnsafeMutablePointer<CChar>?], without omitted: [String]) {
        var variables: [UnsafeMutablePointer<CChar>?] = []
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
