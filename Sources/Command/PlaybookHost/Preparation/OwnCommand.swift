import Glibc
import Synchronization
package import SystemTools

/// Runs this program again in processes of their own, each with its standard output on a pipe.
///
/// A run has one journal, one set of secrets and one reaction to signals. With a process for each cluster, all of that
/// stays separate.
package final class OwnCommand: Sendable {
    /// How a process ended.
    package struct Ended: Sendable {
        /// As a shell tells it: 128 and the signal's number if a signal ended the process.
        package var exitCode: Int32
        package var output: [UInt8]
    }

    private struct State {
        var running: [Int32: ChildProcess] = [:]
        /// The last signal, for a process that was just being started.
        var signal: Int32?
    }

    private let state = Mutex(State())

    private let program: String

    /// - Parameter name: the name with which this program was started. It is needed only without `/proc`, as in a plain
    ///   chroot.
    package init(_ name: String) { program = access("/proc/self/exe", X_OK) == 0 ? "/proc/self/exe" : name }

    /// Sends a signal to all processes that still run.
    package func signal(_ number: Int32) {
        state.withLock { state in
            state.signal = number
            for child in state.running.values { child.signal(number) }
        }
    }

    /// Whether no process is running.
    package var isIdle: Bool { state.withLock(\.running.isEmpty) }

    /// Runs the program to its end.
    ///
    /// - Parameter line: takes the lines of standard error, and the process gets no input. If it is nil, the process has
    ///   the standard input and error of this one, so that it can ask questions.
    package func run(
        _ arguments: [String], line: (@Sendable (String) -> Void)?
    ) async -> Result<Ended, FileProblem> {
        var launch = ChildLaunch(collecting: program, arguments, environment: nil)
        launch.name = "etcd-playbook"
        launch.ownGroup = false
        // If this process is killed, the run stops at its next safe point.
        launch.deathSignal = SIGTERM
        if line == nil {
            launch.input = .inherited
            launch.errors = .inherited
        }
        let child: ChildProcess
        do throws(FileProblem) { child = try await .start(launch) } catch {
            return .failure(FileProblem("etcd-playbook", "cannot be started again for another cluster", error.code))
        }
        state.withLock { state in
            state.running[child.pid] = child
            if let signal = state.signal { child.signal(signal) }
        }
        defer { state.withLock { $0.running[child.pid] = nil } }
        let rest = Mutex<[UInt8]>([])
        let collected = await child.collect(errors: { bytes in
            rest.withLock { rest in
                rest += bytes
                while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
                    line?(String(decoding: rest[..<end], as: UTF8.self))
                    rest.removeSubrange(...end)
                }
            }
        })
        rest.withLock { if !$0.isEmpty { line?(String(decoding: $0, as: UTF8.self)) } }
        guard case .ended(let status) = collected.end else {
            return .success(Ended(exitCode: 128 + SIGKILL, output: []))
        }
        return .success(Ended(exitCode: status.shellCode, output: collected.output))
    }
}
