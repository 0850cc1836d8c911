import Foundation
import PlaybookEngine
import PlaybookLanguage
import Testing
import YAMLSyntax

@testable import PlaybookActions

@Suite("The playbooks that ship")
struct ShippedPlaybookTests {
    static let folder = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../playbooks")
    static let names = [
        "add-member", "application-users", "auth-bootstrap", "backup", "check-control-plane", "downgrade",
        "health-check", "kubeadm-weekly", "leave-v2", "rebuild", "recover-quorum", "rehearse-backup", "replace-ca",
        "replace-member", "rolling-defragmentation", "space-recovery", "upgrade",
    ]

    @Test("are these")
    func list() throws {
        let files = try FileManager.default.contentsOfDirectory(atPath: Self.folder.path)
        #expect(files.sorted() == Self.names.map { "\($0).yaml" })
    }

    @Test("are those that init writes")
    func starters() throws {
        #expect(Starter.shipped.map(\.name) == Self.names)
        for starter in Starter.shipped {
            let file = try String(contentsOf: Self.folder.appending(path: "\(starter.name).yaml"), encoding: .utf8)
            #expect(file.replacing("$schema=../schemas/", with: "$schema=") == starter.text, "run make generate")
        }
    }

    @Test("are right, without a warning", arguments: names)
    func valid(_ name: String) throws {
        let bytes = try Data(contentsOf: Self.folder.appending(path: "\(name).yaml"))
        let checked = PlaybookChecker(actions: Catalog.all.declarations).check(Array(bytes), name: "\(name).yaml")
        #expect(checked.findings.map { "\($0.range.start): \($0.message) \($0.help ?? "")" } == [])
        #expect(checked.playbook?.name == name)
    }
}
