import BackupPlaces
import EtcdSnapshot
import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookRecord
import SystemTools

/// A folder with snapshots, or the part of a bucket whose address ends with a slash.
enum SnapshotFolder {
    /// Whether this is the name of several snapshots.
    static func contains(_ name: String) -> Bool {
        if case .object(_, let object) = BackupAddress(name) { return object.isEmpty || object.hasSuffix("/") }
        return isFolder(name)
    }

    /// The addresses of the snapshots, whatever their names are, and of all files whose names end in `.db`; in the order of
    /// their names.
    static func files(in place: String, _ storage: BackupStorage) async throws(SessionFailure) -> [String] {
        let found: [BackupAddress]
        do throws(BackupProblem) {
            let address = BackupAddress(place)
            if let (followed, _) = try await storage.moment(in: address) {
                // A followed cluster counts as one snapshot. Other backups can be next to it.
                let others = storage.moment == nil ? try await storage.backups(in: address) : []
                return others.filter { !followed.contains($0) }.map { "\($0)" } + [place]
            }
            found = try await storage.backups(in: address)
        } catch {
            guard error.kind != .place else {
                throw SessionFailure(.inputMissing, error.message, help: error.advice.isEmpty ? nil : error.advice)
            }
            throw SessionFailure(StepFailure(error))
        }
        guard !found.isEmpty else {
            throw SessionFailure(
                .inputMissing, "\(place) has no file whose name ends in .db, and no other snapshot",
                help: "name the folder with the snapshots, or a file")
        }
        return found.map { "\($0)" }
    }
}

/// The backup that a rehearsal uses.
struct ChosenBackup: Sendable {
    /// A path, or an address in a bucket.
    let path: String
    let taken: Timestamp
    /// Earlier backups of the same cluster, the newest first; empty if the operator named the file.
    let earlier: [String]
    /// Whether it was chosen because it is the newest in a folder.
    let isNewest: Bool
    /// How old the newest backup may be, in seconds.
    private(set) var longestAge = BackupSchedule.longestAge(after: [])

    /// The file itself, or the newest backup in a folder.
    static func at(_ place: String, _ storage: BackupStorage) async throws(SessionFailure) -> ChosenBackup {
        if let followed = try await moment(in: place, storage) { return followed }
        let isOne = !SnapshotFolder.contains(place)
        let places = isOne ? [place] : try await SnapshotFolder.files(in: place, storage)
        do throws(BackupProblem) {
            let backups = try await storage.identities(of: places.map { BackupAddress($0) })
            return isOne ? ChosenBackup(backups[0], earlier: [], isNewest: false) : newest(backups)
        } catch { throw SessionFailure(StepFailure(error)) }
    }

    /// A moment of a followed cluster, or a backup next to it that is newer; nil if no cluster was followed there.
    private static func moment(
        in place: String, _ storage: BackupStorage
    ) async throws(SessionFailure) -> ChosenBackup? {
        let others = storage.moment == nil && SnapshotFolder.contains(place)
        do throws(BackupProblem) {
            guard let (followed, moment) = try await storage.moment(in: BackupAddress(place)) else { return nil }
            let found = try await followed.find(moment, storage)
            let chosen = ChosenBackup(moment: found, at: place, isNewest: moment == .newest)
            guard others else { return chosen }
            let backups = try await storage.backups(in: followed.address).filter { !followed.contains($0) }
            guard !backups.isEmpty else { return chosen }
            let newest = newest(try await storage.identities(of: backups))
            return newest.taken > chosen.taken ? newest : chosen
        } catch { throw SessionFailure(StepFailure(error)) }
    }

    private init(moment: StoredMoment, at place: String, isNewest: Bool) {
        (path, earlier, self.isNewest) = (place, [], isNewest)
        taken = Timestamp(milliseconds: moment.time)
    }

    private init(_ identity: BackupIdentity, earlier: [String], isNewest: Bool) {
        path = identity.path
        taken = Timestamp(milliseconds: identity.taken)
        self.earlier = earlier
        self.isNewest = isNewest
    }

    private static func newest(_ backups: [BackupIdentity]) -> ChosenBackup {
        let clusters = BackupIdentity.series(backups).map { series in
            // If nothing was written between two backups, both have the newest data, and the later one counts.
            let newest = series.filter { $0.revision == series[0].revision }.max { $0.taken < $1.taken } ?? series[0]
            var chosen = ChosenBackup(newest, earlier: series.filter { $0 != newest }.map(\.path), isNewest: true)
            chosen.longestAge = BackupSchedule.longestAge(after: series.map(\.taken))
            return chosen
        }
        // A damaged file can be the newest backup, and the rehearsal must then fail.
        let damaged = backups.filter(\.members.isEmpty).map { ChosenBackup($0, earlier: [], isNewest: true) }
        return (damaged + clusters).max { $0.taken < $1.taken } ?? ChosenBackup(backups[0], earlier: [], isNewest: true)
    }
}
