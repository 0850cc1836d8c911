import BackupStorage
import ClusterBackup
import PlaybookRecord
import Synchronization
import TestSupport
import Testing

@testable import EtcdClient

/// A host with a `follow` process, whose steps the test calls.
final class SimulatedContinuousBackup {
    private let cluster: SimulatedCluster
    private let stores: BackupStores
    private let name: String
    /// For how many days it keeps every moment; nil for all.
    let days: Int?
    private var starts = 0
    private(set) var continuousBackup: ContinuousBackup?
    /// The open watch: the life of the cluster that it is for, and the revision that it sends next.
    private var watch: (recorder: ChangeRecorder, life: Int, next: Int64)?
    /// Whether a watch has asked for a revision that was compacted.
    private(set) var hasMissed = false
    /// The times until which the `follow` process has said that a restore is possible.
    private(set) var promises: Set<Timestamp> = []

    private final class Log: Sendable { let lines = Mutex<[(text: String, isProblem: Bool)]>([]) }
    private let log = Log()
    var reports: [(text: String, isProblem: Bool)] { log.lines.withLock { $0 } }
    var problems: [String] { reports.filter(\.isProblem).map(\.text) }

    static let store = BackupAddress("s3://place/prod")

    init(_ name: String, days: Int?, _ cluster: SimulatedCluster, _ stores: BackupStores) {
        self.name = name
        self.days = days
        self.cluster = cluster
        self.stores = stores
    }

    /// Starts the process, each time under another name of its host.
    func start() async {
        guard continuousBackup == nil else { return }
        starts += 1
        var settings = ContinuousBackup.Settings()
        settings.host = "\(name)\(starts)"
        settings.now = { [cluster] in cluster.now }
        settings.retention = days.map {
            MomentRetention(moments: .seconds($0 * 86_400), snapshots: Retention(newest: 1, daily: 3))
        }
        let folder = await ContinuousBackupFolder(BackupAddress("s3://hosts/\(name)"), stores)
        continuousBackup = ContinuousBackup(cluster, to: Self.store, stores, folder, settings) {
            [log] text, isProblem in
            log.lines.withLock { $0.append((text, isProblem)) }
        }
    }

    /// Ends the process at once.
    func kill() {
        continuousBackup = nil
        watch = nil
    }

    /// Ends the process as a signal does.
    func stop() async {
        await endWatch(CancellationError())
        await continuousBackup?.finish()
        notePromise()
        kill()
    }

    /// The work of one second.
    ///
    /// - Parameter receives: how many revisions arrive at most.
    func work(receives: Int = .max, isStoring: Bool = true, tends: Bool = true) async {
        guard let continuousBackup else { return }
        for _ in 0..<3 {
            do {
                try await follow(continuousBackup, receives, isStoring)
                break
            } catch { await endWatch(error) }
        }
        if tends {
            try? await continuousBackup.keepBase()
            try? await continuousBackup.uploadAll()
            _ = try? await continuousBackup.deleteSurplus()
        }
        #expect(continuousBackup.status.gaps == 0 || hasMissed, "a gap that is none")
        notePromise()
    }

    private func notePromise() { if let time = continuousBackup?.status.restorableUntil { promises.insert(time) } }

    private func follow(_ continuousBackup: ContinuousBackup, _ receives: Int, _ isStoring: Bool) async throws {
        let state = cluster.value
        let isNew = watch == nil
        if isNew {
            let recorder = try await continuousBackup.connect()
            watch = (recorder, state.lives.count, recorder.start)
        }
        guard var open = watch else { return }
        defer { watch = open }
        guard open.life == state.lives.count else { throw CancellationError() }
        // A new watch needs the revision before its first one.
        guard open.next >= state.life.compacted + (isNew ? 1 : 0) else {
            hasMissed = hasMissed || open.next < state.life.compacted
            throw EtcdError(
                .compacted, "compacted", outcome: .refused,
                underlying: WatchCompaction(compactRevision: state.life.compacted))
        }
        for found in state.life.revisions.dropFirst(Int(open.next)).prefix(receives) {
            try await continuousBackup.take(
                WatchUpdate(revision: open.next, events: found.events, header: ResponseHeader()), &open.recorder)
            open.next += 1
        }
        try await continuousBackup.tick(&open.recorder, isStoring: isStoring)
    }

    private func endWatch(_ cause: any Error) async {
        guard var recorder = watch?.recorder else { return }
        watch = nil
        try? await continuousBackup?.end(&recorder, after: cause)
    }
}
