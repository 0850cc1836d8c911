import EtcdSnapshot
import FoundationEssentials
import PlaybookRecord
import SystemTools

/// The files of a remote of rclone. Only the operator's configuration says what a remote is, and with which flags.
///
/// A file is written under a hidden name, and moved when it is complete. Most remotes keep no metadata, so that of a file is
/// in the hidden file `.NAME.notes`.
struct RclonePlace: Place {
    private let remote: String
    private let environment: [String: String]

    init(_ remote: String, environment: [String: String]) {
        self.remote = remote
        self.environment = environment.filter { name, _ in Self.variables.contains { name.uppercased().hasPrefix($0) } }
    }

    /// The beginnings of the variables that rclone and the logins of its backends read. Others can hold the secrets of a
    /// playbook.
    private static let variables = [
        "RCLONE_", "AWS_", "AZURE_", "MSI_", "IDENTITY_", "IMDS_", "GOOGLE_", "GCE_", "CLOUDSDK_", "OS_", "ST_", "OCI_",
        "HADOOP_", "KRB5", "SSH_", "GNUPG", "GPG_", "PASSWORD_STORE_", "DBUS_", "SSL_", "HTTP_PROXY", "HTTPS_PROXY",
        "NO_PROXY", "PATH", "HOME", "USER", "LOGNAME", "TMPDIR", "XDG_", "TZ", "LANG", "LC_", "GODEBUG", "GOMEMLIMIT",
    ]

    /// Why this is not the name of a remote; nil if it is one. With other characters, an address could define a remote.
    static func problem(_ remote: String) -> String? {
        guard remote.wholeMatch(of: /\w[\w.+@ -]*/) == nil else { return nil }
        return "write rclone:REMOTE:PATH, with the name of a remote that rclone listremotes shows, and without options"
    }

    func list(_ prefix: String, entering enters: @escaping @Sendable (String) -> Bool) async throws(BackupProblem)
        -> [StoredFile]
    {
        let folder = Self.parts(prefix).folder
        let flags = [
            "lsf", "--recursive", "--max-depth", enters("folder") ? "3" : "1", "--files-only", "--format", "sp",
        ]
        return String(decoding: try await output(flags, folder) ?? [], as: UTF8.self).split(separator: "\n").compactMap
        { line in
            let parts = line.split(separator: ";", maxSplits: 1)
            guard parts.count == 2, let bytes = Int64(parts[0]), !Self.parts(String(parts[1])).name.hasPrefix(".")
            else { return nil }
            return StoredFile(name: folder + parts[1], bytes: bytes)
        }.filter { $0.name.hasPrefix(prefix) }
    }

    func facts(of name: String) async throws(BackupProblem) -> StoredFacts? {
        guard var facts = try await size(of: name) else { return nil }
        let notes = try await output(["cat", "--head", "65536"], Self.hidden(name, "notes")) ?? []
        facts.metadata = (try? JSONDecoder().decode([String: String].self, from: Data(notes))) ?? [:]
        return facts
    }

    private func size(of name: String) async throws(BackupProblem) -> StoredFacts? {
        guard let text = try await output(["lsjson", "--stat", "--no-mimetype"], name) else { return nil }
        guard let entry = try? JSONDecoder().decode(Entry.self, from: Data(text)) else {
            throw BackupProblem(
                .configuration, "what rclone says about \(address(name)) cannot be read",
                advice: "install rclone 1.57 or later")
        }
        let modified = entry.time.flatMap { Timestamp(reading: $0.replacing(/\.[0-9]+/, with: "")) }
        return entry.isFolder
            ? nil : StoredFacts(bytes: entry.bytes, modified: modified.map { Int($0.milliseconds / 1000) })
    }

    private struct Entry: Decodable {
        var bytes: Int64
        var isFolder: Bool
        var time: String?

        enum CodingKeys: String, CodingKey { case bytes = "Size", isFolder = "IsDir", time = "ModTime" }
    }

    func start(of name: String, count: Int) async throws(BackupProblem) -> [UInt8] {
        guard let bytes = try await output(["cat", "--head", "\(count)"], name) else { throw missing(name) }
        return bytes
    }

