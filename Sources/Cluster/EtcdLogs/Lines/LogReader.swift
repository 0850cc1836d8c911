package import PlaybookRecord

/// Reads logs piece by piece, and keeps a summary of each member. Its memory does not grow with the logs.
package struct LogReader: Sendable {
    /// What was read, and how much of it was understood.
    package var records: [LogRecord] {
        let members = members
        return files.enumerated().map { number, file in
            var record = file
            record.members = members.filter { $0.files.contains(number) }.map(\.name).sorted()
            return record
        }
    }
    private var files: [LogRecord] = []
    /// The logs in which the lines of several members take turns, and no prefix tells them apart.
    package private(set) var interleaved: [String] = []
    /// A piece of a log may not say whose it is, so one member can have several of these.
    private var parts: [MemberLog] = []
    package var members: [MemberLog] { MemberLog.united(parts) }

    private let now: Int64
    private var file = File()

    /// What lasts only while one file is read.
    private struct File: Sendable {
        var record = LogRecord("")
        /// The time for lines before the first one that has a time.
        var written: Int64 = 0
        var isNamed = true
        /// The beginning of a line whose end has not arrived.
        var partial: [UInt8] = []
        var isAtStart = true
        var isUTF16 = false
        /// The parts so far of a line that the container runtime has split.
        var split: [UInt8] = []
        /// How often the lines of one member were followed by those of another one from the same moment.
        var turns = 0
        /// The one that has begun to log last is at the end.
        var processes: [LogProcess] = []
        var members: Set<Int> = []
        /// Nil until the first lines have shown it.
        var isNewestFirst: Bool?
        /// The lines that wait for that, or for being read backwards.
        var held: [[UInt8]] = []
        var heldBytes = 0
    }

    /// The rest of a longer line is not read.
    private static let longestLine = 1 << 20
    /// No cluster has more members, and a file with arbitrary prefixes must not fill the memory.
    private static let mostSources = 64

    /// - Parameter now: decides the year of times that have none.
    package init(now: Timestamp = .now()) { self.now = now.milliseconds }

    /// Begins a log.
    ///
    /// - Parameters:
    ///   - written: when it was last written, in milliseconds since 1970.
    ///   - isNamed: false if it was only found in a directory.
    package mutating func begin(_ name: String, written: Int64? = nil, isNamed: Bool = true) {
        file = File(record: LogRecord(name), written: written ?? now, isNamed: isNamed)
    }

    /// Reads the next bytes of the log.
    package mutating func take(_ piece: ArraySlice<UInt8>) {
        var piece = piece
        if file.isAtStart, !piece.isEmpty {
            file.isAtStart = false
            // PowerShell redirects to UTF-16. What matters in a log is ASCII, so the other half of each unit is dropped.
            file.isUTF16 = piece.starts(with: [0xFF, 0xFE]) || piece.starts(with: [0xFE, 0xFF])
            piece = piece.dropFirst(file.isUTF16 ? 2 : piece.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
        }
        if file.isUTF16 { piece = piece.filter { $0 != 0 }[...] }
        piece.withUnsafeBufferPointer { buffer in
            var rest = Bytes(buffer)
            while let end = rest.index(ofByte: 0x0A) {
                if file.partial.isEmpty {
                    read(rest.prefix(end))
                } else {
                    keep(rest.prefix(end))
                    readPartial()
                }
                rest = rest.dropFirst(end + 1)
            }
            keep(rest)
        }
    }

    /// Ends the log.
    ///
    /// - Parameter problem: why its rest could not be read.
    package mutating func end(problem: String? = nil) {
        readPartial()
        readHeld()
        closeAll()
        if file.turns >= 5 { interleaved.append(file.record.source) }
        file.record.problem = problem
        files.append(file.record)
        file = File()
    }

    private mutating func keep(_ bytes: Bytes) {
        file.partial.append(contentsOf: bytes.prefix(max(Self.longestLine - file.partial.count, 0)).buffer)
    }

    private mutating func readPartial() {
        let line = file.partial
        file.partial = []
        line.withUnsafeBufferPointer { read(Bytes($0)) }
    }

    // MARK: One line

    private mutating func read(_ whole: Bytes) {
        let bytes = whole.has("\r", at: whole.count - 1) ? whole.prefix(whole.count - 1) : whole
        guard !bytes.isEmpty else { return }
        guard file.isNewestFirst != false else { return readInOrder(bytes) }
        file.held.append(Array(bytes.buffer))
        file.heldBytes += bytes.count + 64
        if file.heldBytes > (file.isNewestFirst == nil ? 256 << 10 : 8 << 20) { readHeld() }
    }

    /// A log with the newest line first is read in pieces, each from its end. `MemberLog` puts the pieces in order.
    private mutating func readHeld() {
        let lines = file.held
        file.held = []
        file.heldBytes = 0
        let isReversed = file.isNewestFirst ?? descend(lines)
        file.isNewestFirst = isReversed
        for line in isReversed ? lines.reversed() : lines { line.withUnsafeBufferPointer { readInOrder(Bytes($0)) } }
        if isReversed { closeAll() }
    }

    private func descend(_ lines: [[UInt8]]) -> Bool {
        var own = [Int64]()
        var outer = [Int64]()
        for bytes in lines where own.count < 200 {
            bytes.withUnsafeBufferPointer { buffer in
                LogLine.read(Bytes(buffer), now: now) { line in
                    if let time = line.ownTime { own.append(time.milliseconds) }
                    if let time = line.origin.time { outer.append(time.milliseconds) }
                }
            }
        }
        let steps = [own, outer].flatMap { zip($0, $0.dropFirst()).map { $1 - $0 } }
        return steps.count { $0 < 0 } > 2 * steps.count { $0 > 0 }
    }

    private mutating func readInOrder(_ bytes: Bytes) {
        LogLine.read(bytes, now: now) { line in
            guard line.origin.isContinued || !file.split.isEmpty else { return add(line) }
            // The first part keeps its prefix.
            let part = file.split.isEmpty ? bytes : line.origin.time.map { bytes.dropFirst($0.length + 10) } ?? bytes
            file.split.append(contentsOf: part.prefix(max(Self.longestLine - file.split.count, 0)).buffer)
            if !line.origin.isContinued { readSplit() }
        }
    }

    private mutating func readSplit() {
        let whole = file.split
        file.split = []
        if !whole.isEmpty { whole.withUnsafeBufferPointer { LogLine.read(Bytes($0), now: now) { add($0) } } }
    }

    private mutating func add(_ line: LogLine) {
        file.record.lines += 1
        // A stack trace and the text on usage belong to the fatal line before them.
        guard line.writer != .unknown else {
            return file.record.notUnderstood += file.processes.contains(where: \.stretch.hasFatalEnd) ? 0 : 1
        }
        guard line.writer != .other, let index = process(of: line) else {
            return file.record.ofOtherPrograms += line.isOfHost && line.message.contains(" etcd.service") ? 0 : 1
        }
        file.processes[index].weigh(line)
        let hadTime = file.processes[index].time != nil
        let time = time(outer: line.origin.time, of: line, at: index)
        let hasTime = file.processes[index].time != nil
        // Lines without a time at the top of a file precede its first time.
        if hasTime, !hadTime { file.processes[index].stretch.move(to: time - 1) }
        if hasTime, file.processes[index].stretch.isFollowed(by: line, at: time) { close(index, isLast: false) }
        file.processes[index].stretch.add(line, at: time)
    }

    /// Nil for a line of another program.
    private mutating func process(of line: LogLine) -> Int? {
        if let known = file.processes.lastIndex(where: { $0.owns(line) }) { return known }
        let earlier = file.processes.last { line.origin.source.equals($0.source) && $0.isEtcd() }
        guard LogProcess.canBeEtcd(line), !line.isOfHost || earlier == nil else { return nil }
        if file.processes.count >= Self.mostSources {
            let ranks = file.processes.map { ($0.isEtcd() ? 1 : 0, $0.time ?? 0) }
            let oldest = ranks.indices.min { ranks[$0] < ranks[$1] } ?? 0
            close(oldest)
            file.processes.remove(at: oldest)
        }
        var process = LogProcess(line, in: file.record.source)
        process.offset = earlier?.offset
        process.time = earlier?.time
        file.processes.append(process)
        return file.processes.count - 1
    }

    private mutating func closeAll() {
        readSplit()
        for index in file.processes.indices { close(index) }
        file.processes = []
    }

    /// A time with a zone is preferred, and etcd's own time to that of a prefix.
    private mutating func time(outer: WrittenTime?, of line: LogLine, at index: Int) -> Int64 {
        let own = line.ownTime
        if let zoned = own?.hasZone == true ? own : outer?.hasZone == true ? outer : nil {
            if let outer, !outer.hasZone {
                let quarters = (Double(zoned.milliseconds - outer.milliseconds) / 900_000).rounded()
                file.processes[index].offset = Int64(quarters) * 900_000
            }
            file.processes[index].time = zoned.milliseconds
        } else if let plain = own ?? outer {
            let offset = own == nil ? file.processes[index].offset : nil
            if offset == nil, line.writer == .oldEtcd { file.record.lacksTimeZone = true }
            let time = plain.milliseconds + (offset ?? 0)
            let last = file.processes[index].time ?? 0
            // syslog has only whole seconds.
            file.processes[index].time = (0..<1000).contains(last - time) ? last : time
        }
        return file.processes[index].time ?? file.written
    }

    /// Ends a stretch. It counts once its process is known to be etcd.
    private mutating func close(_ index: Int, isLast: Bool = true) {
        let process = file.processes[index]
        let isEtcd = isLast ? process.isEtcd(isPresumed: file.isNamed && file.processes.count == 1) : process.isProven
        let ended = Array(process.ended.suffix(100)) + [process.stretch]
        file.processes[index].stretch = Stretch()
        file.processes[index].ended = isEtcd ? [] : ended
        for stretch in ended where isEtcd { addToMember(stretch, of: index) }
        if isLast, !isEtcd { file.record.ofOtherPrograms += process.lines }
    }

    private mutating func addToMember(_ stretch: Stretch, of index: Int) {
        let previous = file.processes[index].member
        guard let run = stretch.run else { return }
        let part = MemberLog(
            stretch, source: file.processes[index].source, file: file.record.source, number: files.count)
        let known =
            parts.firstIndex { $0.isSame(as: part) } ?? previous.flatMap {
                part.isAnonymous || parts[$0].isAnonymous ? $0 : nil
            }
            ?? (parts.count < Self.mostSources ? nil : parts.count - 1)
        if let known { parts[known].add(part) } else { parts.append(part) }
        let member = known ?? parts.count - 1
        let isTurn = member != previous && abs(run.first - file.processes[index].lastOfMember) < 5000
        if isTurn, file.members.contains(member) { file.turns += 1 }
        file.processes[index].member = member
        file.processes[index].lastOfMember = run.last
        file.members.insert(member)
        let first = Timestamp(milliseconds: run.first)
        let last = Timestamp(milliseconds: run.last)
        file.record.first = min(file.record.first ?? first, first)
        file.record.last = max(file.record.last ?? last, last)
    }
}
