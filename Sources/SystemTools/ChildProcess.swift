import Glibc
package import Synchronization

/// A child process that the kernel kills when this process ends, for whatever reason.
///
/// Each child is started as `setpriv --pdeathsig KILL sh -c '…' PARENT PROGRAM ARGUMENTS…`, by ``SpawnThread``. The
/// kernel keeps the death signal across both `exec`s. The shell command handles the case that the parent died before
/// the signal was set: the child then exits immediately. So no watchdog is needed, and `kill -9` leaves nothing behind.
package final class ChildProcess: Sendable {
    /// The process id; it is not reused until the end of the child has been read.
    package let pid: Int32
    private let ending = Mutex<ExitStatus?>(nil)

    /// Held while a child is started, because until `exec` the child has copies of all descriptors. Also held by code
    /// that opens a descriptor without close-on-exec, or that must be sure that a closed one is gone.
    package static let spawning = Mutex<Void>(())

    private init(pid: Int32) { self.pid = pid }

    deinit {
        // Otherwise the system would keep the end of the child until this process ends.
        guard exitStatus == nil else { return }
        let pid = pid
        BlockingThread.start {
            var status: Int32 = 0
            _ = waitpid(pid, &status, 0)
        }
    }

    /// Starts a child. Throws if a file cannot be opened or the system refuses; if the program does not exist, the
    /// child exits with 127.
    package static func start(_ launch: ChildLaunch) async throws(FileProblem) -> ChildProcess {
        let result: Result<Int32, FileProblem> = await SpawnThread.shared.run {
            spawning.withLock { _ in Result { () throws(FileProblem) in try spawn(launch) } }
        }
        return ChildProcess(pid: try result.get())
    }

    /// How the process ended; nil while it runs, even if SIGSTOP has stopped it.
    package var exitStatus: ExitStatus? {
        ending.withLock { ended in
            if ended == nil { ended = reap() }
            return ended
        }
    }

    /// Sends a signal to the process and its group; returns false if it has ended.
    @discardableResult
    package func signal(_ number: Int32) -> Bool {
        ending.withLock { ended in
            if ended == nil { ended = reap() }
            guard ended == nil else { return false }
            if Glibc.kill(-pid, number) != 0 { _ = Glibc.kill(pid, number) }
            return true
        }
    }

    /// Stops the process with SIGSTOP, and returns when none of its threads runs any more, or after ten seconds: a
    /// thread that waits for a processor can take long to stop. Returns false if the process has ended.
    package func stop() -> Bool {
        guard signal(SIGSTOP) else { return false }
        let limit = ContinuousClock.now + .seconds(10)
        var information = siginfo_t()
        while information.si_signo == 0, ContinuousClock.now < limit {
            // With WNOWAIT, the next call can read the state again.
            guard waitid(P_PID, id_t(pid), &information, WSTOPPED | WEXITED | WNOHANG | WNOWAIT) == 0 else { break }
            if information.si_signo == 0 { usleep(200) }
        }
        return exitStatus == nil
    }

    /// Waits for the end; nil if `limit` passes first. Cancellation does not shorten the wait.
    package func wait(within limit: Duration) async -> ExitStatus? {
        if let status = exitStatus { return status }
        return await BlockingThread.run { [self] in
            let deadline = ContinuousClock.now + limit
            var pause: UInt32 = 500
            while ContinuousClock.now < deadline {
                if let status = exitStatus { return status }
                usleep(pause)
                pause = min(pause * 2, 20_000)
            }
            return exitStatus
        }
    }

    /// Waits for the end without a time limit. Cancellation does not shorten the wait.
    package func wait() async -> ExitStatus {
        await BlockingThread.run { [self] in
            var information = siginfo_t()
            while true {
                // With WNOWAIT, `reap` reads the end later, under the lock that prevents signals to a reused process
                // id.
                _ = waitid(P_PID, id_t(pid), &information, WEXITED | WNOWAIT)
                if let status = exitStatus { return status }
            }
        }
    }

    /// Kills the process and waits until it has ended.
    package func kill() async {
        signal(SIGKILL)
        _ = await wait(within: .seconds(30))
    }

    private func reap() -> ExitStatus? {
        var status: Int32 = 0
        let result = waitpid(pid, &status, WNOHANG)
        if result == pid { return ExitStatus(waitStatus: status) }
        return result < 0 && errno == ECHILD ? .signalled(SIGKILL) : nil
    }
}

/// What to start, and where its output goes.
package struct ChildLaunch: Sendable {
    /// The program's path, or a name to find on `PATH`.
    package var executable: String
    /// The arguments, without the program's own name.
    package var arguments: [String]
    /// The whole environment of the child.
    package var environment: [String: String]
    /// The file for standard input; nil to inherit it.
    package var input: String?
    /// The file to append standard output to; nil to inherit it.
    package var output: String?
    /// The file to append standard error to; nil to inherit it.
    package var errors: String?
    /// The working folder of the child; nil to inherit it.
    package var folder: String?
    /// Whether the child gets its own process group, which Ctrl-C in the terminal does not reach.
    package var ownGroup = true
    /// Whether the child continues if this process ends, because work that is half done is worse than none. It then has
    /// no terminal, and `folder` does not apply.
    package var isIndependent = false

    /// A background child with files for its input and output.
    package init(
        _ executable: String, _ arguments: [String], environment: [String: String], input: String = "/dev/null",
        output: String = "/dev/null", errors: String = "/dev/null", folder: String? = nil
    ) {
        self.executable = executable
        self.arguments = arguments
        self.environment = environment
        self.input = input
        self.output = output
        self.errors = errors
        self.folder = folder
    }

    /// A foreground child, which uses the parent's terminal and receives its Ctrl-C.
    package init(foreground executable: String, _ arguments: [String], environment: [String: String]) {
        self.init(executable, arguments, environment: environment)
        (input, output, errors) = (nil, nil, nil)
        ownGroup = false
    }
}

