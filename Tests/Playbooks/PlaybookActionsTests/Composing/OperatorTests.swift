import ClusterReading
import EtcdClient
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import Synchronization
import TestSupport
import Testing

extension OnRealClusters {
    /// What the operator sees while a run waits, and how the cluster changes in the meantime.
    @Suite("Waiting for an operator", .cluster(.three), .serialized)
    struct OperatorTests {
        private static let restart = """
            - id: well
              action: check-health
            - action: pause
              with:
                message: restart m1
                until: member("name:m1").running_since > run.started and member("name:m1").healthy
                interval: 200ms
              timeout: 1m
            """

        @Test("An instruction is withdrawn while another member is down, and given again afterwards")
        func withdrawn() async throws {
            let cluster = try TestCluster.current
            let first = try #require(cluster.members.first)
            let other = try #require(cluster.members.last)
            let screen = Screen()
            try await OnRealClusters.onCluster(of: .lane) { session in
                var planned = try await session.plan(Self.restart)
                planned.setting.log = screen.log
                async let ended = planned.run()
                try await eventually("the instruction is given") { screen.asked == ["restart m1"] }
                #expect(screen.waited.contains { $0.contains("m1") && $0.contains("to be restarted") })
                await other.kill()
                try await eventually("it is withdrawn") { screen.told.count == 1 }
                #expect(screen.told.last?.contains("Do not stop m1") == true, "\(screen.told)")
                try await other.start()
                try await eventually("it is given again") { screen.told.count == 2 }
                #expect(screen.told.last == "restart m1")
                #expect(screen.asked == ["restart m1"], "a program would restart the member twice")
                await first.kill()
                try await first.start()
                let record = await ended
                #expect(record.verdict == .done, "\(record.problems)")
            }
        }

        @Test("A resumed run makes the checks before the instruction again")
        func resumed() async throws {
            try await OnRealClusters.onCluster(of: .lane) { session in
                let dying = DyingJournal()
                _ = try await session.run(Self.restart.replacing("timeout: 1m", with: "timeout: 2s"), with: dying)
                let screen = Screen()
                var planned = try await session.plan(Self.restart)
                planned.setting.log = screen.log
                planned.setting.history = ParsedJournal(try dying.records)
                let resumed = Task { [setting = planned.setting] in await Runner.resume(setting) }
                try await eventually("the instruction is given") { screen.asked == ["restart m1"] }
                resumed.cancel()
                let record = await resumed.value
                #expect(record.steps.first?.status == .succeeded, "\(record.problems)")
                #expect(screen.waited.contains { $0.contains("\"well\"") && $0.contains("checked again") })
            }
        }

        @Test("A question is asked again if a member fails before the reply")
        func question() async throws {
            let other = try #require(try TestCluster.current.members.last)
            let prompt = SlowOperator(member: other)
            try await OnRealClusters.onCluster(of: .lane) { session in
                var planned = try await session.plan("- {action: pause, with: {message: all well}}")
                planned.setting.host.operatorPrompt = prompt
                let record = await planned.run()
                #expect(record.verdict == .done, "\(record.problems)")
            }
            let questions = prompt.questions
            #expect(questions.count == 2 && questions.last?.contains("is not healthy") == true, "\(questions)")
            try await other.start()
        }
    }
}

/// What a run shows the operator.
private final class Screen: Sendable {
    private let events = Mutex<[RunEvent]>([])

    var log: RunLog { RunLog { event in self.events.withLock { $0.append(event) } } }
    var told: [String] { texts { if case .told(_, let text) = $0 { text } else { nil } } }
    var asked: [String] { texts { if case .asked(_, let text) = $0 { text } else { nil } } }
    var waited: [String] { texts { if case .waiting(_, let text) = $0 { text } else { nil } } }

    private func texts(_ text: (RunEvent) -> String?) -> [String] { events.withLock { $0 }.compactMap(text) }
}

/// Replies only to the second question. A member fails during the first one.
private final class SlowOperator: OperatorPrompt {
    private let texts = Mutex<[String]>([])
    private let member: ClusterMember

    init(member: ClusterMember) { self.member = member }

    var questions: [String] { texts.withLock { $0 } }

    func confirm(_ message: String) async throws(StepFailure) {
        texts.withLock { $0.append(message) }
        guard questions.count == 1 else { return }
        await member.kill()
        // At most a minute, so that a question that is not withdrawn fails the test.
        try? await Task.sleep(for: .seconds(60))
        throw StepFailure(.cancelled, "the question was withdrawn")
    }
}
