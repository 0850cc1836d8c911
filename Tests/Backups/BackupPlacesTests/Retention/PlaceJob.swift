import BackupPlaces
import PlaybookRecord
import Testing

extension BackupProblem: BackupJobFailure {}

/// Takes an empty backup with real notes, and runs retention on a real place.
final class PlaceJob: BackupJob {
    typealias Failure = BackupProblem

    private let address: BackupAddress
    private let own: BackupNotes
    private let places: Places
    private(set) var notes: [StepNote] = []
    private(set) var deleted: [BackupAddress] = []

    init(backingUp address: BackupAddress, _ own: BackupNotes, keeping retention: Retention, _ places: Places)
        async throws
    {
        self.address = address
        self.own = own
        self.places = places
        let policy = try await #require(BackupSeries(address)).policy(keeping: retention, beside: own, places)
        notes =
            [policy.newLoss].compactMap(\.self) + policy.inventory.notes + policy.notes(planning: [], isCertain: true)
        var loop = RetentionLoop(policy, self)
        try await loop.run(saving: (most: 1, isCompressed: false))
        deleted = loop.deleted
    }

    func freeBytes() -> Int64? { nil }
    func countKeys() -> Int64? { own.permanentKeys }

    func save(keys: Int64?) async throws(BackupProblem) {
        try await places.write(address, replacing: false, notes: own) { _ async throws(BackupProblem) in }
    }

    func delete(_ backups: [StoredBackup], done: (StoredBackup, String?) -> Void) async throws(BackupProblem) {
        for backup in backups {
            try await places.delete(backup.address)
            done(backup, nil)
        }
    }

    func writeMarker(_ marker: BackupAddress) async throws(BackupProblem) { try await places.write([], to: marker) }
    func deleteHidden(_ file: BackupAddress) async throws(BackupProblem) { try await places.delete(file) }
    func pause(_ duration: Duration) -> Bool { true }
    func report(_ note: StepNote) { notes.append(note) }
}

extension BackupSeries {
    func policy(keeping retention: Retention, beside new: BackupNotes, _ places: Places) async throws -> RetentionPolicy
    {
        RetentionPolicy(retention, try await EarlierBackups(self, of: new, places).inventory(keeping: retention))
    }
}
