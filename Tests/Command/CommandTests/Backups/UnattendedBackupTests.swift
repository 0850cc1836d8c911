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

    /// The seeds take turns at a directory, a bucket and rclone. The tool starts rclone for each file that it reads, so
    /// the sample gives that store only a short life, which has 0 rounds.
    @Test(
        "Over years of restores and neighbours, no backup is mistaken, deleted or left plain", .needs(.v35),
        arguments: Repetitions.first(3, of: 0..<12))
    func lifetimes(number: Int) async throws {
        let seed = EtcdctlTrial.seed + number
        let rounds = seed % 3 == 2 ? Repetitions.first(0, of: 0..<1) : Repetitions.first(1, of: 0..<3)
        try await EtcdctlTrial.run("lifetimes \(seed) 1 \(rounds.count)")
    }

    @Test("Backups give way to a new one as the rules of retention say", .needs(.v35))
    func room() async throws { try await EtcdctlTrial.run("room") }

    @Test("A cluster with a new ID is told of the backups before it", .needs(.v35))
    func newIdentity() async throws { try await EtcdctlTrial.run("new_identity") }
}