    func read(_ name: String, _ take: ([UInt8], StoredFacts) async throws(BackupProblem) -> Void)
        async throws(BackupProblem)
    {
        // For a folder, cat gives all files, and for a missing object nothing.
        guard let facts = try await size(of: name) else { throw missing(name) }
        let child = try await start(["cat"], [name])
        var received: Int64 = 0
        while case let piece = await child.process.read(), !piece.isEmpty {
            received += Int64(piece.count)
            try await take(piece, facts)
        }
        guard try await finish(child, name) else { throw missing(name) }
        guard received < facts.bytes else { return }
        throw BackupProblem(
            away: "rclone gave \(received) of the \(facts.bytes) bytes of \(address(name))", advice: "try again")
    }

    func check(_ name: String, replacing: Bool) async throws(BackupProblem) {
        guard try await size(of: name) != nil, !replacing else { return }
        throw BackupProblem(.place, "\(address(name)) already exists and is not overwritten")
    }

    func create(_ name: String, replacing: Bool, metadata: [String: String]) async throws(BackupProblem)
        -> any UnfinishedFile
    {
        let part = Self.hidden(name, String(UInt32.random(in: 0 ... .max), radix: 16) + Self.unfinished)
        return Upload(
            place: self, child: try await start(["rcat"], [part]), part: part, name: name, replaces: replacing,
            metadata: metadata)
    }

    func delete(_ name: String) async throws(BackupProblem) {
        // Only snapshots have notes.
        for name in [name] + (name.hasSuffix(".seg") ? [] : [Self.hidden(name, "notes")]) {
            do throws(BackupProblem) { _ = try await output(["deletefile"], name) } catch {
                // Releases differ in the exit code for a file that does not exist.
                guard try await size(of: name) == nil else { throw error }
            }
        }
    }

    func path(of name: String) -> String? { nil }

    // MARK: New files

    private static let unfinished = ".etcd-playbook.part"

    private final class Upload: UnfinishedFile {
        private let place: RclonePlace
        private let child: Command
        private let part: String
        private let name: String
        private let replaces: Bool
        private let metadata: [String: String]
        private var written: Int64 = 0

        init(
            place: RclonePlace, child: Command, part: String, name: String, replaces: Bool,
            metadata: [String: String]
        ) {
            (self.place, self.child, self.part) = (place, child, part)
            (self.name, self.replaces, self.metadata) = (name, replaces, metadata)
        }

        func write(_ bytes: [UInt8]) async throws(BackupProblem) {
            written += Int64(bytes.count)
            guard await !child.process.write(bytes) else { return }
            _ = try await place.finish(child, name)
            throw place.unwritten(name)
        }

        func commit() async throws(BackupProblem) {
            guard try await place.finish(child, name), let stored = try await place.size(of: part),
                stored.bytes == written
            else {
                throw place.unwritten(name)
            }
            if !replaces { try await place.check(name, replacing: false) }
            if !metadata.isEmpty, let notes = try? JSONEncoder().encode(metadata) {
                let writer = try await place.start(["rcat"], [RclonePlace.hidden(name, "notes")])
                guard await writer.process.write(Array(notes)), try await place.finish(writer, name) else {
                    throw place.unwritten(name)
                }
            }
            try await move(stored)
            guard !metadata.isEmpty else { return }
            // What killed processes have left.
            let flags = ["delete", "--max-depth", "1", "--min-age", "1d", "--include", ".*" + RclonePlace.unfinished]
            _ = try? await place.output(flags, RclonePlace.parts(name).folder)
        }

        /// Gives the file its name. rclone can fail after it has done that, if it loses the response.
        private func move(_ stored: StoredFacts) async throws(BackupProblem) {
            do throws(BackupProblem) {
                guard try await place.output(["moveto", "--ignore-times"], part, name) != nil else {
                    throw place.unwritten(name)
                }
            } catch {
                // A file that was to be replaced can have the same size, but a move keeps the time.
                guard try await place.size(of: part) == nil, let found = try await place.size(of: name),
                    found.bytes == written, !replaces || stored.modified != nil && found.modified == stored.modified
                else { throw error }
            }
        }

