import ClusterReading
import Glibc
import PlaybookRecord
import Synchronization
import SystemTools

/// A lock file for runs on this host. It replaces the run lock while the cluster accepts no leases.
final class LocalLock: Sendable {
    private let path: String
    private let descriptor: Mutex<Int32>

    private init(_ path: String, _ descriptor: Int32) {
        self.path = path
        self.descriptor = Mutex(descriptor)
    }

    deinit { free() }

    enum Taken: Sendable {
        case ours(LocalLock)
        /// Another process on this host holds the lock; nil if its description cannot be read.
        case theirs(LockHolder?)
    }

    /// - Throws: `file` if the file cannot be created.
    static func take(_ path: String, _ holder: LockHolder) async throws(StepFailure) -> Taken {
        try await FileThread.shared.run { () throws(StepFailure) in
            // Releasing the lock deletes the file, which another process may have opened just before. So check that the
            // locked file still exists, or try again.
            for _ in 0..<attempts {
                let descriptor = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
                guard descriptor >= 0 else { throw .noFile(path, errno) }
                guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
                    let code = errno
                    let other = Self.holder(in: descriptor)
                    close(descriptor)
                    guard code == EWOULDBLOCK else { throw .noFile(path, code) }
                    return .theirs(other)
                }
                if Self.isStill(descriptor, at: path) {
                    Self.write(holder, to: descriptor)
                    return .ours(LocalLock(path, descriptor))
                }
                close(descriptor)
            }
            throw .noFile(path, EBUSY)
        }
    }

    /// Releases the lock.
    func free() {
        descriptor.withLock { descriptor in
            guard descriptor >= 0 else { return }
            unlink(path)
            unlockAndClose(descriptor)
            descriptor = -1
        }
    }

    private static func isStill(_ descriptor: Int32, at path: String) -> Bool {
        var opened = stat()
        var there = stat()
        return fstat(descriptor, &opened) == 0 && lstat(path, &there) == 0 && opened.st_ino == there.st_ino
            && opened.st_dev == there.st_dev
    }

    // Best effort: the content is shown only to a run that finds the lock taken.
    private static func write(_ holder: LockHolder, to descriptor: Int32) {
        ftruncate(descriptor, 0)
        let text = holder.json
        _ = text.withUnsafeBytes { pwrite(descriptor, $0.baseAddress, $0.count, 0) }
    }

    private static func holder(in descriptor: Int32) -> LockHolder? {
        var bytes = [UInt8](repeating: 0, count: 4096)
        let count = bytes.withUnsafeMutableBytes { pread(descriptor, $0.baseAddress, $0.count, 0) }
        return count > 0 ? LockHolder(json: Array(bytes.prefix(count))) : nil
    }

    /// The warning in plans.
    static let plannedWarning =
        "the cluster cannot store the run lock while the alarm is raised, so make sure "
        + "that nobody starts another run"

    /// The warning in reports.
    static let warning =
        "the cluster could not store the run lock while the alarm was raised; only runs on this host were locked out"

    private static let attempts = 100
}

extension StepFailure {
    fileprivate static func noFile(_ path: String, _ code: Int32) -> StepFailure {
        StepFailure(
            .file, "the lock \(path) cannot be created: \(String(cString: strerror(code)))",
            help:
                "the cluster cannot store the run lock while an alarm is raised, so a lock file on this host is needed")
    }
}
