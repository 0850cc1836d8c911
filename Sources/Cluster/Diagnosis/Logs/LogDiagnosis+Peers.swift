import EtcdLogs
import PlaybookRecord

/// The causes between members. One faulty member makes every member complain, so the one that all complaints share is
/// blamed.
extension LogDiagnosis {
    /// What one member has logged about another.
    struct Link {
        var observer: String
        var peer: String
        var fault: PeerFault
        var episode: Episode
        /// Whether one end is known only by the source of a connection, which NAT or a proxy can change.
        var isByAddress = false

        /// Whether the error names more than a missing response.
        var isSpecific: Bool {
            switch fault {
            case .itsCertificate, .ownCertificate, .unknownHost: true
            default: false
            }
        }
    }

    func readLinks() -> [Link] {
        members.flatMap { member in
            member.episodes.all.flatMap { sign, episodes -> [Link] in
                guard case .peer(let peer, let fault) = sign else { return [] }
                let other = name(peer)
                let isByAddress = { if case .id = peer { false } else { true } }()
                return episodes.map {
                    Link(observer: member.name, peer: other, fault: fault, episode: $0, isByAddress: isByAddress)
                }
            }
        }.sorted { ($0.episode.first, $0.observer, $0.peer) < ($1.episode.first, $1.observer, $1.peer) }
    }

    /// The links by the members at fault. Links that failed at the same time are judged together.
    ///
    /// - Parameter blame: chooses the members at fault for such links.
    func blaming(_ links: [Link], _ blame: ([Link]) -> [String] = shared) -> [(names: [String], links: [Link])] {
        var result: [(names: [String], links: [Link])] = []
        for time in links.map(\.episode).joined() {
            let together = links.filter { $0.episode.isNear(time, within: 0) }
            let names = blame(together)
            if let index = result.firstIndex(where: { $0.names == names }) {
                result[index].links += together
            } else {
                result.append((names, together))
            }
        }
        return result
    }

    /// The member that all links share. If there is only one pair, it is the one that the other complains about.
    static func shared(_ links: [Link]) -> [String] {
        let named = links.filter { $0.peer != anotherMember }
        let peers = Set(named.map(\.peer))
        let common = peers.union(named.map(\.observer)).filter { name in
            named.allSatisfy { $0.observer == name || $0.peer == name }
        }
        return (common.count == 1 ? common : peers.isEmpty ? Set(links.map(\.observer)) : peers).sorted()
    }

    static func complaints(_ links: [Link]) -> String {
        let observers = Set(links.map(\.observer)).sorted()
        let parts = observers.map { observer in
            let peers = Set(links.filter { $0.observer == observer }.map(\.peer))
            return
                "\(observer) about \(HumanValue.list(peers.filter { $0 != anotherMember || peers.count == 1 }.sorted()))"
        }
        return "Errors were logged by \(parts.joined(separator: ", and by "))."
    }

    /// Whether each of these members was reached again after its last error; nil if the logs do not say.
    func areRestored(_ failed: [Link]) -> Bool? {
        let isReached = failed.filter { $0.peer != Self.anotherMember }.map { link in
            links.contains { other in
                other.fault == .reached && other.episode.last >= link.episode.last - 6000
                    && other.episode.last > link.episode.first
                    && [other.observer, other.peer] == [link.observer, link.peer]
            }
        }
        return !isReached.isEmpty && !isReached.contains(false) ? true : nil
    }
}
