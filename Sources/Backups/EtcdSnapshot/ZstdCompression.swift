import CLibZstd
import Glibc

/// Compresses a stream with zstd.
package final class ZstdCompression {
    private let stream = ZSTD_createCCtx()

    /// Begins a stream.
    package init() {
        // Level 1 keeps up with the stream of a member, and its files are only a little larger.
        ZSTD_CCtx_setParameter(stream, ZSTD_c_compressionLevel, 1)
        ZSTD_CCtx_setParameter(stream, ZSTD_c_checksumFlag, 1)
    }

    deinit { ZSTD_freeCCtx(stream) }

    /// The compressed form of these bytes, as far as it is complete; nil if libzstd fails, as without memory.
    ///
    /// - Parameter ends: whether these are the last bytes.
    package func add(_ bytes: [UInt8], ends: Bool = false) -> [UInt8]? {
        bytes.withUnsafeBytes { input in
            var result: [UInt8] = []
            var source = ZSTD_inBuffer(src: input.baseAddress, size: input.count, pos: 0)
            var output = [UInt8](repeating: 0, count: 1 << 17)
            while true {
                let (rest, written) = output.withUnsafeMutableBytes { output in
                    var target = ZSTD_outBuffer(dst: output.baseAddress, size: output.count, pos: 0)
                    let rest = ZSTD_compressStream2(stream, &target, &source, ends ? ZSTD_e_end : ZSTD_e_continue)
                    return (rest, target.pos)
                }
                guard ZSTD_isError(rest) == 0 else { return nil }
                result += output[..<written]
                guard source.pos < source.size || ends && rest != 0 else { return result }
            }
        }
    }
}

/// The content of a compressed file that is no database, in a temporary file without a name; blocks.
///
/// - Returns: its descriptor; nil if the file is not compressed.
package func decompressedText(_ path: String) throws(SnapshotError) -> Int32? {
    let source = open(path, O_RDONLY | O_CLOEXEC)
    guard source >= 0 else { return nil }
    defer { close(source) }
    return try CompressedFile(source, path)?.decompressToFile(nil)
}
