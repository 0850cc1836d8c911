import ClusterReading
import PlaybookEngine
import PlaybookRecord
import Synchronization
import SystemTools

/// Runs the command of a `{command: […]}` secret, without a shell.
enum SecretCommand {
    /// The output of a command, and why it is not a valid secret, if it is not.
    struct Printed: Sendable {
        var output: [UInt8] = []
        /// The standard error of the command, which may also contain the secret; empty if it is too long.
        var errors: [UInt8] = []
        /// Completes "the command …"; nil if it succeeded.
        var failure: String?

        /// The secret without its final line ends. One that is binary or has several lines loses only one line feed.
        var secret: [UInt8] {
            guard Secret(output).isOneLine else {
                return output.last == UInt8(ascii: "\n") ? output.dropLast() : output
            }
            let scalars = Array(String(decoding: output, as: UTF8.self).unicodeScalars)
            return Array(String(String.UnicodeScalarView(SecretText.withoutFinalLineEnds(scalars))).utf8)
        }
    }

    static func run(
        _ words: [String], _ environment: HostEnvironment, within limit: Duration
    ) async throws(StepFailure) -> Printed {
        guard let program = words.first, !words.contains(where: { $0.utf8.contains(0) }) else {
            throw StepFailure(.configuration, "the command for a secret does not specify a program")
        }
        let launch = ChildLaunch(collecting: program, Array(words[1...]), environment: environment.variables)
        let child: ChildProcess
        do throws(FileProblem) { child = try await .start(launch) } catch {
            return Printed(failure: "cannot be started: \(systemMessage(error.code))")
        }
        let errors = Mutex<[UInt8]>([])
        let collected = await child.collect(limit: SecretFile.limit, within: limit) { bytes in
            errors.withLock { if $0.count <= errorLimit { $0 += bytes } }
        }
        let failure: String? =
            switch collected.end {
            case .ended(.exited(0)): nil
            case .ended(.exited(let code)): "exited with code \(code)"
            case .ended(.signalled(let signal)): "exited with signal \(signal)"
            case .tooLong: "printed more than \(SecretFile.limit) bytes"
            case .late, .cancelled: "did not end within \(limit)"
            }
        // A part of a secret could not be recognised and redacted.
        return Printed(
            output: Array(collected.output.prefix(SecretFile.limit + 1)),
            errors: errors.withLock { $0.count > errorLimit ? [] : $0 }, failure: failure)
    }

    private static let errorLimit = 4 * SecretFile.limit
}
