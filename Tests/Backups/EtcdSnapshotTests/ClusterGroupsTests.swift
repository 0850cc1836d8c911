import EtcdSnapshot
import Testing

@Suite("Which backups are of one cluster")
struct ClusterGroupsTests {
    /// Letters for the owners, which are equal for those of one cluster; "?" for an owner that fits none or several.
    private static func letters(_ owners: [BackupOwner], adoptions: [[BackupOwner]] = []) -> String {
        let groups = ClusterGroups(owners, adoptions: adoptions)
        var seen: [Int] = []
        return owners.map { owner in
            guard let cluster = groups.cluster(of: owner) else { return "?" }
            if !seen.contains(cluster) { seen.append(cluster) }
            return String(UnicodeScalar(UInt8(ascii: "a") + UInt8(seen.firstIndex(of: cluster) ?? 0)))
        }.joined()
    }

    private static let production = BackupOwner(cluster: 1, members: [11], context: "production")
    private static let staging = BackupOwner(cluster: 1, members: [11], context: "staging")
    private static let unnamed = BackupOwner(members: [11])
    private static let restored = BackupOwner(cluster: 2, members: [21])

    @Test("A cluster ID or a chain of members joins backups")
    func ids() {
        let chain: [Set<UInt64>] = [[1, 2, 3], [9], [4, 5, 6], [3, 4, 5], []]
        #expect(Self.letters(chain.map { BackupOwner(members: $0) }) == "abaa?")
        #expect(Self.letters([BackupOwner(cluster: 7, members: [1]), BackupOwner(cluster: 7, members: [2])]) == "aa")
    }

    @Test("Contexts keep twins apart, and a file without one then fits both")
    func contexts() {
        #expect(Self.letters([Self.unnamed, Self.production]) == "aa")
        #expect(Self.letters([Self.unnamed, Self.production, Self.staging]) == "?ab")
        let all = [Self.unnamed, Self.production, Self.staging]
        #expect(Self.letters(all, adoptions: [[Self.production, Self.staging]]) == "aaa")
    }

    @Test("Marks keep single members with one ID apart, but not a member from its replacement")
    func marks() {
        let one = BackupOwner(cluster: 1, members: [11], marks: [5])
        #expect(Self.letters([one, BackupOwner(members: [11], marks: [6]), Self.unnamed]) == "ab?")
        #expect(Self.letters([one, BackupOwner(cluster: 1, members: [12], marks: [6])]) == "aa")
    }

    @Test("An adoption joins only the clusters that it names, also through one whose backups are gone")
    func adoptions() {
        let third = BackupOwner(cluster: 3, members: [31], marks: [9], context: "renamed")
        let adoptions = [[Self.production, Self.restored], [Self.restored, BackupOwner(cluster: 3)]]
        #expect(Self.letters([Self.production, Self.staging, third]) == "abc")
        #expect(Self.letters([Self.production, Self.staging, third], adoptions: adoptions) == "aba")
    }

    @Test("A context that only an adoption still has does not make later files fit several clusters")
    func staleContext() {
        #expect(Self.letters([Self.unnamed, Self.staging], adoptions: [[Self.production, Self.restored]]) == "aa")
    }

    @Test("A long chain of replaced members is one cluster, in whichever order its backups come")
    func longChain() {
        let singles = (0..<UInt64(20_000)).map { BackupOwner(members: [$0]) }
        let between = (1..<UInt64(20_000)).map { BackupOwner(members: [$0 - 1, $0]) }
        #expect(Set(Self.letters(singles + between)) == ["a"])
    }
}
