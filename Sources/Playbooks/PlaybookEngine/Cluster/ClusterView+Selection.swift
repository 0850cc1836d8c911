package import ClusterObservation
package import ClusterReading
package import PlaybookLanguage
import PlaybookRecord

extension ClusterView {
    /// What a selector names.
    package enum Selection: Sendable {
        case one(MemberView)
        case none
        case several([MemberView])
    }

    /// The member that a selector means. A selector without a kind can be an id, a name or a peer URL, if it matches
    /// exactly one member.
    package func find(_ selector: MemberSelector) -> Selection {
        let matches =
            switch selector {
            case .id(let id): members.filter { $0.id == id }
            case .name(let name): members.filter { $0.isNamed(name) }
            case .peer(let url): members.filter { $0.peerURLs.contains(url) }
            case .any(let text):
                members.filter { $0.isNamed(text) || $0.peerURLs.contains(text) || UInt64(text, radix: 16) == $0.id }
            }
        return matches.count == 1 ? .one(matches[0]) : matches.isEmpty ? .none : .several(matches)
    }

    /// The one member that a selector means.
    ///
    /// - Throws: `failed`, with the list of members, if no member matches or more than one does.
    package func require(_ selector: MemberSelector) throws(StepFailure) -> MemberView {
        switch find(selector) {
        case .one(let member): return member
        case .none: throw .noSuchMember(selector, members)
        case .several(let matches): throw .severalMembers(selector, matches)
        }
    }
}

extension MemberView {
    fileprivate func isNamed(_ name: String) -> Bool { self.name == name || !isStarted && intendedName == name }
}

extension StepFailure {
    fileprivate static func noSuchMember(_ selector: MemberSelector, _ members: [MemberView]) -> StepFailure {
        let unnamed = members.filter { !$0.isStarted && $0.intendedName == nil }.map {
            "; \($0.reference) at \($0.peerURLs.joined(separator: ", ")) has not started, so etcd does not know its name"
        }
        return StepFailure(
            .failed, "no member matches \(selector.text)", help: "members: \(list(members))" + unnamed.joined(),
            restsOn: unnamed.isEmpty ? [.memberList] : nil
        ).explained(
            by: Remedy(
                help: "choose one of the members: \(list(members.sorted { $0.name < $1.name }))" + unnamed.joined(),
                command: ["do", "member-list"]))
    }

    fileprivate static func severalMembers(_ selector: MemberSelector, _ matches: [MemberView]) -> StepFailure {
        StepFailure(
            .failed, "\(selector.text) matches \(matches.count) members: \(list(matches))",
            help: "select a member by its ID, as in id:\(matches.first?.hexID ?? "")")
    }

    private static func list(_ members: [MemberView]) -> String {
        members.map { "\($0.reference)" }.joined(separator: ", ")
    }
}
