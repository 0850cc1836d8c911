package import ClusterObservation
package import EtcdClient
package import EtcdSnapshot
import Glibc
package import PlaybookRecord
import SystemTools

/// What this host shows of its member: flags, ports, and the data folder. Nothing is changed.
package struct LocalMember: Sendable {
    package let settings: MemberSettings
    /// What etcd says about its flags; nil if it takes them, or if that is unknown.
    package var rejectedFlags: String?
    /// The files of certificates and keys that do not exist, by their flags.
    package var missingFiles: [(flag: String, path: String)] = []
    /// The URLs at which other programs listen.
    package var takenPorts: [(url: String, by: HostProcess)] = []
    /// The member's own process; nil if it does not run.
    package var process: HostProcess?
    /// Whether a signal has stopped that process.
    package var isStopped = false
    /// Whether it was tried at each address on which it listens for clients, and has accepted none.
    package var acceptsNoClient = false
    /// A URL to listen at whose address this host does not have.
    package var foreignListener: String?
    /// Whether the data folder exists.
    package var hasFolder = true
    /// How many members its database knows; 0 if it was not read.
    package var knownMembers = 0
    /// What its database has; nil if it was not read.
    package var stored: (keys: Int, revision: Int64)?
    /// How many keys the cluster at the endpoints has; nil if they were not counted.
    package var keysOfCluster: Int64?
    /// Whether its data has the ID of that cluster, but is known not to be a state of it.
    package var hasOtherHistory = false
    /// Whether it has data, and it is unknown whether that is a state of the cluster.
    package var isUncompared = false
    /// Another process that has locked the database.
    package var locker: HostProcess?
    package var log: LogOwner?
    /// What is wrong with the database or the log; nil if nothing, or if the member runs.
    package var damage: String?
    /// The bytes that are free for the data folder.
    package var room: Int64?
    /// The problems in its log that are not over.
    package var logged: [Finding] = []
    package var hasLog = false
    /// Its certificates and their CAs, as far as they have expired.
    package var expired: [ExpiredCertificate] = []
    /// When its database was last written.
    package var written: Timestamp?
    /// Where the other members may serve clients.
    package private(set) var others: [String] = []
    /// The client URLs that the connection settings of this command do not fit.
    package var unasked: [EtcdEndpoint] = []
    /// What could not be checked, and why.
    package private(set) var unchecked: [String] = []

    /// Whether the data directory was found, or the settings say where it must be. A guessed path that has no data
    /// proves nothing.
    package var knowsFolder: Bool { log != nil || settings.statesDataFolder }

    package init(unread settings: MemberSettings) { self.settings = settings }

    /// Looks at the host.
    ///
    /// - Parameter logged: the findings in its log; nil if there is no log.
    /// - Throws: if the settings or the data folder are closed to this user.
    package static func read(_ settings: MemberSettings, logged: [Finding]? = nil) async throws(HostProblem)
        -> LocalMember
    {
        guard !settings.hasOpenValues else {
            throw HostProblem(
                "\(settings.path) has values that are set only when etcd starts",
                help: "write the real values into a copy, and pass it with --etcd-config")
        }
        guard access(settings.dataFolder + "/member", R_OK | X_OK) == 0 || errno != EACCES else {
            throw HostProblem(
                "\(settings.dataFolder) cannot be read by this user", help: "run this with sudo")
        }
        var member = await BlockingThread.run {
            var member = LocalMember(unread: settings)
            member.readProcesses()
            member.readFolder()
            return member
        }
        member.logged = (logged ?? []).filter { $0.severity == .problem && $0.evidence?.isOver == false }
        member.hasLog = logged != nil
        // A failed start is read. Only without one is there anything to predict.
        if member.process == nil, !member.logged.contains(where: { $0.members == [settings.name] }) {
            await member.readFlags()
        }
        return member
    }

    /// Compares its data with the client's cluster, if the member is stopped or has another cluster ID.
    ///
    /// The report names what could not be read: the user may lack the permission, and a running member may be writing.
    package mutating func compare(with view: ClusterView, _ client: EtcdClient) async {
        guard let log, log.cluster != view.id || stored != nil else { return }
        var request = GetRequest(.prefix(""))
        request.countOnly = true
        let answer = view.hasQuorum ? try? await client.get(request) : nil
        let found = answer?.header.clusterID == view.id ? answer : nil
        keysOfCluster = found?.count
        if log.cluster == view.id, view.hasQuorum {
            let answer = found == nil ? nil : try? await history(sharedWith: client)
            hasOtherHistory = answer == .no
            isUncompared = answer != .no && answer != .yes
            if isUncompared {
                let reason = answer == nil ? "not all keys can be read" : "its revision has been compacted"
                unchecked.append("whether \(settings.name) has the cluster's data: \(reason)")
            }
        }
        guard stored == nil else { return }
        let summary = await BlockingThread.run { [settings] in try? EtcdDatabase(path: settings.dataFolder).summarize()
        }
        stored = summary.map { ($0.keys, $0.revision) }
    }

    /// Reads some keys of the cluster at the member's revision, or else as they are now.
    private func history(sharedWith client: EtcdClient) async throws -> MemberHistory.Answer {
        let own = try await BlockingThread.run { [settings] in try MemberHistory.Copy(path: settings.dataFolder) }
        let newest = try await BlockingThread.run { try own.newestKey() }
        var request = GetRequest(.prefix(""))
        request.keysOnly = true
        request.limit = 200
        request.revision = own.revision ?? 0
        let then = try? await client.get(request)
        if then == nil { request.revision = 0 }
        var found = if let then { then } else { try await client.get(request) }
        if then == nil { request.revision = found.header.revision }
        if let newest {
            request.range = .key(newest)
            request.keysOnly = false
            found.keyValues += try await client.get(request).keyValues
        }
        var cluster = MemberHistory.Copy(revision: request.revision, count: Int(found.count))
        for key in found.keyValues {
            cluster.add(
                key.key, key.value, created: key.createRevision, modified: key.modRevision, version: key.version)
        }
        return try await BlockingThread.run { [cluster] in try MemberHistory.isShared(by: own, cluster) }
    }

    /// Tries the addresses on which the member listens for clients. Any response counts, also a rejection.
    package mutating func tryListeners(_ client: EtcdClient) async {
        guard process != nil else { return }
        let responses = await concurrently(settings.clientListeners) { url -> Bool in
            guard var endpoint = try? EtcdEndpoint(url) else { return true }
            if let loopback = ["0.0.0.0": "127.0.0.1", "::": "::1"][endpoint.host] {
                endpoint = EtcdEndpoint(usesTLS: endpoint.usesTLS, host: loopback, port: endpoint.port)
            }
            do throws(EtcdError) {
                // A login is never sent without the TLS of the given endpoints, and this page needs none.
                _ = try await client.serverVersions(of: endpoint, options: .page(within: .seconds(3), closing: true))
                return true
            } catch {
                let isUnanswered = error.isSilent || error.code == .deadlineExceeded || error.outcome == .notSent
                return !isUnanswered || error.code == .tls || error.code == .configuration
            }
        }
        acceptsNoClient = !responses.isEmpty && !responses.contains(true)
    }

    /// Whether this member would respond at an endpoint.
    package func serves(_ endpoint: EtcdEndpoint) -> Bool {
        (settings.clientURLs + settings.listeners).compactMap { try? EtcdEndpoint($0) }.contains { own in
            let isLocal = ["127.0.0.1", "localhost", "::1"].contains(endpoint.host)
            return own.port == endpoint.port
                && (own.host == endpoint.host || isLocal && ["0.0.0.0", "::", "localhost"].contains(own.host))
        }
    }

    private mutating func readProcesses() {
        let listeners = settings.listeners.compactMap { url -> (url: String, by: HostProcess)? in
            guard let endpoint = try? EtcdEndpoint(url), endpoint.socketPath == nil else { return nil }
            return HostProcess.listening(at: endpoint.host, port: endpoint.port).map { (url, $0) }
        }
        // etcd listens before it opens its database. k3s and its like have it built in.
        let own = listeners.first?.url == settings.peerListeners.first ? listeners.first?.by : nil
        process = listeners.map(\.by).first { $0.hasOpen(settings.database) }
        if process == nil, let own, own.name == "etcd", listeners.allSatisfy({ $0.by == own }),
            !isRegularFile(settings.database)
        {
            process = own
        }
        isStopped = process?.isStopped == true
        foreignListener = settings.listeners.first { (try? EtcdEndpoint($0).host).map(isForeignAddress) == true }
        takenPorts = listeners.filter { $0.by != process }
        expired = settings.expiredCertificates()
        missingFiles = settings.files.filter { access($0.path, F_OK) != 0 && errno == ENOENT }
    }

    private mutating func readFolder() {
        let lock = HostProcess.locking(settings.database).flatMap { $0.process == process ? nil : $0 }
        // A reader, such as a colleague's diagnose, keeps etcd from starting for now. It must not hide corrupt data.
        defer { locker = damage != nil && lock?.onlyReads == true ? nil : lock?.process }
        hasFolder = isFolder(settings.dataFolder)
        written = FileFacts(settings.database).map { Timestamp(milliseconds: Int64($0.modified) * 1000) }
        room = AtomicFile.room(for: settings.dataFolder + "/member")
        let port = settings.clientURLs.first.flatMap { try? EtcdEndpoint($0) }
        others = settings.initialCluster.filter { $0.name != settings.name }.compactMap { entry in
            guard let port, let peer = try? EtcdEndpoint(entry.url) else { return nil }
            return EtcdEndpoint(usesTLS: port.usesTLS, host: peer.host, port: port.port).description
        }
        do throws(SnapshotError) {
            log = try LogOwner(folder: settings.logFolder)
            if !knowsFolder {
                room = nil
                unchecked.append(
                    """
                    the data directory: \(settings.path) does not specify where that directory is on this host. Pass \
                    the systemd unit with --etcd-config, or a copy of the file with the absolute path
                    """)
            }
            guard process == nil, lock?.onlyReads != false, let log, !log.isEmpty else { return }
            damage = log.damage
            guard isRegularFile(settings.database) else { return damage = "\(settings.database) is missing" }
            let database = try EtcdDatabase(path: settings.dataFolder)
            let summary = try database.verify().summary
            let members = summary.members
            stored = (summary.keys, summary.revision)
            damage = damage ?? database.log?.damage
            knownMembers = members.count
            others = members.filter { $0.id != log.member }.flatMap(\.clientURLs) + others
        } catch {
            if error.kind == .damaged {
                damage = error.message
            } else {
                unchecked.append("the data directory: \(error.message)")
            }
        }
    }

    /// Lets etcd itself read the flags: with `--version`, it ends after that.
    private mutating func readFlags() async {
        let arguments = settings.arguments.filter { !$0.contains(/^-+version/) }
        rejectedFlags = settings.timingProblem
        guard !arguments.isEmpty, rejectedFlags == nil else { return }
        let release = settings.release.flatMap { TargetRelease(minorOf: $0) }
        if let release, case let removed = arguments.filter(release.lacks), !removed.isEmpty {
            let others = release.replacements(of: removed)
            rejectedFlags =
                "etcd \(release.line) has no \(removed.joined(separator: " "))"
                + (others.isEmpty ? "" : "; it has \(others.joined(separator: " ")) instead")
            return
        }
        let program = settings.program ?? "etcd"
        guard program == "etcd" || program.hasSuffix("/etcd"), let version = await Self.run(program, []),
            release.map({ version.text.contains("etcd Version: \($0.line).") }) ?? true,
            let answer = await Self.run(program, arguments)
        else { return unchecked.append("misspelt flags: this host has no etcd binary of the member's version") }
        if !answer.isGood { rejectedFlags = "etcd says: \(answer.text.prefix { !$0.isNewline }.prefix(300))" }
    }

    private static func run(_ program: String, _ arguments: [String]) async -> (isGood: Bool, text: String)? {
        guard let output = try? UnnamedFile() else { return nil }
        let launch = ChildLaunch(
            program, ["--version"] + arguments, environment: ProcessEnvironment.current.filter { $0.key == "PATH" },
            output: output.path, errors: output.path)
        guard let child = try? await ChildProcess.start(launch) else { return nil }
        let status = await child.wait(within: .seconds(10))
        await child.kill()
        guard let status, let bytes = try? output.read(from: 0, count: 4096) else { return nil }
        return (status == .exited(0), String(decoding: bytes, as: UTF8.self))
    }
}
