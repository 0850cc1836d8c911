import Glibc
import Synchronization

/// A child process that is given its input, or gives its output, piece by piece. It ends with this process, and if the task
/// that waits for it is cancelled.
package final class StreamingChild: Sendable {
    private let child: ChildProcess
    /// Our end of the pipe; nil after it is closed.
    private let pipe: Mutex<Int32?>
    private let errors: UnnamedFile

    /// Starts a program.
    ///
    /// - Parameter takesInput: whether the pipe is its standard input, and not its standard output.
    package init(_ program: String, _ arguments: [String], environment: [String: String], takesInput: Bool)
        async throws(FileProblem)
    {
        errors = try UnnamedFile()
        var ends: [Int32] = [-1, -1]
        let failure = ChildProcess.spawning.withLock { _ -> Int32? in
            guard Glibc.pipe(&ends) == 0 else { return errno }
            for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
            return nil
        }
        if let failure { throw FileProblem(program, "cannot be started", failure) }
        let (ours, theirs) = takesInput ? (ends[1], ends[0]) : (ends[0], ends[1])
        defer { close(theirs) }
        var launch = ChildLaunch(program, arguments, environment: environment, errors: errors.path)
        if takesInput { launch.input = "/proc/self/fd/\(theirs)" } else { launch.output = "/proc/self/fd/\(theirs)" }
        do throws(FileProblem) { child = try await ChildProcess.start(launch) } catch {
            close(ours)
            throw error
        }
        pipe = Mutex(ours)
    }

    deinit {
        // First, so that it cannot take the end of its input for a good one.
        child.signal(SIGKILL)
        closePipe()
    }

    /// The next bytes of its output, up to a megabyte; none at the end.
    package func read() async -> [UInt8] {
        await using { pipe in
            [UInt8](unsafeUninitializedCapacity: 1 << 20) { buffer, count in
                while let start = buffer.baseAddress, count < 1 << 20 {
                    let more = Glibc.read(pipe, start + count, (1 << 20) - count)
                    guard more > 0 || more < 0 && errno == EINTR else { return }
                    count += max(more, 0)
                }
            }
        }
    }

    /// Adds to its input; false if it no longer reads.
    package func write(_ bytes: [UInt8]) async -> Bool {
        await using { pipe in
            // The thread ends after this, and a signal for it is dropped.
            var signals = sigset_t()
            sigaddset(&signals, SIGPIPE)
            pthread_sigmask(SIG_BLOCK, &signals, nil)
            var rest = bytes[...]
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes { Glibc.write(pipe, $0.baseAddress, $0.count) }
                guard count >= 0 || errno == EINTR else { return false }
                rest.removeFirst(max(count, 0))
            }
            return true
        }
    }

    /// Closes the pipe, and waits for the end.
    ///
    /// - Returns: also the end of what it has written to standard error.
    package func finish() async -> (status: ExitStatus, errors: String) {
        closePipe()
        let status = await withTaskCancellationHandler {
            await child.wait()
        } onCancel: {
            child.signal(SIGKILL)
        }
        let text = ((try? errors.read(from: 0, count: 256 << 10)) ?? []).suffix(4096)
        return (status, String(decoding: text, as: UTF8.self))
    }

    /// Ends it without closing its input, and gives it some seconds to clean up.
    package func stop() async {
        child.signal(SIGTERM)
        if await child.wait(within: .seconds(5)) == nil { await child.kill() }
    }

    private func using<Value: Sendable>(_ work: @escaping @Sendable (Int32) -> Value) async -> Value {
        let pipe = pipe.withLock { $0 } ?? -1
        return await withTaskCancellationHandler {
            await BlockingThread.run { work(pipe) }
        } onCancel: {
            child.signal(SIGKILL)
        }
    }

    private func closePipe() { if let pipe = pipe.withLock({ $0.take() }) { close(pipe) } }
}
