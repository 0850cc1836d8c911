import EtcdSnapshot
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// The bash script that `rebuild` sends to each host. Its sources are in `hosts/`.
struct HostScript: Sendable {
    /// The functions that locate, stop and start etcd.
    var text: String
    let stamp: String
    /// The ID of the new cluster, once it is known.
    var cluster = ""

    init(_ name: String, stamp: String) throws(StepFailure) {
        self.stamp = stamp
        guard let text = ["systemd": Self.systemd, "kubeadm": Self.kubeadm][name] ?? readFile(name, limit: 1 << 20)
        else {
            throw StepFailure(
                .file, "the script \(name) cannot be read", help: "set script to systemd, kubeadm or a file")
        }
        self.text = text
    }

    /// In braces, bash reads all of it before it runs any, and leaves the rest of its input to the commands.
    var bytes: [UInt8] { Array("{\ncluster=\(cluster) stamp=\(stamp)\n\(text)\n\(Self.steps)\n}; exit\n".utf8) }
}

/// A host of a member, and the commands that run there.
struct RebuildHost: Sendable {
    var name: String
    var peerURLs: [String]
    /// Whether it is a member of the new cluster.
    var isKept: Bool
    /// The words before the name of a command of the script.
    var command: [String] = []

    var address: String { peerURLs.first.map(MemberCommand.host) ?? "" }

    func isHost(of member: DatabaseMember) -> Bool {
        member.peerURLs.contains {
            peerURLs.contains($0) || member.name == name && MemberCommand.host(of: $0) == address
        }
    }

    /// How a command has ended.
    struct Reply: Sendable {
        /// The lines that it has printed, by their first words.
        var facts: [String: String] = [:]
        /// Nil if it did not start, or was cut off.
        var status: ExitStatus?
        /// What went wrong; nil if nothing did.
        var problem: String?

        var isRunning: Bool { facts["running"] == "yes" }
        var size: Int64 { facts["size"].flatMap { Int64($0) } ?? 0 }
        /// Whether the script has reported its own end, which ssh and a timeout do not.
        var isCertain: Bool { if case .exited(let code)? = status { code != 255 } else { false } }
    }

    /// Runs a command of the script.
    ///
    /// - Parameter transfer: sends or receives files.
    func run(
        _ verb: String, _ script: HostScript, within limit: Duration, _ performer: Performer,
        transfer: @escaping @Sendable (ChildProcess) async throws -> Void = { _ in }
    ) async -> Reply {
        var script = script
        let copy = performer.copy(named: name)
        if let copy {
            script.text = "locate() { data=\(CommandWords.quoted(copy.dataDirectory)); }; stop_etcd() { :; }; "
            script.text += "start_etcd() { :; }"
            if verb == "stop" { await copy.stop() }
        }
        let (result, isLate) = await within(limit) { [script] in await exchange(verb, script, performer, transfer) }
        var reply = result ?? Reply(problem: "its command was cancelled")
        if isLate { reply = Reply(problem: "its command did not end within \(PlaybookDuration(limit))") }
        if verb == "install", reply.problem == nil { reply.problem = await copy?.start() }
        reply.problem = reply.problem.map { "\(name): \($0)" }
        return reply
    }

    private func exchange(
        _ verb: String, _ script: HostScript, _ performer: Performer, _ transfer: (ChildProcess) async throws -> Void
    ) async -> Reply {
        do {
            let (pipes, started) = try await performer.open(command + [verb])
            if await pipes.write(script.bytes) { try await transfer(pipes) }
            var reply = Reply()
            for line in String(decoding: await pipes.read(), as: UTF8.self).split(whereSeparator: \.isNewline) {
                let words = line.split(separator: " ", maxSplits: 1).map(String.init)
                if words.count == 2 { reply.facts[words[0]] = words[1] }
            }
            reply.status = await pipes.finish()
            if reply.status != .exited(0) { reply.problem = await started.words() }
            return reply
        } catch { return Reply(problem: (error as? StepFailure)?.message ?? "\(error)") }
    }
}
