import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import Testing

@testable import PlaybookActions

@Suite("Commands for members")
struct MemberCommandTests {
    @Test(
        "Text from the cluster cannot become an option or a second command",
        arguments: ["a;b", "-oProxyCommand=x", "a b", "$(x)", "..", "a/b", "", "a\n", "{host}", "é"])
    func unsafe(name: String) {
        #expect(throws: StepFailure.self) {
            try MemberCommand(["ssh", "{name}"]).words(name: name, peerURL: "http://a:1", id: "1")
        }
    }

    @Test(
        "The host is that of the peer URL",
        arguments: [("https://etcd-0.etcd:2380", "etcd-0.etcd"), ("http://[fd00::1]:2380", "fd00::1")])
    func host(url: String, host: String) throws {
        let words = try MemberCommand(["ssh", "root@{host}", "{id}"]).words(name: "a;b", peerURL: url, id: "8e")
        #expect(words == ["ssh", "root@\(host)", "8e"])
    }

    @Test(
        "Only the playbook and its inputs choose the words",
        arguments: [
            ("[ssh, '${{ inputs.user }}@{host}']", true), ("[ssh, '${{ cluster.leader.name }}']", false),
            ("[ssh, '${{ member(\"m1\").name }}']", false), ("['{name}']", false), ("['']", false),
        ])
    func expressions(command: String, isValid: Bool) {
        let text = """
            version: 2
            name: a
            inputs: {user: {type: string, default: root}}
            steps: [{action: restart, with: {command: \(command)}}]
            """
        let checked = PlaybookChecker(actions: Catalog.all.declarations).check(Array(text.utf8), name: "a.yaml")
        #expect((checked.playbook != nil) == isValid, "\(checked.findings.map(\.message))")
    }
}
