package import EtcdClient
import PlaybookRecord

/// Members that take clients only from their own hosts, as those of k0s do.
extension ClusterView {
    /// Whether a member cannot be reached because it advertises only the same loopback address as one that responds.
    package func isConfinedToItsHost(_ member: MemberView) -> Bool {
        !member.isReachable && !member.clientURLs.isEmpty
            && member.clientURLs.allSatisfy { (try? EtcdEndpoint($0))?.isOnThisHost == true }
            && members.contains { $0.isReachable && $0.clientURLs == member.clientURLs }
    }

    /// Whether such a member works, because the member of this host keeps hearing from it.
    package func worksOnItsHost(_ member: MemberView) -> Bool { member.isWorking && isConfinedToItsHost(member) }

    /// Gives such members their reason.
    mutating func explainConfinedMembers() {
        for index in members.indices where isConfinedToItsHost(members[index]) {
            members[index].problem = "it takes clients only from its own host"
        }
    }
}

extension EtcdEndpoint {
    /// Whether the address means the host that uses it.
    package var isOnThisHost: Bool { host == "localhost" || host == "::1" || host.hasPrefix("127.") }
}
