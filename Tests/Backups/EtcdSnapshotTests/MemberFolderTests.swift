import EtcdSnapshot
import Testing

@Suite("The folders of restored members")
struct MemberFolderTests {
    @Test("The name of a member does not lead out of the folder", arguments: ["../outside", "/outside"])
    func staysInside(name: String) throws {
        var request = RestoreRequest()
        request.restoresAll = true
        request.data = "restored"
        let cluster = try RestoredCluster([.init(name: name, peerURLs: ["http://127.0.0.1:2380"])])
        let folder = try #require(try request.folders(of: cluster).first).data
        #expect(folder.hasPrefix("restored/") && folder.count { $0 == "/" } == 1)
    }
}
