import PlaybookLanguage
package import PlaybookRecord

/// The condition of a cluster, as entries of a run's list `attention`.
extension ClusterView {
    /// What somebody must repair. Whatever could not be read is left out.
    ///
    /// - Parameter hasAskedPeers: whether the observation has waited for each member, and has asked the others about
    ///   those that do not respond. Otherwise a member's silence says nothing about it.
    package func troubles(hasAskedPeers: Bool, at now: Timestamp = .now()) -> [Attention] {
        // Behind a proxy, the members are unknown.
        guard !members.isEmpty else { return [] }
        let noted = notes(at: now).compactMap(\.attention).filter { $0.code != .noSpaceAlarm }
        let down = downEntry(for: members.filter { isDown($0, hasAskedPeers: hasAskedPeers) })
        return [quorumEntry, corruptionEntry, down, noSpaceEntry].compactMap(\.self) + Self.joined(noted)
    }

    private func isDown(_ member: MemberView, hasAskedPeers: Bool) -> Bool {
        guard member.certificateFault == nil else { return true }
        // Without a quorum, no member serves, and that has its own entry.
        if member.isReachable { return !member.isServing && hasQuorum }
        if member.respondsWithError { return true }
        guard member.peerReport != .heard, !mayWorkOutOfReach(member), !member.lacksForward || member.peerReport != nil
        else { return false }
        return hasAskedPeers || member.refusesConnections || !member.isStarted
    }

    private func downEntry(for down: [MemberView]) -> Attention? {
        guard let first = down.first else { return nil }
        let causes = down.sorted { $0.name < $1.name }.map {
            "\($0.reference): \($0.healthProblem)" + (down.count == 1 ? $0.peersWord : "")
        }
        let remedy: Remedy =
            if down.allSatisfy({ !$0.isStarted }) {
                corruptMembers.isEmpty
                    ? .neverStarted(first.hexID)
                    : Remedy(help: "start the new member; the CORRUPT alarm blocks its removal")
            } else if down.allSatisfy({ $0.certificateFault != nil }) {
                Remedy(help: Self.renewCertificate)
            } else {
                Remedy(
                    help: "bring \(HumanValue.list(down.map(\.shortName).sorted())) back; diagnose looks for the cause",
                    command: ["diagnose"])
            }
        let count =
            "\(down.count) of \(HumanValue.count(members.count, "member")) \(down.count == 1 ? "is" : "are") down"
        return Attention(.memberDown, "\(count): \(HumanValue.merged(causes).joined(separator: "; "))", remedy: remedy)
    }

    private var quorumEntry: Attention? {
        guard !hasQuorum else { return nil }
        if hasLostQuorum {
            return Attention(.noQuorum, "the cluster has no quorum, so it rejects writes", remedy: remedyForLostQuorum)
        }
        // An error of a member, or of a proxy in front of it, says nothing about the quorum.
        let errors = voters.filter(\.respondsWithError).map { "\($0.reference): \($0.healthProblem)" }.sorted()
        guard errors.isEmpty else {
            let cause = "the health of the cluster is unknown: \(HumanValue.merged(errors).joined(separator: "; "))"
            return Attention(.healthUnknown, cause, help: helpWithoutQuorum)
        }
        return Attention(.noQuorum, "no member that this host reaches has a quorum", help: helpWithoutQuorum)
    }

    /// Names the voters to start. One that was added and has never run cannot be started "again".
    package var remedyForLostQuorum: Remedy {
        let missing = voters.filter { !$0.isReachable }
        return .noQuorum(
            missing: missing.filter(\.isStarted).map(\.name), unstarted: missing.filter { !$0.isStarted }.map(\.hexID))
    }

    private var corruptionEntry: Attention? {
        guard hasAlarm(.corrupt) else { return nil }
        let names = corruptMembers.map(\.shortName).sorted()
        return Attention(
            .corruptAlarm,
            "the cluster rejects writes: the CORRUPT alarm is active"
                + (names.isEmpty ? "" : " on \(HumanValue.list(names))"),
            remedy: names.isEmpty ? .corruptWithoutMember : .corrupt)
    }

    var noSpaceEntry: Attention? {
        guard hasAlarm(.noSpace) else { return nil }
        let remedy =
            hasAlarm(.corrupt) ? Remedy(help: "clear the CORRUPT alarm first: it blocks a compaction") : .noSpace
        return Attention(.noSpaceAlarm, "the cluster rejects writes: the NOSPACE alarm is active", remedy: remedy)
    }

    /// Makes one entry of those that have the same code and the same next step.
    private static func joined(_ entries: [Attention]) -> [Attention] {
        var result: [Attention] = []
        for var entry in entries where !result.contains(where: { $0.code == entry.code && $0.help == entry.help }) {
            let alike = entries.filter { $0.code == entry.code && $0.help == entry.help }
            entry.message = HumanValue.merged(alike.map(\.message)).joined(separator: "; ")
            result.append(entry)
        }
        return result
    }
}

extension RevisionDifference {
    /// The difference as an entry.
    package var entry: Attention {
        Attention(.membersDiffer, "\(problem). \(figures.replacing(/\.$/, with: ""))", remedy: remedy)
    }
}

extension MemberView {
    /// What the other members know of one that does not respond to this host.
    package var peersWord: String {
        switch peerReport {
        case .heard: "; other members are connected to it"
        case .silent: "; the other members receive nothing from it"
        case .disconnected: "; no other member is connected to it"
        case nil: ""
        }
    }
}
