import EtcdSandbox
import TestSupport
import Testing

@Suite("A job that succeeds, but finds trouble", .startsProcesses)
struct AttentionTests {
    @Test("Each trouble reaches each outlet", .needs(.v35), arguments: Repetitions.first(2, of: 0..<8))
    func randomTroubles(number: Int) async throws {
        try await EtcdctlTrial.run("matrix \(EtcdctlTrial.seed + number) 1")
    }

    @Test("A calm night is silent", .needs(.v35), arguments: Repetitions.first(4, of: 0..<15))
    func randomCalmNights(number: Int) async throws {
        try await EtcdctlTrial.run("calm_nights \(EtcdctlTrial.seed + number) 1")
    }

    @Test(
        "The end of the run decides, a heartbeat follows only a success, and long leases get advice", .needs(.v35),
        arguments: [
            "closing_look", "alerts_without_a_look", "advice_under_corruption", "silent_learner",
            "command_after_deletion", "heartbeat", "long_leases", "pasted_contexts", "majority_writes",
            "lost_responses", "brief_absence", "missing_quota", "space_beside_dead_member",
        ])
    func cases(name: String) async throws { try await EtcdctlTrial.run(name) }
}
