import EtcdSnapshot
import Glibc
package import SystemTools

extension LogReader {
    /// Reads a file, or the standard input for `-`. It may be compressed with gzip or zstd.
    ///
    /// A compressed file that is cut off or damaged is read up to that place, and its record says so.
    package mutating func read(path: String, isNamed: Bool = true, isCancelled: () -> Bool) throws(FileProblem) {
        let file = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw FileProblem(path, "cannot be read", errno) }
        defer { if path != "-" { close(file) } }
        var input = try Self.piece(of: file, path, isCancelled)
        // The first bytes decide the format, and a pipe may deliver them one by one.
        while !input.isEmpty, input.count < 4 {
            let more = try Self.piece(of: file, path, isCancelled)
            guard !more.isEmpty else { break }
            input += more
        }
        let modified = FileFacts(path).map { Int64($0.modified) * 1000 }
        begin(path == "-" ? "the standard input" : path, written: path == "-" ? nil : modified, isNamed: isNamed)
        var stream = DecompressedStream?.none
        var output = [UInt8]()
        var problem = String?.none
        let start = Array(input.prefix(4))
        let isCompressed = DecompressedStream(start: start) != nil
        if isCompressed { output = [UInt8](repeating: 0, count: 1 << 18) }
        while !input.isEmpty, problem == nil {
            var rest = isCompressed ? input[...] : []
            if !isCompressed { take(input[...]) }
            var isFull = false
            while !rest.isEmpty || isFull, !isCancelled() {
                // Rotated files that were joined are several streams.
                let current = stream ?? DecompressedStream(start: start)
                guard let step = current?.decompress(rest, to: &output) else {
                    if !rest.isEmpty { problem = "it is corrupt" }
                    break
                }
                take(output[..<step.written])
                stream = step.isComplete ? nil : current
                rest = rest.dropFirst(step.read)
                isFull = step.written == output.count && !step.isComplete
            }
            input = try Self.piece(of: file, path, isCancelled)
        }
        end(problem: problem ?? (stream == nil ? nil : "its end is missing"))
    }

    /// The next bytes; none at the end, and after a cancellation.
    private static func piece(of file: Int32, _ path: String, _ isCancelled: () -> Bool) throws(FileProblem) -> [UInt8]
    {
        while !isCancelled() {
            var waiting = pollfd(fd: file, events: Int16(POLLIN), revents: 0)
            guard poll(&waiting, 1, 200) > 0 else { continue }
            var failure: Int32 = 0
            let piece = [UInt8](unsafeUninitializedCapacity: 1 << 18) { buffer, count in
                let read = Glibc.read(file, buffer.baseAddress, 1 << 18)
                count = max(read, 0)
                failure = read < 0 ? errno : 0
            }
            if failure == 0 { return piece }
            guard failure == EINTR || failure == EAGAIN else { throw FileProblem(path, "cannot be read", failure) }
        }
        return []
    }
}
