package import BackupPlaces
import Digests
import EtcdSnapshot
import FoundationEssentials
import Glibc
package import PlaybookEngine
import Synchronization
import SystemTools

/// The folder of a follower on this host: its state, and files with changes until they have arrived at the place.
///
/// It has the file `state.json` and, as the place has it, `HISTORY/log/FIRST-LAST-TIME.seg`.
package final class FollowerFolder: Sendable {
    let address: BackupAddress
    private let places: Places
    private let lock: Int32?
    private let current: Mutex<FollowerState?>

    /// The folder for a place, which is created if it does not exist, and locked.
    ///
    /// - Throws: `refused` if another process follows to the same place.
    package static func open(below parent: String, for place: BackupAddress, _ places: Places) async throws(StepFailure)
        -> FollowerFolder
    {
        // The folder of release 0.1.0 depends on the slash.
        let paths = [place, place.withoutSlash, place.withoutSlash.appending("")].map { "\(parent)/\(name(for: $0))" }
        let path = paths.first(where: isFolder) ?? paths[1]
        do throws(FileProblem) {
            // An atomic file creates the folders above it, too.
            try await AtomicFile.createWithFolder(path + "/.probe", replacing: true).discard()
        } catch { throw StepFailure(.file, "\(error)", help: "choose another folder with --state-dir") }
        let lock = Glibc.open(path + "/lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard lock >= 0 else {
            throw StepFailure(
                .file, "\(path) cannot be written: \(systemMessage(errno))", help: "choose another --state-dir")
        }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            close(lock)
            throw StepFailure(
                .refused, "another process on this host follows a cluster to \(place)",
                help: "stop it first, or name another destination or another --state-dir")
        }
        return await FollowerFolder(.file(path), places, lock: lock)
    }

    /// Readable for people; the digest keeps similar places apart.
    private static func name(for place: BackupAddress) -> String {
        let isRelative = place == .file(place.name) && !place.name.hasPrefix("/")
        let whole = isRelative ? absolutePath(".") + "/\(place)" : "\(place)"
        let readable = (whole.split(separator: "/").last ?? "").map {
            $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "-"
        }
        return "follow-\(String(readable))-\(SHA256Hasher.hash(Array(whole.utf8)).prefix(4).hexadecimal)"
    }

    /// Reads the state. Without one that can be read, a new history begins.
    package init(_ address: BackupAddress, _ places: Places, lock: Int32? = nil) async {
        (self.address, self.places, self.lock) = (address, places, lock)
        let bytes = try? await places.bytes(of: address.appending("state.json"))
        var state = bytes.flatMap { try? JSONDecoder().decode(FollowerState.self, from: Data($0)) }
        state?.version = 2
        current = Mutex(state)
    }

    deinit { if let lock { unlockAndClose(lock) } }

    /// Nil before the first history.
    var state: FollowerState? { current.withLock { $0 } }

    /// Changes the state, and stores it.
    func change(_ change: @Sendable (inout FollowerState?) -> Void) async throws(BackupProblem) {
        let state = current.withLock { state in
            change(&state)
            return state
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        guard let state, let data = try? encoder.encode(state) else { return }
        try await places.write(Array(data), to: address.appending("state.json"))
    }

    // MARK: Files that wait

    /// Stores changes until they are uploaded, in the form that the place gets.
    func store(_ segment: ChangeSegment, in history: String, as encoding: BackupEncoding) async throws(BackupProblem) {
        try await places.write(
            segment.encoded(), to: address.appending(FollowedPlace.name(history, segment)), as: encoding)
    }

    /// The files that wait, the oldest first, with their names below the place.
    func waiting() async throws(BackupProblem) -> [(name: String, segment: FollowedPlace.Segment)] {
        (try await FollowedPlace(address, places)?.histories ?? []).flatMap(\.segments).map { segment in
            (String(segment.address.name.dropFirst(address.appending("").name.count)), segment)
        }
    }

    /// Moves a file to the place.
    func upload(_ segment: FollowedPlace.Segment, to target: BackupAddress) async throws(BackupProblem) {
        try await places.write(try await places.bytes(of: segment.address), to: target)
        try await places.delete(segment.address)
    }
}
