import Glibc
import SystemTools

/// The folder of a restored member while it is written. Its content appears at once, when it is complete.
final class DataFolder {
    private let folder: RestoredFolder
    /// A file whose owner gets folders that do not exist yet; nil for the owner of the folder that they are in.
    private let model: String?
    /// Held open while this restore writes, with a lock that keeps others from the same folders.
    private var locked: [Int32] = []
    /// Folders that did not exist before, the outermost first.
    private var created: [String] = []
    /// Whether the locks are held, so that temporary files in the folders are this restore's, or left over.
    private var isOwner = false
    private var isComplete = false

    /// A name that etcd ignores. A restore that was killed leaves it, and the next one removes it.
    private static let temporaryName = ".restore.part"
    private var temporary: String { folder.data + "/" + Self.temporaryName }
    private var temporaryWAL: String { (folder.wal ?? temporary) + "/" + Self.temporaryName }

    /// Checks that the folders can be written, and are empty. Nothing is changed.
    static func check(_ folder: RestoredFolder, size: Int64) throws(SnapshotError) {
        if let wal = folder.wal, wal == folder.data || (wal + "/").hasPrefix(folder.data + "/member/") {
            throw .invalid(
                "the write-ahead log cannot be written to \(wal), inside the data directory",
                "specify a directory outside it, or omit the setting to keep the log in \(folder.data)/member/wal")
        }
        for path in [folder.data, folder.wal].compactMap(\.self) {
            guard !path.isEmpty else {
                throw .invalid("the name of a directory is empty", "specify the directory to write")
            }
            let names = try entries(path)
            // A new file system has lost+found.
            let others = names.filter { $0 != temporaryName && $0 != "lost+found" }
            guard others.isEmpty else {
                throw .invalid(
                    "\(path) is not empty: it has \(others.sorted().first ?? "")",
                    "specify another directory, or move the old data out of the way")
            }
        }
        if let room = AtomicFile.room(for: folder.data + "/x"), room < size {
            throw SnapshotError(
                .unwritable,
                "\(folder.data) needs about \(size >> 20) MiB, and its file system has \(room >> 20) MiB free",
                advice: "free some space, or specify another directory")
        }
    }

    /// Creates the folders.
    init(_ folder: RestoredFolder, ownedLike model: String?) throws(SnapshotError) {
        self.folder = folder
        self.model = model
        do throws(SnapshotError) {
            for path in [folder.data, folder.wal].compactMap(\.self) {
                try makeFolder(path)
                try lock(path)
            }
            // Another restore may have ended since they were checked.
            try Self.check(folder, size: 0)
            isOwner = true
        } catch {
            removeCreated()
            throw error
        }
        do throws(SnapshotError) {
            removeTemporary()
            try makeFolder(temporary)
            try makeFolder(temporary + "/snap")
            try makeFolder(temporaryWAL)
        } catch {
            discard()
            throw error
        }
    }

    deinit {
        discard()
        for descriptor in locked { unlockAndClose(descriptor) }
    }

    private func lock(_ path: String) throws(SnapshotError) {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .cannotWrite(path, errno) }
        locked.append(descriptor)
        // On a file system without locks, this check passes.
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            throw .invalid("another restore is writing to \(path)", "wait until it ends, or specify another directory")
        }
    }

    /// The path of the database.
    var database: String { temporary + "/snap/db" }

    /// Writes a file into the folder `snap`.
    func write(_ bytes: [UInt8], toSnapFolder name: String) throws(SnapshotError) {
        try write(bytes, to: "\(temporary)/snap/\(name)")
    }

    /// Writes the write-ahead log.
    func writeLog(_ bytes: [UInt8]) throws(SnapshotError) { try write(bytes, to: "\(temporaryWAL)/\(Self.logName)") }

    /// Makes the content appear.
    func finish() throws(SnapshotError) {
        if let wal = folder.wal {
            try move("\(temporaryWAL)/\(Self.logName)", to: "\(wal)/\(Self.logName)")
            rmdir(temporaryWAL)
            try sync(wal)
        } else {
            try move(temporaryWAL, to: temporary + "/wal")
            try sync(temporary + "/wal")
        }
        try sync(temporary + "/snap")
        try sync(temporary)
        try move(temporary, to: folder.data + "/member")
        try sync(folder.data)
        isComplete = true
    }

    private static let logName = "0000000000000000-0000000000000000.wal"

    /// Removes what was written, unless the folder is complete.
    func discard() {
        guard isOwner, !isComplete else { return }
        isOwner = false
        removeTemporary()
        if let wal = folder.wal { unlink("\(wal)/\(Self.logName)") }
        removeCreated()
    }

    private func removeCreated() { for path in created.reversed() { rmdir(path) } }

    private func removeTemporary() {
        for path in [temporaryWAL, temporary + "/wal", temporary + "/snap", temporary] { Self.remove(path) }
    }

    /// Removes a folder with its files.
    private static func remove(_ path: String) {
        for name in (try? entries(path)) ?? [] { unlink("\(path)/\(name)") }
        rmdir(path)
    }

    /// Creates a folder, and those above it that are missing.
    private func makeFolder(_ path: String) throws(SnapshotError) {
        if isFolder(path) { return }
        // `data/` and `data/.` are not inside `data`.
        var name = path[...]
        while name.hasSuffix("/") || name.hasSuffix("/.") { name.removeLast() }
        let parent = parentFolder(of: String(name))
        if parent != name, !parent.isEmpty { try makeFolder(parent) }
        guard mkdir(String(name), 0o700) == 0 else { throw .cannotWrite(path, errno) }
        giveToOwnerOfFolder(String(name), orOf: path == folder.data || path == folder.wal ? model : nil)
        created.append(String(name))
    }

    private func write(_ bytes: [UInt8], to path: String) throws(SnapshotError) {
        let file = try NewFile(path)
        try file.write(bytes[...])
        try file.sync()
    }

    private func move(_ path: String, to target: String) throws(SnapshotError) {
        guard rename(path, target) == 0 else { throw .cannotWrite(target, errno) }
    }

    private func sync(_ folder: String) throws(SnapshotError) {
        let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .cannotWrite(folder, errno) }
        defer { close(descriptor) }
        // Some file systems cannot sync a folder.
        guard fsync(descriptor) == 0 || errno == EINVAL else { throw .cannotWrite(folder, errno) }
    }

    /// The names in a folder; none if it does not exist.
    static func entries(_ path: String) throws(SnapshotError) -> [String] {
        do throws(FileProblem) { return try namesInFolder(path) } catch {
            guard error.code != ENOTDIR else { throw .invalid("\(path) is not a directory", "specify another path") }
            guard error.isMissing else { throw .cannotWrite(path, error.code) }
            return []
        }
    }
}
