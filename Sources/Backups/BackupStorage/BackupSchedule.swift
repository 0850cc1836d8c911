/// When the next backup is due, judging by the earlier ones.
package enum BackupSchedule {
    /// How old a weekly backup may be, in seconds.
    package static let longestWeeklyAge = longestAge(after: [0, Int64(7 * 24 * 3_600_000)])

    /// How old the newest backup may be, in seconds: the usual time between backups, but at least a day, and two hours
    /// to take the next one.
    ///
    /// - Parameter times: when the backups were taken, in milliseconds.
    package static func longestAge(after times: [Int64]) -> Int64 {
        let latest = times.sorted().suffix(6)
        let gaps = zip(latest, latest.dropFirst()).map { ($1 - $0) / 1000 }.sorted()
        // The median, so that one outage of the job is not taken for its schedule.
        let usual = gaps.isEmpty ? 0 : gaps[(gaps.count - 1) / 2]
        return max(usual, 24 * 3600) + 2 * 3600
    }
}
