package import ClusterReading
import Glibc
import PlaybookEngine
import Synchronization
import SystemTools

/// Asks the operator at the terminal during a run. If the run is told to stop, an open prompt is withdrawn.
package struct TerminalPrompt: OperatorPrompt {
    private static let asking = Mutex(false)
    private static let isWithdrawn = Mutex(false)
    private let console: Console

    /// Whether a prompt is open, so that no other output may overwrite it.
    static var isAsking: Bool { asking.withLock { $0 } }

    package init(_ console: Console) { self.console = console }

    package func confirm(_ message: String) async throws(StepFailure) {
        let isStopped = Flag()
        // A reply to a question that was withdrawn is no reply to this one.
        let dropsReply = Self.isWithdrawn.withLock { isWithdrawn in
            defer { isWithdrawn = false }
            return isWithdrawn
        }
        if dropsReply { tcflush(STDIN_FILENO, TCIFLUSH) }
        Self.asking.withLock { $0 = true }
        console.show("\r\u{1B}[K\(console.fitted(Self.harmless(message)))\nContinue? [y/N] ")
        let answer = await withTaskCancellationHandler {
            await BlockingThread.run { Self.readAnswer(unless: isStopped) }
        } onCancel: {
            isStopped.raise()
        }
        Self.asking.withLock { $0 = false }
        if Task.isCancelled { Self.isWithdrawn.withLock { $0 = true } }
        guard !Task.isCancelled else { throw StepFailure(.cancelled, "the run was interrupted") }
        guard let answer, ["y", "yes"].contains(answer.lowercased()) else { throw Self.declined(message) }
    }

    /// Removes control characters and bidirectional controls from text, which may contain values from the cluster.
    package static func harmless(_ text: String) -> String {
        var view = String.UnicodeScalarView()
        for scalar in text.unicodeScalars {
            let isHarmless =
                scalar == "\n"
                || (scalar.properties.generalCategory != .control && scalar.properties.generalCategory != .format)
            view.append(isHarmless ? scalar : "\u{FFFD}")
        }
        return String(view)
    }

    /// One line of standard input; nil at its end, or if the prompt was withdrawn.
    private static func readAnswer(unless isStopped: Flag) -> String? {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        while !isStopped.isRaised {
            if poll(&input, 1, 100) > 0 { return readLine(strippingNewline: true) }
        }
        return nil
    }

    private static func declined(_ message: String) -> StepFailure {
        StepFailure(
            .refused, "the operator answered no: \(message)",
            help: "run the playbook again when you are ready to continue")
    }
}

private final class Flag: Sendable {
    private let state = Mutex(false)
    var isRaised: Bool { state.withLock { $0 } }
    func raise() { state.withLock { $0 = true } }
}

/// Asks the operator at the terminal.
package enum TerminalQuestion {
    private static let asking = Mutex(false)

    /// Whether a prompt is open. No change is in progress then, so the process can stop immediately.
    package static var isOpen: Bool { asking.withLock { $0 } }

    /// Asks on standard error and reads one line from standard input; nil at its end.
    package static func ask(_ question: String, _ console: Console) -> String? {
        asking.withLock { $0 = true }
        defer { asking.withLock { $0 = false } }
        console.show(console.fitted(question) + " ")
        return readLine(strippingNewline: true)
    }

    /// The same, but without showing the input. Ctrl-C restores the terminal and ends the process.
    package static func askSecretly(_ question: String, _ console: Console) -> String? {
        readSecretly(applying: TCSAFLUSH) {
            console.show(console.fitted(question) + " ")
        } after: {
            console.say("")
        }
    }

    /// Asks for a password as etcdctl does: on standard output, also without a terminal. Input that was typed ahead
    /// counts, and spaces around the password do not.
    ///
    /// - Parameter prompt: nil to print nothing.
    /// - Returns: nil at the end of the input.
    package static func askAsEtcdctl(_ prompt: String?, _ console: Console) -> String? {
        func show(_ text: String?) { if prompt != nil, let text { _ = try? console.write(data: Array(text.utf8)) } }
        let line: String?
        if isatty(STDIN_FILENO) == 1 {
            line = readSecretly(applying: TCSADRAIN, before: { show(prompt) }, after: { show("\n") })
        } else {
            show(prompt)
            line = StandardInput.line()
            show("\n")
        }
        guard var password = line?.drop(while: \.isWhitespace) else { return nil }
        while password.last?.isWhitespace == true { password.removeLast() }
        return String(password)
    }

    /// - Parameter moment: how `tcsetattr` treats the input that is waiting.
    private static func readSecretly(applying moment: Int32, before: () -> Void, after: () -> Void) -> String? {
        var settings = termios()
        guard tcgetattr(STDIN_FILENO, &settings) == 0 else { return nil }
        var silent = settings
        silent.c_lflag &= ~tcflag_t(ECHO | ISIG)
        // Ctrl-C ends the line instead of the process, so that the terminal can be restored first.
        withUnsafeMutableBytes(of: &silent.c_cc) { $0[Int(VEOL)] = interruptCharacter }
        guard tcsetattr(STDIN_FILENO, moment, &silent) == 0 else { return nil }
        before()
        let answer = readAnswer()
        tcsetattr(STDIN_FILENO, moment, &settings)
        after()
        guard answer?.last != interruptCharacter else { exit(128 + SIGINT) }
        return answer.map { String(decoding: $0, as: UTF8.self) }
    }

    /// The input up to the end of the line, or up to and including Ctrl-C; nil at the end of the input.
    private static func readAnswer() -> [UInt8]? {
        var answer: [UInt8] = []
        var byte: UInt8 = 0
        while answer.count < longestAnswer {
            let count = read(STDIN_FILENO, &byte, 1)
            if count < 0, errno == EINTR { continue }
            guard count == 1 else { return answer.isEmpty ? nil : answer }
            guard byte != UInt8(ascii: "\n") else { return answer }
            answer.append(byte)
            guard byte != interruptCharacter else { return answer }
        }
        return answer
    }
}

private let interruptCharacter: UInt8 = 3
private let longestAnswer = 4096

/// The terminal that started the command, even if its standard input is redirected.
package enum ControllingTerminal {
    /// Replaces standard input by the terminal. Use it after a file from standard input has been read, so that the
    /// operator can reply to prompts.
    ///
    /// - Returns: whether there is a terminal; false also for background jobs, which may not read from it.
    package static func replaceInput() -> Bool {
        let terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)
        guard terminal >= 0 else { return false }
        defer { close(terminal) }
        return tcgetpgrp(terminal) == getpgrp() && dup2(terminal, STDIN_FILENO) == STDIN_FILENO
    }
}
