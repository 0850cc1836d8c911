/// What a collector says about a line: where it was written, by which process, and when.
struct LineOrigin {
    /// The host, pod or service; empty if there is none.
    var source = Bytes("")
    var program = Bytes("")
    var process: Int?
    var time: WrittenTime?
    /// Whether the container runtime has split the line, and the next one continues it.
    var isContinued = false
    /// How many quoted strings the line was in.
    private(set) var wrappers = 0

    /// Reads the words before a program's own entry, whatever has put them there. Those that are no times are the source.
    ///
    /// - Returns: the entry; the rest after the last time or separator if none begins.
    mutating func readPrefix(of line: Bytes, now: Int64) -> Bytes {
        var rest = line
        var plain = line
        var previous = Bytes("")
        var words: (start: Bytes, count: Int)?
        for _ in 0..<16 where !rest.isEmpty {
            if LogLine.beginsEntry(rest) {
                name(words)
                return rest
            }
            let word = rest.firstWord
            var length = word.count
            if let found = WrittenTime(syslog: rest, now: now) ?? WrittenTime(dated: rest) {
                name(words)
                time = found
                length = found.length
                words = nil
                plain = rest.dropFirst(length + 1)
                // Most lines are from a journal, where the host and the program follow.
                let host = plain.firstWord
                if !plain.has("{", at: 0), let entry = readProgram(in: plain.dropFirst(host.count + 1), on: host) {
                    return entry
                }
            } else if time != nil, word.equals("stderr") || word.equals("stdout"), rest.has(" ", at: 8) {
                isContinued = rest.has("P", at: 7)
                return rest.dropFirst(9)
            } else if let entry = readProgram(in: rest, on: previous) {
                return entry
            } else if word.equals("|") || word.hasPrefix("[pod/") {
                name(word.equals("|") ? words : (rest, length))
                plain = rest.dropFirst(length + 1)
                words = nil
            } else if word.isClock {
                // The words before it were a date in another language.
                words = nil
            } else if words != nil || !word.isNumeric {
                let start = words?.start ?? rest
                if !word.isNumeric { words = (start, start.count - rest.count + length) }
            }
            previous = word
            rest = rest.dropFirst(length + 1).withoutLeadingSpaces
        }
        return plain
    }

    /// What follows the name of a program; nil if the text does not begin with one.
    private mutating func readProgram(in text: Bytes, on host: Bytes) -> Bytes? {
        let word = text.firstWord
        guard !host.isEmpty, Self.isProgram(word), !host.equals("panic:") else { return nil }
        source = host
        program = word.prefix(word.count - 1).before("[")
        process = word.after("[")?.number
        return text.dropFirst(word.count + 1)
    }

    private mutating func name(_ words: (start: Bytes, count: Int)?) {
        guard let words, source.isEmpty else { return }
        source = words.start.prefix(words.count - (words.start.has(":", at: words.count - 1) ? 1 : 0))
    }

    /// `PROGRAM[PID]:`, as in the journal and in syslog.
    private static func isProgram(_ word: Bytes) -> Bool {
        word.has(":", at: word.count - 1)
            && (word.has("]", at: word.count - 2) && !word.has("[", at: 0) && word.after("[")?.number != nil
                || word.equals("kernel:") || word.equals("etcd:") || word.equals("systemd:"))
    }

    /// Reads a line that has another one as a quoted string.
    ///
    /// - Returns: that string, still with its escapes; nil if there is none.
    mutating func readWrapper(_ line: Bytes) -> Bytes? {
        wrappers += 1
        let entry = line.index(of: "\"{\\\"level\\\":").map { line.dropFirst($0).value }
        guard line.has("{", at: 0) else { return entry }
        func field(_ keys: [StaticString]) -> Bytes? { keys.lazy.compactMap { line.field($0) }.first }
        guard let inner = entry ?? field(Self.texts) else { return nil }
        if let name = field(Self.sources) { source = name.has("{", at: 0) ? name.after(":")?.value ?? name : name }
        program = line.field("\"SYSLOG_IDENTIFIER\":") ?? program
        process = line.field("\"_PID\":")?.number ?? process
        time =
            field(Self.times).flatMap(WrittenTime.init(dated:))
            ?? line.field("\"__REALTIME_TIMESTAMP\":").flatMap(WrittenTime.init(epoch:)) ?? time
        return inner
    }

    private static let texts: [StaticString] = [
        "\"log\":", "\"MESSAGE\":", "\"line\":", "\"message\":", "\"textPayload\":",
    ]
    private static let times: [StaticString] = ["\"time\":", "timestamp\":"]
    private static let sources: [StaticString] = [
        "\"_HOSTNAME\":", "\"pod\":", "\"pod_name\":", "\"podName\":", "\"hostname\":", "\"host\":", "\"instance\":",
    ]
}
