import Dispatch
import Glibc
import PlaybookEngine
import Synchronization
package import SystemTools

/// A file or pipe that receives lines during a run. A separate thread writes each line with one call, so that a slow
/// reader does not block the run.
package final class EventFile: Sendable {
    private struct State {
        var descriptor: Int32
        var waiting = 0
        var problem: FileProblem?
        // The reader has closed the pipe, which is not an error.
        var isUnwanted = false
    }
    private let path: String
    private let state: Mutex<State>
    private let queue = DispatchQueue(label: "etcd-playbook.events")

    private init(_ path: String, _ descriptor: Int32) {
        self.path = path
        state = Mutex(State(descriptor: descriptor))
    }

    deinit { _ = state.withLock { Glibc.close($0.descriptor) } }

    /// Opens and empties the file, readable only by its owner. A pipe must already have a reader.
    package static func open(_ path: String) throws(FileProblem) -> EventFile {
        var status = stat()
        let isThere = stat(path, &status) == 0
        // Shells pass pipes as links, so a link to a pipe is followed; a link to a file could lead anywhere.
        let isFile = !isThere || status.st_mode & S_IFMT == S_IFREG
        let link = isFile ? O_NOFOLLOW | O_CREAT | O_TRUNC : O_NONBLOCK
        let descriptor = Glibc.open(path, O_WRONLY | O_CLOEXEC | link, 0o600)
        guard descriptor >= 0 else { throw FileProblem(path, "cannot be opened to write events", errno) }
        // An existing file may be readable by others.
        if isFile, isThere { fchmod(descriptor, 0o600) }
        if !isFile { _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) & ~O_NONBLOCK) }
        return EventFile(path, descriptor)
    }

    /// Adds a line, which includes its line break; returns immediately.
    ///
    /// - Parameter line: creates the line; called on the writing thread.
    package func write(_ line: @escaping @Sendable () -> String) {
        let takes = state.withLock { state in
            guard state.waiting < Self.mostWaiting else { return false }
            state.waiting += 1
            return true
        }
        guard takes else { return note(FileProblem(path, "is not being read fast enough, so some events are missing")) }
        queue.async { self.put(line()) }
    }

    /// Waits until all lines are written, with a time limit.
    ///
    /// - Returns: why lines are missing; nil if none are.
    package func finish() async -> FileProblem? {
        await withTaskGroup(of: Bool.self) { group in
            group.addTask { await self.drained() }
            group.addTask {
                try? await Task.sleep(for: Self.timeout)
                return false
            }
            let isDone = await group.next() ?? false
            if !isDone { self.note(FileProblem(self.path, "is not being read, so some events are missing")) }
            group.cancelAll()
        }
        return state.withLock { $0.problem }
    }

    private func drained() async -> Bool {
        while !Task.isCancelled {
            if state.withLock({ $0.waiting == 0 }) { return true }
            try? await Task.sleep(for: .milliseconds(5))
        }
        return false
    }

    private func put(_ line: String) {
        let descriptor = state.withLock { $0.problem == nil && !$0.isUnwanted ? $0.descriptor : -1 }
        defer { state.withLock { $0.waiting -= 1 } }
        guard descriptor >= 0 else { return }
        var rest = Array(line.utf8)[...]
        while !rest.isEmpty {
            let written = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if written > 0 {
                rest = rest.dropFirst(written)
            } else if written < 0, errno == EPIPE {
                return state.withLock { $0.isUnwanted = true }
            } else if written == 0 || errno != EINTR {
                return note(FileProblem(path, "cannot be written", written == 0 ? EIO : errno))
            }
        }
    }

    // Only the first problem matters.
    private func note(_ problem: FileProblem) { state.withLock { $0.problem = $0.problem ?? problem } }

    private static let mostWaiting = 50_000
    private static let timeout = Duration.seconds(5)
}
