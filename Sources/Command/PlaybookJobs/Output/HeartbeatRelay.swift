import ClusterReading
import FoundationEssentials
import PlaybookActions
import PlaybookHost
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// Calls the heartbeat after a successful run.
///
/// With several contexts, each process leaves its heartbeat in their private, shared directory instead. The parent then
/// calls a URL once, if every context that uses it has succeeded.
struct HeartbeatRelay {
    private let output: CommandOutput
    private let context: String?
    /// The file for the parent; nil for a single run.
    private let file: String?

    init(_ request: PlaybookRequest, _ output: CommandOutput) {
        self.output = output
        context = request.connection.context?.name
        file = request.otherRuns.sharedFolder.flatMap { folder in
            request.connection.context.map { Self.path(of: $0.name, in: folder) }
        }
    }

    /// - Parameter notice: nil if the playbook has no `notify`, or could not be read.
    func pass(_ notice: RunNotice?, after record: RunRecord, exitCode: Int32) async {
        guard record.isScheduledWork, exitCode == 0 || output.isOneOfSeveral else { return }
        do throws(StepFailure) {
            var heartbeat: Webhook?
            if let notice, let fields = notice.settings.heartbeat?.webhook {
                heartbeat = try await Webhook(fields, notice.secrets)?.changingURL { Fleet.path($0, of: context) }
            }
            guard output.isOneOfSeveral else { return try await heartbeat?.ping() ?? () }
            // Without a file, the parent must assume that this context has failed with any of the heartbeats.
            guard notice != nil || exitCode == 0 else { return }
            guard !leave(heartbeat), heartbeat != nil else { return }
            throw StepFailure(.file, "it is not called, because the temporary directory cannot be written")
        } catch { Self.warn(of: error, output) }
    }

    /// - Returns: whether the file for the parent was written.
    private func leave(_ heartbeat: Webhook?) -> Bool {
        guard let file, let data = try? JSONEncoder().encode([heartbeat].compactMap(\.self)) else { return false }
        return (try? writeFile(file, Array(data))) != nil
    }

    /// Calls the heartbeats that the processes have left.
    static func finish(_ record: ClustersRecord, from folder: String, _ output: CommandOutput) async {
        var due: [Webhook] = []
        var missed: [Webhook] = []
        for cluster in record.clusters {
            guard let text = readFile(path(of: cluster.context, in: folder), limit: 1 << 20),
                let heartbeats = try? JSONDecoder().decode([Webhook].self, from: Data(text.utf8))
            else { return }
            if cluster.exitCode == 0 { due += heartbeats } else { missed += heartbeats }
        }
        var called: [Webhook] = []
        for heartbeat in due where !(missed + called).contains(where: heartbeat.hasURL) {
            called.append(heartbeat)
            do throws(StepFailure) { try await heartbeat.ping() } catch { warn(of: error, output) }
        }
    }

    private static func path(of context: String, in folder: String) -> String {
        "\(folder)/heartbeat-\(PlaybookFiles.digest(Array(context.utf8)))"
    }

    private static func warn(of failure: StepFailure, _ output: CommandOutput) {
        output.console.say("warning: heartbeat: \(failure.message)")
    }
}

extension RunRecord {
    /// False for a rehearsal that only tries a playbook, which must not stand in for the real job. The rehearsal of a
    /// stored backup is a job itself.
    fileprivate var isScheduledWork: Bool {
        guard let rehearsal else { return true }
        return rehearsal.written != nil && !steps.contains { $0.presentation.has(.savesSnapshot) }
    }
}
