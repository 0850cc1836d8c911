import Glibc
package import SystemTools

/// Entries by their keys, in a temporary file. Memory holds a few megabytes, however many there are. All functions block.
///
/// Entries are sorted in runs, and the runs are merged. Of several entries with one key, the one that was added last counts.
package struct SortedEntries: Sendable {
    /// The bytes of a page, or of the run that is not sorted yet. An entry is the sizes of its key and its content, and both.
    package struct Page: Sendable {
        fileprivate var bytes: [UInt8] = []

        /// Calls `body` with the key and the content of each entry.
        package func visit<Failure>(
            _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) throws(Failure) -> Void
        ) throws(Failure) {
            let result = bytes.withUnsafeBytes { all in
                Result { () throws(Failure) in
                    var offset = 0
                    while offset < all.count {
                        let entry = Entry(all, at: offset)
                        try body(entry.key, entry.content)
                        offset += entry.whole.count
                    }
                }
            }
            try result.get()
        }
    }

    private let file: UnnamedFile
    /// Where the pages of each run are in the file. After ``finish(_:)`` there is one run.
    private var runs: [[Range<Int>]] = []
    private var open: [UInt8] = []
    private var starts: [Int] = []

    package init() throws(FileProblem) { file = try UnnamedFile() }

    /// Adds an entry. Without content, it removes the key.
    package mutating func add(_ key: UnsafeRawBufferPointer, _ content: [UInt8]) throws(FileProblem) {
        starts.append(open.count)
        withUnsafeBytes(of: (UInt32(key.count), UInt32(content.count))) { open += $0 }
        open += key
        open += content
        if open.count >= Self.runSize { try endRun() }
    }

    /// Merges all that was added, and calls `body` with each entry that remains.
    package mutating func finish(_ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void) throws(FileProblem) {
        try endRun()
        open = []
        starts = []
        // The next key is that of the last cursor; of equal keys, that of the latest run.
        var cursors: [Cursor] = []
        func insert(_ cursor: Cursor) throws(FileProblem) {
            guard try cursor.advance(in: file) else { return }
            var low = 0
            var high = cursors.count
            while low < high {
                let middle = (low + high) / 2
                if cursor.precedes(cursors[middle]) { low = middle + 1 } else { high = middle }
            }
            cursors.insert(cursor, at: low)
        }
        for (number, run) in runs.enumerated() { try insert(Cursor(run, number: number)) }
        var writer = RunWriter(file: file)
        while let cursor = cursors.popLast() {
            let entry = cursor.entry
            while let older = cursors.last, older.entry.compare(entry) == 0 { try insert(cursors.removeLast()) }
            if !entry.content.isEmpty {
                body(entry.key, entry.content)
                try writer.add(entry)
            }
            try insert(cursor)
        }
        runs = [try writer.finish()]
    }

    /// How many pages there are, after ``finish(_:)``.
    package var pageCount: Int { runs.first?.count ?? 0 }

    package func page(_ number: Int) throws(FileProblem) -> Page {
        Page(bytes: try file.read(from: runs[0][number].lowerBound, count: runs[0][number].count))
    }

    private mutating func endRun() throws(FileProblem) {
        guard !starts.isEmpty else { return }
        let run = open.withUnsafeBytes { [file, starts] all in
            Result { () throws(FileProblem) in
                let order = starts.sorted { first, second in
                    let order = Entry(all, at: first).compare(Entry(all, at: second))
                    return order == 0 ? first > second : order < 0
                }
                var writer = RunWriter(file: file)
                var last = Entry?.none
                for start in order {
                    let entry = Entry(all, at: start)
                    if last?.compare(entry) != 0 { try writer.add(entry) }
                    last = entry
                }
                return try writer.finish()
            }
        }
        runs.append(try run.get())
        open.removeAll(keepingCapacity: true)
        starts.removeAll(keepingCapacity: true)
    }

    private static let runSize = 4 << 20
}

/// An entry in bytes that someone else owns.
private struct Entry {
    let whole: UnsafeRawBufferPointer
    private let keyEnd: Int

    init(_ bytes: UnsafeRawBufferPointer, at start: Int) {
        keyEnd = 8 + Int(bytes.loadUnaligned(fromByteOffset: start, as: UInt32.self))
        let size = keyEnd + Int(bytes.loadUnaligned(fromByteOffset: start + 4, as: UInt32.self))
        whole = UnsafeRawBufferPointer(rebasing: bytes[start..<start + size])
    }

    var key: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: whole[8..<keyEnd]) }
    var content: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: whole[keyEnd...]) }

    /// Below 0 if its key comes first, 0 if the keys are equal.
    func compare(_ other: Entry) -> Int {
        guard let own = whole.baseAddress, let others = other.whole.baseAddress else { return 0 }
        let order = Int(memcmp(own + 8, others + 8, min(keyEnd, other.keyEnd) - 8))
        return order == 0 ? keyEnd - other.keyEnd : order
    }
}

/// Writes entries in pages.
private struct RunWriter {
    let file: UnnamedFile
    var pages: [Range<Int>] = []
    var page: [UInt8] = []

    mutating func add(_ entry: Entry) throws(FileProblem) {
        page += entry.whole
        if page.count >= 32 << 10 { _ = try finish() }
    }

    mutating func finish() throws(FileProblem) -> [Range<Int>] {
        guard !page.isEmpty else { return pages }
        let start = file.size
        try file.append(page)
        pages.append(start..<start + page.count)
        page.removeAll(keepingCapacity: true)
        return pages
    }
}

/// Reads one run.
private final class Cursor {
    private var pages: ArraySlice<Range<Int>>
    private let number: Int
    private var page = UnsafeMutableRawBufferPointer.allocate(byteCount: 0, alignment: 1)
    private var start = 0
    private var end = 0

    init(_ run: [Range<Int>], number: Int) {
        pages = run[...]
        self.number = number
    }

    deinit { page.deallocate() }

    /// Valid until the cursor advances.
    var entry: Entry { Entry(UnsafeRawBufferPointer(page), at: start) }

    func precedes(_ other: Cursor) -> Bool {
        let order = entry.compare(other.entry)
        return order == 0 ? number > other.number : order < 0
    }

    /// Goes to the next entry; false if there is none.
    func advance(in file: UnnamedFile) throws(FileProblem) -> Bool {
        if end == page.count {
            guard let next = pages.popFirst() else { return false }
            let bytes = try file.read(from: next.lowerBound, count: next.count)
            page.deallocate()
            page = .allocate(byteCount: bytes.count, alignment: 1)
            page.copyBytes(from: bytes)
            end = 0
        }
        start = end
        end += entry.whole.count
        return true
    }
}
