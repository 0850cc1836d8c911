import CLibZ
import CLibZstd

/// What decompresses one stream.
package final class DecompressedStream {
    /// What one call has done.
    package typealias Step = (read: Int, written: Int, isComplete: Bool)

    private enum State {
        /// zlib needs its state at a fixed address.
        case zlib(UnsafeMutablePointer<z_stream>)
        case zstd(OpaquePointer?)
    }

    private let state: State

    init(_ format: CompressedFile.Format) {
        guard format != .zstd else {
            state = .zstd(ZSTD_createDStream())
            return
        }
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        stream.initialize(to: z_stream())
        // 16 more than the bits of the window expect gzip's header, and a negative number expects none.
        let window = format == .gzip ? MAX_WBITS + 16 : -MAX_WBITS
        inflateInit2_(stream, window, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
        state = .zlib(stream)
    }

    /// For bytes that begin like this; nil unless they are compressed with gzip or zstd.
    package convenience init?(start: [UInt8]) {
        guard let format = CompressedFile.Format(start), format != .zip else { return nil }
        self.init(format)
    }

    deinit {
        switch state {
        case .zlib(let stream):
            inflateEnd(stream)
            stream.deallocate()
        case .zstd(let stream): ZSTD_freeDStream(stream)
        }
    }

    /// Returns nil if the stream is damaged.
    package func decompress(_ input: ArraySlice<UInt8>, to output: inout [UInt8]) -> Step? {
        let step = input.withUnsafeBufferPointer { input in
            output.withUnsafeMutableBufferPointer { output in decompress(input, to: output) }
        }
        return step.flatMap { $0.isComplete || $0.read + $0.written > 0 ? $0 : nil }
    }

    private func decompress(_ input: UnsafeBufferPointer<UInt8>, to output: UnsafeMutableBufferPointer<UInt8>) -> Step?
    {
        switch state {
        case .zlib(let stream):
            stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
            stream.pointee.avail_in = UInt32(input.count)
            stream.pointee.next_out = output.baseAddress
            stream.pointee.avail_out = UInt32(output.count)
            let result = inflate(stream, Z_NO_FLUSH)
            guard [Z_OK, Z_STREAM_END, Z_BUF_ERROR].contains(result) else { return nil }
            let read = input.count - Int(stream.pointee.avail_in)
            return (read, output.count - Int(stream.pointee.avail_out), result == Z_STREAM_END)
        case .zstd(let stream):
            var source = ZSTD_inBuffer(src: input.baseAddress, size: input.count, pos: 0)
            var target = ZSTD_outBuffer(dst: output.baseAddress, size: output.count, pos: 0)
            let rest = ZSTD_decompressStream(stream, &target, &source)
            return ZSTD_isError(rest) == 0 ? (source.pos, target.pos, rest == 0) : nil
        }
    }
}
