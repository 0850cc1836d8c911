/// One line, divided into what a collector has put before it and what the program has written.
struct LogLine {
    enum Writer {
        /// etcd, with fields: JSON, or the console format of its logger.
        case etcd
        /// The text format of etcd 3.4.
        case oldEtcd
        /// Go's runtime or its parser of flags, which end the program.
        case runtime
        case systemd, kernel
        /// Another program, such as k3s or a client.
        case other
        case unknown
    }

    private(set) var writer = Writer.unknown
    private(set) var origin: LineOrigin
    private(set) var ownTime: WrittenTime?
    private(set) var message = Bytes("")
    /// The JSON object; empty for text.
    private(set) var fields = Bytes("")
    /// The Go file that has written it; in the text of etcd 3.4, the package and a colon.
    private(set) var caller = Bytes("")
    /// The first letter of its level, in lower case.
    private var level: UInt8 = 0
    private(set) var isFatal = false
    var isError: Bool { level == UInt8(ascii: "e") }
    var isWarningOrError: Bool {
        isError || level == UInt8(ascii: "w")
            || lacksLevel && Self.complaints.contains(where: message.prefix(200).contains)
    }
    private static let complaints: [StaticString] = ["fail", "error", "cannot", "could not", "invalid", "rejected"]
    /// Whether the line has no level. etcd 3.4 leaves that to the journal.
    private(set) var lacksLevel = false
    private var program: Bytes { origin.program }

    /// Finds the entry in a line, also if it is a quoted string there. `body` may use it only while it runs.
    ///
    /// - Parameter now: decides the year of times that have none.
    static func read(_ bytes: Bytes, from origin: LineOrigin = LineOrigin(), now: Int64, _ body: (LogLine) -> Void) {
        if bytes.index(ofByte: 0x1B) != nil {
            return bytes.withoutColours.withUnsafeBufferPointer { read(Bytes($0), from: origin, now: now, body) }
        }
        var origin = origin
        let entry = origin.program.isEmpty ? origin.readPrefix(of: bytes, now: now) : bytes
        let line = LogLine(entry, from: origin)
        // An entry of etcd is never opened: it can quote a request, which can look like anything.
        guard line.writer == .other || line.writer == .unknown, !origin.isContinued, origin.wrappers < 8,
            let inner = origin.readWrapper(entry)
        else { return body(line) }
        inner.unescaped.withUnsafeBufferPointer { read(Bytes($0), from: origin, now: now, body) }
    }

    init(_ entry: Bytes, from origin: LineOrigin) {
        self.origin = origin
        message = entry
        if program.equals("systemd") || program.hasPrefix("(") {
            writer = .systemd
        } else if program.equals("kernel") {
            writer = .kernel
        } else if !readJSON(entry), !readText(entry) {
            readBare(entry)
        }
    }

    /// Whether the entry of a program begins here: of etcd, of Go's runtime, or of Kubernetes.
    static func beginsEntry(_ bytes: Bytes) -> Bool {
        if bytes.hasPrefix("{\"") || bytes.hasPrefix("raft2") || isOfRuntime(bytes) || isOfKubernetes(bytes) {
            return true
        }
        guard let time = WrittenTime(dated: bytes) else { return false }
        let rest = bytes.dropFirst(time.length)
        return rest.dropFirst(2).hasPrefix(" | ")
            || rest.has("\t", at: 0) && rest.prefix(120).before("{").contains(".go:")
    }

    private static func isOfRuntime(_ bytes: Bytes) -> Bool {
        bytes.hasPrefix("panic: ") || bytes.hasPrefix("fatal error: ") || bytes.hasPrefix("unexpected fault address")
            || bytes.hasPrefix("flag provided but not defined")
    }

    private static func isOfKubernetes(_ bytes: Bytes) -> Bool {
        bytes.hasPrefix("time=\"") || bytes.has(" ", at: 5) && bytes.digits(4, at: 1) != nil && bytes.has(":", at: 8)
    }

    // MARK: What etcd writes

    private mutating func readJSON(_ bytes: Bytes) -> Bool {
        guard let start = bytes.has("{", at: 0) ? 0 : bytes.index(of: "{\"level\":") else { return false }
        let object = bytes.dropFirst(start)
        guard let level = object.field("\"level\":"), let text = object.field("\"msg\":") else { return false }
        fields = object
        message = text
        caller = object.field("\"caller\":") ?? caller
        isFatal = level.equals("fatal") || level.equals("panic")
        self.level = level[0] | 0x20
        ownTime = object.field("\"ts\":").flatMap { WrittenTime(dated: $0) ?? WrittenTime(epoch: $0) }
        // Other programs write such lines too: those without "ts", and etcd's own client.
        let isClient = text.hasPrefix("retrying of unary invoker") || text.hasPrefix("Auto sync endpoints")
        writer = isClient || ownTime == nil && caller.isEmpty ? .other : .etcd
        return true
    }

