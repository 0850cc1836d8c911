import PlaybookRecord

/// Notices that the store is far behind the cluster, and that it has caught up.
struct UploadDelay: Sendable {
    enum News: Sendable {
        case behind(Duration)
        case caughtUp
    }

    /// Everything that the cluster had at this time is at the store.
    var uploaded: Timestamp?
    /// When the watch began. Before that, the cluster or the `follow` process was away, which is reported as such.
    var connected: Timestamp?
    private var wasLate = false
    private var isReported = false

    /// Is called once in each interval.
    mutating func news(at now: Timestamp, interval: Duration) -> News? {
        guard let since = isReported ? uploaded : [uploaded, connected].compactMap(\.self).max() else { return nil }
        let delay = now.since(since)
        let limit = interval * 2 + .seconds(20)
        // Twice in a row, because a clock can jump.
        defer { wasLate = delay > limit }
        if isReported ? delay > limit - .seconds(10) : !(wasLate && delay > limit) { return nil }
        isReported.toggle()
        return isReported ? .behind(delay) : .caughtUp
    }
}
