import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// Starts a new member with the operator's command, and waits until it has joined.
struct MemberStart: Sendable {
    static let effectID = "start"

    /// Some pods remove the member that was added for them and add their own, so its ID can change.
    let peerURLs: [String]
    let limit: Duration

    /// Returns the ID under which it has joined.
    func make(_ effect: Effect, _ variables: [String: String], _ executor: ChangeExecutor) async throws(StepFailure)
        -> UInt64
    {
        guard case .memberStart(let name, let words) = effect.change else {
            throw StepFailure(.failed, "the step has no command to start a member")
        }
        return try await executor.perform(effect) { _ in
            let command = try await executor.start(words, for: name, variables: variables)
            return try await wait(for: name, command, executor)
        }
    }

    private func wait(for name: String, _ command: any StartedCommand, _ executor: ChangeExecutor)
        async throws(StepFailure)
        -> UInt64
    {
        let end = ContinuousClock.now + limit
        var failed: ContinuousClock.Instant?
        while true {
            if command.hasFailed, failed == nil {
                failed = .now
                executor.remark("\(name): \(await command.words())")
            }
            // The member list shows its name once it has joined, also if this host cannot reach it.
            let members = try? await executor.reader.members()
            if let joined = members?.first(where: { $0.isStarted && $0.peerURLs.contains(where: peerURLs.contains) }) {
                if command.hasFailed { executor.note("\(name) has started, although \(await command.words())") }
                return joined.id
            }
            let help = (executor.reader.pods == nil ? "on its host, " : "") + "find out why"
            if let failed, members != nil, min(failed + graceOfFailedCommand, end) <= .now {
                throw StepFailure(.failed, "\(name) has not started: \(await command.words())", help: help).then(
                    "diagnose")
            }
            guard ContinuousClock.now < end, !Task.isCancelled else {
                throw StepFailure(
                    .unknown, "\(name) has not started yet: \(await command.words())",
                    help: help + ". To run the command again, resume with --assume undone", next: .assume
                ).then("diagnose")
            }
            executor.reader.wait(for: "\(name) to start")
            try? await executor.reader.sleep(.milliseconds(250))
        }
    }
}
