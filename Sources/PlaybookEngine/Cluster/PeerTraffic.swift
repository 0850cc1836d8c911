package import EtcdClient

/// What one member has exchanged with the others, from several readings of its metrics.
///
/// `etcd_network_active_peers` stays 1 for a frozen member, so only growing counters show that a member works. A leader
/// and its followers exchange raft messages all the time. Two followers exchange only link heartbeats, and etcd counts
/// those from all members together.
package struct PeerTraffic: Sendable {
    /// One reading. Members are named by their ids in hexadecimal.
    package struct Reading: Sendable {
        var time: ContinuousClock.Instant
        var isLeader: Bool
        var isConnected: [String: Bool]
        var received: [String: Double]
        var sent: [String: Double]

        package init(_ metrics: ServerMetrics, at time: ContinuousClock.Instant) {
            func values(_ name: String, by label: String) -> [String: Double] {
                let pairs = metrics.samples(name).compactMap { sample in sample.labels[label].map { ($0, sample.value) }
                }
                return Dictionary(pairs, uniquingKeysWith: +)
            }
            self.time = time
            isLeader = metrics.value("etcd_server_is_leader") == 1
            isConnected = values("etcd_network_active_peers", by: "Remote").mapValues { $0 > 0 }
            received = values("etcd_network_peer_received_bytes_total", by: "From")
            sent = values("etcd_network_peer_sent_bytes_total", by: "To")
        }
    }

    /// How often each link sends a heartbeat: a third of rafthttp's `ConnReadTimeout`.
    package static let period = Duration.seconds(5) / 3
    /// The time between two readings.
    package static let interval = period / 4
    /// How many readings without a message show that a member is silent: 2.5 seconds, or 25 of raft's usual heartbeats.
    private static let readingsForSilence = 7
    /// The sender under which etcd counts link heartbeats.
    private static let links = "0"

    package var readings: [Reading]

    package init(_ readings: [Reading] = []) { self.readings = readings }

    /// Whether it was connected to a member at the last reading; nil if it never was.
    func isConnected(to member: String) -> Bool? { readings.last?.isConnected[member] }

    /// Whether a raft message of a member has arrived since the first reading.
    package func hears(_ member: String) -> Bool {
        guard let first = readings.first, let last = readings.last else { return false }
        return last.received[member, default: 0] > first.received[member, default: 0]
    }

    /// Whether it has led for so long that every member that works must have responded.
    package var hasHeardAll: Bool {
        readings.count >= Self.readingsForSilence && readings.suffix(Self.readingsForSilence).allSatisfy(\.isLeader)
    }

    /// How many members send link heartbeats to this follower; nil until three periods agree.
    package var liveLinks: Int? {
        let counts = readings.indices.compactMap(liveLinks(after:))
        return counts.first { count in counts.count { $0 == count } >= 3 }
    }

    // The size of a heartbeat differs between releases. In one period, a member receives as many bytes from each live
    // member as it sends to another follower. A heartbeat at the edge of the period can falsify one count.
    private func liveLinks(after index: Int) -> Int? {
        let start = readings[index]
        let earliest = start.time + Self.period - Self.interval / 2
        guard let end = readings[index...].first(where: { $0.time >= earliest }), !end.isLeader else { return nil }
        func received(_ sender: String) -> Double {
            end.received[sender, default: 0] - start.received[sender, default: 0]
        }
        let toFollowers = end.sent.filter { received($0.key) == 0 }.map { $0.value - start.sent[$0.key, default: 0] }
        guard let each = toFollowers.max(), each > 0, received(Self.links) > 0 else { return nil }
        return Int(exactly: (received(Self.links) / each).rounded(.down))
    }
}