    private mutating func readText(_ bytes: Bytes) -> Bool {
        let isRaft = bytes.hasPrefix("raft")
        guard let time = WrittenTime(dated: bytes.dropFirst(isRaft ? 4 : 0)) else { return false }
        let rest = bytes.dropFirst(time.length + (isRaft ? 5 : 1))
        level = rest[0] | 0x20
        if isRaft {
            // raft2026/12/28 18:11:58 INFO: MESSAGE
            isFatal = !rest.hasPrefix("INFO") && !rest.hasPrefix("WARN") && !rest.hasPrefix("DEBUG")
            writer = .oldEtcd
            caller = Bytes("raft:")
            message = isFatal ? rest : rest.after(": ") ?? rest
            if rest.hasPrefix("ERROR") { isFatal = false }
        } else if rest.dropFirst(1).hasPrefix(" | ") {
            // 2026-12-28 18:11:48.131605 W | PACKAGE: MESSAGE
            let text = rest.dropFirst(4)
            let package = text.before(" ")
            writer = .oldEtcd
            isFatal = rest.has("C", at: 0)
            let hasCaller = package.has(":", at: package.count - 1)
            if hasCaller { caller = package }
            message = hasCaller ? text.dropFirst(package.count + 1) : text
        } else if bytes.has("\t", at: time.length) {
            // TIME, LEVEL, perhaps LOGGER, CALLER, MESSAGE and FIELDS, between tabs
            guard let text = rest.after(".go:")?.after("\t") else { return false }
            writer = .etcd
            isFatal = rest.hasPrefix("fatal") || rest.hasPrefix("panic")
            caller = rest.before(".go:").afterLast("\t") ?? caller
            message = text.before("\t")
            fields = text.after("\t") ?? Bytes("")
        } else {
            return false
        }
        ownTime = time
        return true
    }

    private mutating func readBare(_ bytes: Bytes) {
        if Self.isOfRuntime(bytes) || isFlagError {
            writer = .runtime
            isFatal = true
        } else if bytes.hasPrefix("time=\""), let text = bytes.after(" level=fatal msg=") {
            // k3s has etcd built in, so its end is that of etcd.
            writer = .runtime
            isFatal = true
            message = text
        } else if LogProcess.isServer(program) || bytes.hasPrefix("[WARNING] ") {
            writer = .oldEtcd
            lacksLevel = true
        } else if !program.isEmpty || bytes.hasPrefix("-- ") || Self.isOfKubernetes(bytes) {
            writer = .other
        }
    }

    /// Whether Go has rejected the command line, before etcd could write anything.
    var isFlagError: Bool {
        message.hasPrefix("flag provided but not defined") || message.hasPrefix("flag needs an argument")
            || (message.hasPrefix("invalid value ") || message.hasPrefix("invalid boolean value "))
                && message.contains(" for ")
    }

    /// The error of the line, or else its message.
    var error: Bytes { fields.field("\"error\":") ?? (isFatal ? fields.field("\"panic\":") : rejection) ?? message }

    /// Why etcd 3.4 has not applied a request. The request comes first, and can contain the same words.
    private var rejection: Bytes? { message.hasPrefix("failed to apply") ? message.afterLast("execute, err is ") : nil }

    // MARK: Quotes

    /// The line for a report. It has only fields that never hold the keys or values of a request.
    var quote: String {
        guard fields.isEmpty else {
            // The rest of this message is etcd's guess that the disk is at fault.
            let words =
                message.hasPrefix("leader failed to send out") ? message.before(";").text + "…" : Self.safe(message)
            let shown = Self.quotable.compactMap { key in fields.field(key).map { "\(key)\"\(Self.safe($0))\"" } }
            return "{" + (["\"msg\":\"\(words)\""] + shown).joined(separator: ",") + "}"
        }
        guard let request = message.index(of: "request \"") else { return Self.safe(message) }
        let time = message.index(of: "\" took too long (").map { message.dropFirst($0).text } ?? "\""
        return Self.safe(message.prefix(request)) + "request \"…"
            + (rejection.map { "\": " + Self.safe($0) } ?? String(time.prefix(60)))
    }

    private static let quotable: [StaticString] = [
        "\"took\":", "\"time spent\":", "\"exceeded-duration\":", "\"clock-drift\":", "\"remote-peer-id\":",
        "\"remote-member-id\":", "\"peer-id\":", "\"remote-addr\":", "\"host\":", "\"alarm\":", "\"signal\":",
        "\"path\":", "\"local-member-cluster-id\":", "\"remote-peer-cluster-id\":",
        "\"environment-variable\":", "\"response type\":", "\"response\":", "\"error\":", "\"panic\":",
    ]

    /// A text up to the place at which it could begin to show a request or the credentials of a URL.
    private static func safe(_ bytes: Bytes) -> String {
        let start = bytes.prefix(400).before("value:").before("Val:").before("password:").before("token:")
            .before("(hex)").before("key:\\").before("key:\"").before("PASSWORD=")
        let text = start.contains("@") ? start.text.replacing(/:\/\/[^\/\s]*@/, with: "://…@") : start.text
        return start.count < bytes.count ? text + "…" : text
    }
}
