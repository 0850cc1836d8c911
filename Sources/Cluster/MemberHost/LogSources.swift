package import EtcdLogs
import PlaybookRecord
package import SystemTools

/// Reads the logs that the operator names, or finds the log of this host's member.
package enum LogSources {
    /// Fails if a file cannot be read, or if none has a line of etcd.
    package static func named(_ paths: [String]) async throws(HostProblem) -> LogReader {
        let reader = try await read(paths)
        guard reader.records.contains(where: { $0.first != nil }) else {
            let counts = reader.records.map { "\($0.source) (\(HumanValue.count($0.lines, "line")))" }
            throw HostProblem(
                "\(HumanValue.list(counts.isEmpty ? paths : counts)) contains no etcd log entries",
                help: "pass the log of an etcd member, as text or compressed with gzip or zstd, with one entry on each "
                    + "line. For example: journalctl -u etcd | etcd-playbook diagnose --log -")
        }
        if let mixed = reader.interleaved.first {
            throw HostProblem(
                "\(mixed) contains log entries from several members, with no prefix that identifies the member",
                help: "pass each member's log as a separate file, or use kubectl logs --prefix")
        }
        return reader
    }

    private static func read(_ paths: [String]) async throws(HostProblem) -> LogReader {
        let reader: LogReader
        do throws(FileProblem) {
            reader = try await BlockingThread.runCancellable { isCancelled throws(FileProblem) in
                var reader = LogReader()
                var seen = Set<String>()
                for path in try files(in: paths) where seen.insert(path == "-" ? path : absolutePath(path)).inserted {
                    try reader.read(path: path, isNamed: paths.contains(path), isCancelled: isCancelled)
                }
                return reader
            }
        } catch {
            throw HostProblem(error.description, help: "check the path, or run this with sudo")
        }
        return reader
    }

    /// The paths, with the files below each directory in its place.
    private static func files(in paths: [String], depth: Int = 0) throws(FileProblem) -> [String] {
        var found: [String] = []
        for path in paths {
            if isFolder(path), depth < 6 {
                let names = try namesInFolder(path).filter { !$0.hasPrefix(".") }.sorted()
                found += try files(in: names.map { path + (path.hasSuffix("/") ? "" : "/") + $0 }, depth: depth + 1)
            } else if depth == 0 || isRegularFile(path) {
                found.append(path)
            }
        }
        return found
    }

    /// The log of this host's member: its own file, the log of its pod, or the journal of its unit.
    ///
    /// - Parameter root: the directory that stands for `/`.
    package static func own(of settings: MemberSettings, root: String) async -> Readout<LogReader> {
        let paths: [String]
        do throws(FileProblem) { paths = try files(of: settings, root: root) } catch {
            return .unreadable(error.description)
        }
        let reader: LogReader
        if !paths.isEmpty {
            do throws(HostProblem) { reader = try await read(paths) } catch { return .unreadable(error.message) }
        } else if let unit = settings.unit, root.isEmpty {
            do throws(FileProblem) {
                // A member that failed last week has written nothing since.
                let recent = try await journal(of: unit, "--since=-24h")
                reader = recent.records.first?.first == nil ? try await journal(of: unit, "--lines=2000") : recent
            } catch {
                return .unreadable(error.description)
            }
        } else {
            return .absent
        }
        guard reader.records.contains(where: { $0.first != nil }) else {
            return .unreadable(
                "\(reader.records.last?.source ?? "it") contains no etcd log entries that this user can read")
        }
        // The settings may be a copy from another host.
        let names = reader.members.compactMap(\.ownName)
        return names.isEmpty || names.contains(settings.name) ? .value(reader) : .absent
    }

    private static func files(of settings: MemberSettings, root: String) throws(FileProblem) -> [String] {
        let own = (settings.values["log-outputs"] ?? "").split(separator: ",").filter { $0.hasPrefix("/") }
            .map { settings.onHost(String($0)) }.filter(isRegularFile)
        guard own.isEmpty, settings.runsInPod else { return own }
        // The kubelet keeps the log of each container, and of the one before it.
        let pods = root + "/var/log/pods"
        var found: [String] = []
        for pod in try names(in: pods) where pod.hasPrefix("kube-system_etcd-") {
            found += try names(in: "\(pods)/\(pod)/etcd").map { "\(pods)/\(pod)/etcd/\($0)" }
        }
        return found.sorted { (FileFacts($0)?.modified ?? 0, $0) < (FileFacts($1)?.modified ?? 0, $1) }
    }

    /// A directory that does not exist has no logs. A directory that cannot be listed may have some.
    private static func names(in folder: String) throws(FileProblem) -> [String] {
        do { return try namesInFolder(folder) } catch {
            guard error.isMissing else { throw error }
            return []
        }
    }

    private static func journal(of unit: String, _ limit: String) async throws(FileProblem) -> LogReader {
        var reader = LogReader()
        let command = "journalctl -u \(unit) \(limit)"
        reader.begin(command)
        let arguments = ["-u", unit, limit, "--output=short-iso-precise", "--all", "--quiet", "--no-pager"]
        var launch = ChildLaunch("journalctl", arguments, environment: nil)
        launch.output = .pipe
        let child = try await ChildProcess.start(launch)
        while case let piece = await child.read(), !piece.isEmpty { reader.take(piece[...]) }
        let status = await child.finish()
        reader.end()
        // Entries that were read are useful even if a later journal file is corrupt.
        guard status == .exited(0) || reader.records.first?.first != nil else {
            throw FileProblem(command, "failed with \(status); run it yourself to see why, with sudo if necessary")
        }
        return reader
    }
}
