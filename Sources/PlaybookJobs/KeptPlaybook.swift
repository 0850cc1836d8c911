import Glibc
import PlaybookEngine
package import PlaybookHost
import PlaybookLanguage
import PlaybookRecord
import SystemTools
import YAMLSyntax

/// A playbook that the command has written itself. It is kept next to the journal while its run can be resumed.
package struct KeptPlaybook {
    package let path: String
    private let folder: StateFolder

    /// - Parameter name: the beginning of the file's name.
    package init(_ text: String, name: String, in folder: StateFolder) throws(SessionFailure) {
        self.folder = folder
        path = "\(absolutePath(folder.runs))/\(name)-\(Timestamp.now().runID).yaml"
        do throws(FileProblem) {
            try folder.make()
            try writeFile(path, Array(text.utf8))
        } catch {
            throw SessionFailure(
                .outputUnwritable, "the playbook \(error)", help: "set another folder with --state-dir")
        }
    }

    /// Deletes the playbook if its run has ended or never began.
    package func remove(after code: Int32) {
        let mayBeResumed: [Verdict] = [.failed, .stopped, .unknown, .interrupted, .terminated]
        if mayBeResumed.contains(where: { $0.exitCode == code }), hasBegun { return }
        unlink(path)
    }

    /// Whether a run of the playbook has begun. Its journal is among the latest.
    private var hasBegun: Bool {
        let runs = ((try? folder.list()) ?? []).prefix(100)
        let histories = runs.lazy.compactMap { try? folder.read($0, onlyEnds: true) }.compactMap {
            RunHistory($0.records)
        }
        return histories.first { $0.header.playbook.path == path }.map { $0.end?.hasBegun != false } ?? false
    }
}

/// The command line from which the command has written a playbook. The user has never seen that file, so text names the
/// arguments instead.
package struct PlaybookOrigin: Sendable {
    /// The action or the subcommand.
    let name: String
    /// The names of the arguments by their lines in the playbook, each with the column at which its value begins.
    package var arguments: [Int: (name: String, column: Int)] = [:]

    /// The arguments that the command takes as `name=value`.
    package var settable: [String] = []

    package init(name: String) { self.name = name }

    /// The record with advice such as "set wait: true" in the form of the command line.
    func worded(_ record: RunRecord) -> RunRecord {
        func worded(_ text: String) -> String {
            settable.reduce(text) { $0.replacing("set \($1): ", with: "add \($1)=") }
        }
        func worded(_ failure: FailureRecord) -> FailureRecord {
            var failure = failure
            (failure.message, failure.help) = (worded(failure.message), failure.help.map(worded))
            return failure
        }
        var record = record
        record.error = record.error.map(worded)
        record.steps = record.steps.map { step in
            var step = step
            step.error = step.error.map(worded)
            for index in step.guards.indices { step.guards[index].detail = worded(step.guards[index].detail) }
            return step
        }
        return record
    }

    /// The finding at the argument whose value it is about, or else at the action.
    func located(_ finding: Diagnostic) -> Diagnostic {
        let start = finding.range.start
        var finding = finding
        finding.path = arguments[start.line].flatMap { start.column >= $0.column ? $0.name : nil } ?? name
        finding.range = .fileStart
        finding.notes.removeAll { $0.range != nil }
        return finding
    }
}