/// How a process ended.
public enum ExitStatus: Sendable, Hashable, CustomStringConvertible {
    /// It exited by itself, with this code.
    case exited(Int32)
    /// A signal ended it.
    case signalled(Int32)

    /// Reads the status word of `waitpid`.
    init(waitStatus: Int32) {
        let signal = waitStatus & 0x7f
        self = signal == 0 ? .exited((waitStatus >> 8) & 0xff) : .signalled(signal)
    }

    /// For example `exit code 1` or `signal 9`.
    public var description: String {
        switch self {
        case .exited(let code): "exit code \(code)"
        case .signalled(let signal): "signal \(signal)"
        }
    }
}

extension ChildProcess {
    /// `$0` is the name in the shell's messages, `$1` the parent's id, `$2` the folder to start in, the rest the command.
    private static let script = #"[ "$PPID" = "$1" ] && cd -- "$2" || exit 127; shift 2; exec "$@""#

    /// Starts the child on the calling thread and returns its id.
    static func spawn(_ launch: ChildLaunch) throws(FileProblem) -> Int32 {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        redirect(launch, &actions)
        for descriptor in inheritedDescriptors() { posix_spawn_file_actions_addclose(&actions, descriptor) }
        var attributes = spawnAttributes(launch)
        defer { posix_spawnattr_destroy(&attributes) }

        let shell = ["setpriv", "--pdeathsig", "KILL", "/bin/sh", "-c", script]
        let command =
            (launch.isIndependent ? [] : shell + ["start", "\(getpid())", launch.folder ?? "."]) + [launch.executable]
        let environment = launch.environment.map { "\($0.key)=\($0.value)" }
        var pid: pid_t = 0
        let result = withCStrings(command + launch.arguments) { arguments in
            withCStrings(environment) { posix_spawnp(&pid, command[0], &actions, &attributes, arguments, $0) }
        }
        guard result == 0 else {
            let hint = launch.isIndependent ? "" : " (is setpriv of util-linux installed?)"
            throw FileProblem(launch.executable, "cannot be started" + hint, result)
        }
        return pid
    }

    private static func redirect(_ launch: ChildLaunch, _ actions: inout posix_spawn_file_actions_t) {
        let append = O_WRONLY | O_CREAT | O_APPEND
        if let input = launch.input { posix_spawn_file_actions_addopen(&actions, 0, input, O_RDONLY, 0) }
        if let output = launch.output { posix_spawn_file_actions_addopen(&actions, 1, output, append, 0o600) }
        guard let errors = launch.errors else { return }
        if errors == launch.output {
            posix_spawn_file_actions_adddup2(&actions, 1, 2)
        } else {
            posix_spawn_file_actions_addopen(&actions, 2, errors, append, 0o600)
        }
    }

    /// Resets the signal handling, and creates a process group or a session if requested.
    private static func spawnAttributes(_ launch: ChildLaunch) -> posix_spawnattr_t {
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        posix_spawnattr_setpgroup(&attributes, 0)
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        var all = sigset_t()
        sigfillset(&all)
        posix_spawnattr_setsigdefault(&attributes, &all)
        // POSIX_SPAWN_SETSID, which Swift's Glibc does not show.
        let ownSession: Int32 = 0x80
        let apart = launch.isIndependent ? ownSession : launch.ownGroup ? POSIX_SPAWN_SETPGROUP : 0
        let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | apart
        posix_spawnattr_setflags(&attributes, Int16(flags))
        return attributes
    }

    /// The open descriptors above standard error that a child would inherit. Other packages may open some without
    /// close-on-exec, and a socket that a child holds open never looks closed to its peer.
    private static func inheritedDescriptors() -> [Int32] {
        guard let folder = opendir("/proc/self/fd") else { return [] }
        defer { closedir(folder) }
        var found: [Int32] = []
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) { tuple in
                tuple.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            guard let descriptor = Int32(name), descriptor > 2 else { continue }
            let flags = fcntl(descriptor, F_GETFD)
            if flags >= 0, flags & FD_CLOEXEC == 0 { found.append(descriptor) }
        }
        return found
    }
}

/// Calls `body` with a null-terminated array of C strings.
package func withCStrings<Value>(
    _ strings: [String], _ body: ([UnsafeMutablePointer<CChar>?]) -> Value
) -> Value {
    let copies = strings.map { strdup($0) }
    defer { for copy in copies { free(copy) } }
    return body(copies + [nil])
}

/// The one thread that starts every child process, and never ends.
///
/// On Linux, the parent-death signal (`PR_SET_PDEATHSIG`) is tied to the *thread* that started the child. If a pool's
/// thread started it, the child would be killed when that thread ends. This thread lives as long as the process.
final class SpawnThread: Sendable {
    static let shared = SpawnThread()

    private let jobs = Mutex<[@Sendable () -> Void]>([])
    private let wake = WakePipe()

    private init() {
        BlockingThread.start { [self] in
            while true {
                wake.wait()
                for job in jobs.withLock({ take(&$0) }) { job() }
            }
        }
    }

    /// Runs `body` on the thread and returns its result.
    func run<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            jobs.withLock { $0.append { continuation.resume(returning: body()) } }
            wake.signal()
        }
    }
}

/// Empties the list and returns its contents.
private func take<Element>(_ list: inout [Element]) -> [Element] {
    defer { list = [] }
    return list
}