        func discard() async {
            await child.process.terminate()
            // In a task of its own, because this one may be cancelled.
            await Task { [place, part] in
                _ = try? await place.output(
                    [
                        "deletefile", "--retries", "1", "--low-level-retries", "1", "--contimeout", "5s", "--timeout",
                        "5s",
                    ], part)
            }.value
        }
    }

    // MARK: The program

    /// A command of rclone that runs.
    private struct Command {
        let process: ChildProcess
        let errors: UnnamedFile
    }

    /// Runs a command of rclone, and returns its output; nil if the file or folder does not exist.
    private func output(_ flags: [String], _ names: String...) async throws(BackupProblem) -> [UInt8]? {
        let child = try await start(flags, names)
        var bytes: [UInt8] = []
        while case let piece = await child.process.read(), !piece.isEmpty {
            guard bytes.count + piece.count <= 1 << 30 else {
                await child.process.terminate()
                throw BackupProblem(
                    .place, "the listing of \(address(names.last ?? "")) exceeds the limit of 1 GiB",
                    advice: "keep the backups in a folder of their own")
            }
            bytes += piece
        }
        return try await finish(child, names.last ?? "") ? bytes : nil
    }

    private func start(_ flags: [String], _ names: [String]) async throws(BackupProblem) -> Command {
        if let problem = Self.problem(remote) { throw BackupProblem(.configuration, problem) }
        let arguments = flags + ["--ask-password=false", "--"] + names.map { "\(remote):\($0)" }
        let errors: UnnamedFile
        do throws(FileProblem) { errors = try UnnamedFile() } catch { throw BackupProblem(error) }
        var launch = ChildLaunch("rclone", arguments, environment: environment, errors: errors.path)
        if flags[0] == "rcat" { launch.input = .pipe } else { launch.output = .pipe }
        do throws(FileProblem) { return Command(process: try await .start(launch), errors: errors) } catch {
            guard error.isMissing else { throw BackupProblem(error) }
            throw BackupProblem(
                .configuration, "\(address(names.last ?? "")) needs the program rclone, which is not on PATH",
                advice: "install it, as with apt install rclone, and define the remote with rclone config")
        }
    }

    /// Waits for a command; false if it has not found its file.
    private func finish(_ child: Command, _ name: String) async throws(BackupProblem) -> Bool {
        let status = await child.process.finish()
        let errors = String(
            decoding: ((try? child.errors.read(from: 0, count: 256 << 10)) ?? []).suffix(4096), as: UTF8.self)
        let last = errors.split(whereSeparator: \.isNewline).last?.replacing(
            /^[0-9\/]+ [0-9:]+ ([A-Z]+ ?: )?/, with: "")
        let words = "rclone failed for \(address(name)): " + (last.map { String($0.prefix(400)) } ?? "\(status)")
        switch status {
        case .exited(0): return true
        case .exited(3), .exited(4): return false
        case _ where Task.isCancelled: throw BackupProblem(.cancelled, "rclone was stopped")
        case _ where errors.contains("in config file"):
            throw BackupProblem(
                .configuration, "rclone has no remote \"\(remote)\" for this user",
                advice: "define it with rclone config, or set RCLONE_CONFIG to the file that has it")
        case _ where errors.contains("no space left"):
            throw BackupProblem(.database(.unwritable), words, advice: "free space there")
        default: throw BackupProblem(away: words, advice: "try again, or look for the cause with rclone lsf \(remote):")
        }
    }

    private func address(_ name: String) -> BackupAddress { .remote(remote, path: name) }

    private func missing(_ name: String) -> BackupProblem {
        BackupProblem(
            .missing, "\(address(name)) does not exist",
            advice: "etcd-playbook snapshot list shows the backups of a folder")
    }

    private func unwritten(_ name: String) -> BackupProblem {
        BackupProblem(
            .place, "rclone has not stored all of \(address(name))",
            advice: "check that the folder or bucket exists, and try again")
    }

    private static func parts(_ path: String) -> (folder: String, name: Substring) {
        let start = path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex
        return (String(path[..<start]), path[start...])
    }

    private static func hidden(_ path: String, _ ending: String) -> String {
        "\(parts(path).folder).\(parts(path).name).\(ending)"
    }
}
