import EtcdSandbox
import Foundation
import SystemTools
import TestSupport
import Testing

@Suite("make demo", .startsProcesses)
struct DemoTests {
    @Test("It plans and runs its playbook on its own cluster, whatever the user has set, and leaves a report")
    func demo() async throws {
        let folder = try PlaybookFolder()
        var environment = BuiltCommand.cleanEnvironment
        environment["ETCD_PLAYBOOK"] = BuiltCommand.path
        environment["ETCD_SANDBOX_ETCD_35"] = try EtcdRelease.v35.binary.resolve()
        environment["ETCDCTL_CACERT"] = folder.file("of-another-cluster.pem")
        environment["ETCD_PLAYBOOK_CONTEXT"] = "production"
        let run = try await ToolRun.run(
            "bash", [DocumentedPage.root + "/scripts/demo.sh", folder.path], environment: environment,
            within: .manyHours)
        let ended = Ended(code: run.status?.code, output: run.outputText, errors: run.errorText)
        ended.expect(
            0, "$ etcd-playbook plan demo.yaml", "key /shop/mode", "role shop", "user shop", "Run: done",
            "defragmented 3 members", folder.file("report.html"))
        let export = try #require(ended.output.split(separator: "\n").last)
        let tutorial = "PATH=/nowhere; \(export); etcd-playbook sandbox --members 1 -- etcd-playbook health"
        (try await folder.shell("unset ETCD_SANDBOX_ETCD; " + tutorial)).expect(0, "1 of 1")
        #expect(try folder.read("report.html").contains("Defragment one member at a time"))
        (try await folder.run("snapshot", "verify", "before.db")).expect(0)
    }
}
