import BackupStorage
import Testing

@Suite("When a backup is overdue")
struct BackupScheduleTests {
    @Test(
        "The limit follows the usual time between backups, and an outage does not raise it",
        arguments: [
            ([], 26), ([0], 26), ([0, 1, 2], 26), ([0, 24, 48], 26), ([0, 168], 170), ([336, 0, 168], 170),
            ([0, 24, 300], 26), ([0, 168, 170, 336, 504], 168),
        ] as [([Int64], Int64)])
    func longestAge(hours: [Int64], limit: Int64) {
        #expect(BackupSchedule.longestAge(after: hours.map { $0 * 3_600_000 }) == limit * 3600)
    }
}
