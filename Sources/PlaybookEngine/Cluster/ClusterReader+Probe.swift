package import ClusterObservation
package import EtcdClient
import PlaybookRecord

extension ClusterReader {
    /// - Parameter metrics: where members serve their metrics, if not at their client URLs.
    package func probe(metrics: [EtcdEndpoint]) -> ClusterProbe {
        ClusterProbe(context.overview ?? client, metrics: metrics)
    }

    /// The prefix with the most writes during half a second, and its share; nil if the user may not watch all keys.
    package func busiestPrefix() async -> (prefix: String, share: Double)? {
        var counts: [[UInt8]: Int] = [:]
        var total = 0
        try? await ClusterReader(outsideOfRuns: context.overview ?? client).updates(
            of: WatchRequest(.prefix([])), for: .milliseconds(500)
        ) {
            for event in $0.events.prefix(max(20_000 - total, 0)) {
                let key = event.keyValue.key
                total += 1
                for end in key.indices.dropFirst().filter({ key[$0] == UInt8(ascii: "/") }).prefix(4) {
                    counts[Array(key[...end]), default: 0] += 1
                }
                counts[key, default: 0] += 1
            }
        }
        // The longest one that has most of the writes; otherwise the largest.
        let most = counts.filter { 2 * $0.value > total }.max { $0.key.count < $1.key.count }
        guard let best = most ?? counts.max(by: { ($0.value, $0.key.count) < ($1.value, $1.key.count) }) else {
            return nil
        }
        return ("\(KeyText(best.key))", Double(best.value) / Double(total))
    }
}
