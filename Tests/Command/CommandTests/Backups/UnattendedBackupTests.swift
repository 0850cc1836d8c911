import EtcdSandbox
import Glibc
import TestSupport
import Testing

@Suite(
    "Backups on a small disk", .startsProcesses,
    .enabled("mounting a disk needs root or user namespaces") {
        let unshare = geteuid() == 0 ? "unshare --mount" : "unshare --map-root-user --mount"
        return try await PlaybookFolder().shell("\(unshare) mount -t tmpfs none .").code == 0
    })
struct UnattendedBackupTests {
    @Test(
        "In a year without an operator, no backup is missed and nothing grows", .needs(.v35),
        arguments: Repetitions.first(1, of: 0..<4))
    func year(seed: Int) async throws {
        try await EtcdctlTrial.run("year \(EtcdctlTrial.seed + seed) 1 \(Repetitions.first(14, of: 0..<365).count)")
    }

    @Test("Backups give way to a new one as the rules of retention say", .needs(.v35))
    func room() async throws { try await EtcdctlTrial.run("room") }

    @Test("A cluster with a new ID is told of the backups before it", .needs(.v35))
    func newIdentity() async throws { try await EtcdctlTrial.run("new_identity") }
}
