import ArgumentParser
import BackupPlaces
import EtcdSnapshot
import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookRecord
import PlaybookReports
import SystemTools

/// `snapshot list`: shows which moments of a followed cluster can be restored.
struct SnapshotListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Show the snapshots of a followed cluster, the moments that can be restored, and gaps.",
        discussion: """
            Examples:
              etcd-playbook snapshot list /var/backups/etcd
              etcd-playbook snapshot list s3://backups/etcd/prod

            etcd-playbook follow writes there. Only the names of the files are read.

            Exit codes: 0 shown, 66 the place cannot be read, or is not that of a followed cluster.
            """
    )

    @ArgumentParser.Argument(help: "The folder, or s3://BUCKET/NAME.", completion: .directory, transform: backupOption)
    var place: String

    @OptionGroup(title: "Output")
    var options: OutputOptions

    @concurrent func run() async throws {
        let output = CommandOutput(options)
        do throws(SessionFailure) {
            let found = try await output.showing("Listing \(place)") { () throws(SessionFailure) in
                try await FollowedPlace.opening(place, BackupStorage(environment: ProcessEnvironment.current))
            }
            try output.show(MomentsRecord(found)) { Page($0) }
        } catch {
            output.show(error)
            throw ExitCode(error.verdict.exitCode)
        }
    }
}

/// `snapshot changes`: shows when keys changed.
struct SnapshotChangesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "changes",
        abstract: "Show when keys of a followed cluster changed, and the revision before.",
        discussion: """
            Examples:
              etcd-playbook snapshot changes /var/backups/etcd \\
                /registry/secrets/shop/database
              etcd-playbook snapshot changes s3://backups/etcd/prod \\
                --prefix /registry/pods/ --deletions

            Values are not shown. The times are those at which the changes arrived at the follower.

            Exit codes: 0 shown, 1 a file after the last snapshot is damaged, 66 the place cannot be read, or is not \
            that of a followed cluster.
            """
    )

    @ArgumentParser.Argument(help: "The folder, or s3://BUCKET/NAME.", completion: .directory, transform: backupOption)
    var place: String

    @ArgumentParser.Argument(help: "The key.")
    var key: String?

    @Option(help: ArgumentHelp("All keys that begin like this.", valueName: "text"))
    var prefix: String?

    @Flag(help: "Only deletions.")
    var deletions = false

    @Option(help: ArgumentHelp("How many of the newest changes to show.", valueName: "number"))
    var limit = 100

    @OptionGroup
    var backups: DecryptionOptions

    @OptionGroup(title: "Output")
    var options: OutputOptions

    func validate() throws {
        guard (key == nil) != (prefix == nil) else { throw ValidationError("name a key, or --prefix TEXT") }
        guard (1...100_000).contains(limit) else { throw ValidationError("--limit takes 1 to 100000") }
    }

    @concurrent func run() async throws {
        let output = CommandOutput(options)
        do throws(SessionFailure) {
            let record = try await output.untilStopped { () async throws(SessionFailure) -> KeyChangesRecord in
                try await changes(output)
            }
            try output.show(record) { Page($0) }
        } catch {
            output.show(error)
            throw ExitCode(error.verdict.exitCode)
        }
    }

    private func changes(_ output: CommandOutput) async throws(SessionFailure) -> KeyChangesRecord {
        let storage = try backups.storage()
        let found = try await FollowedPlace.opening(place, storage)
        let segments = found.histories.flatMap(\.segments)
        let progress = SnapshotProgress()
        progress.expect(segments.reduce(0) { $0 + Int($1.bytes) })
        let wanted = Array((key ?? prefix ?? "").utf8)
        let (isPrefix, onlyDeletions, limit) = (prefix != nil, deletions, limit)
        let result = await output.showing("Reading the changes in \(place)", progress) {
            () async -> Result<KeyChangesRecord, BackupProblem> in
            do throws(BackupProblem) {
                var changes: [KeyChangesRecord.Change] = []
                var omitted = 0
                for (history, segment) in found.histories.flatMap({ one in one.segments.map { (one, $0) } }) {
                    let read = try await history.read(segment, storage)
                    progress.advance(Int(segment.bytes))
                    if case .damaged(let warning, _) = read { output.warn(warning) }
                    guard case .changes(let content) = read else { continue }
                    for change in content.changes(where: { isPrefix ? $0.starts(with: wanted) : $0 == wanted })
                    where change.isDeletion || !onlyDeletions {
                        let time = Timestamp(milliseconds: content.time(of: change.revision) ?? segment.time)
                        changes.append(
                            .init(
                                time: time, revision: change.revision, key: KeyText(change.key),
                                isDeletion: change.isDeletion))
                    }
                    // Few are kept, however many there are.
                    if changes.count > 2 * limit {
                        omitted += changes.count - limit
                        changes.removeFirst(changes.count - limit)
                    }
                }
                let surplus = max(changes.count - limit, 0)
                return .success(
                    KeyChangesRecord(
                        place: "\(found.address)", changes: Array(changes.dropFirst(surplus)),
                        omitted: omitted + surplus))
            } catch { return .failure(error) }
        }
        do throws(BackupProblem) { return try result.get() } catch { throw SessionFailure(StepFailure(error)) }
    }
}

extension FollowedPlace {
    /// What followers have stored there.
    fileprivate static func opening(
        _ name: String, _ storage: BackupStorage
    ) async throws(SessionFailure) -> FollowedPlace {
        do throws(BackupProblem) {
            if let place = try await FollowedPlace(BackupAddress(name), storage) { return place }
        } catch { throw SessionFailure(StepFailure(error)) }
        throw SessionFailure(
            .inputMissing, "\(name) has nothing that etcd-playbook follow has written",
            help: "name the place that follow writes to; for a folder with snapshots, use snapshot verify")
    }
}

extension MomentsRecord {
    fileprivate init(_ place: FollowedPlace) {
        self.init(
            place: "\(place.address)",
            histories: place.histories.map { history in
                History(
                    name: history.name,
                    spans: history.spans.map { span in
                        Span(
                            from: Timestamp(milliseconds: span.times.lowerBound),
                            to: Timestamp(milliseconds: span.times.upperBound), firstRevision: span.first,
                            lastRevision: span.last)
                    },
                    snapshots: history.snapshots.map { snapshot in
                        Snapshot(
                            path: "\(snapshot.address)", taken: Timestamp(milliseconds: snapshot.time),
                            revision: snapshot.revision, bytes: snapshot.bytes)
                    },
                    segments: history.segments.count, bytes: history.segments.reduce(0) { $0 + $1.bytes })
            })
    }
}
