import SwiftProtobuf

/// gRPC's message frames: a flag, the length in four bytes, and the message.
enum GRPCFrame {
    static let prefixLength = 5

    /// The frame of a message.
    static func encode(_ message: some Message, limit: Int) throws(RPCError) -> [UInt8] {
        let framed: FramedBytes
        do {
            framed = try message.serializedBytes()
        } catch {
            throw .cannotEncode
        }
        guard framed.count <= limit, let length = UInt32(exactly: framed.count) else {
            throw .requestTooLarge(framed.count, limit: limit)
        }
        return framed.finished(length: length)
    }

    /// Reads the prefix at `offset`; returns the length of the message after it.
    static func length(in bytes: [UInt8], at offset: Int, limit: Int) throws(RPCError) -> Int {
        guard bytes[offset] == 0 else { throw bytes[offset] == 1 ? .compressed : .noFrame }
        var length = 0
        for byte in bytes[(offset + 1)..<(offset + prefixLength)] { length = length << 8 | Int(byte) }
        guard length <= limit else { throw .responseTooLarge(length, limit: limit) }
        return length
    }

    /// The message in `bytes[range]`.
    static func decode<Response: RPCResponse>(_ bytes: [UInt8], _ range: Range<Int>) throws(RPCError) -> Response {
        var last = LastEvents()
        return try decode(bytes, range, &last)
    }

    /// The message of a stream in `bytes[range]`.
    static func decode<Response: RPCResponse>(
        _ bytes: [UInt8], _ range: Range<Int>, _ last: inout LastEvents
    ) throws(RPCError) -> Response {
        do {
            return try bytes.withUnsafeBytes {
                try Response(protobuf: UnsafeRawBufferPointer(rebasing: $0[range]), &last)
            }
        } catch {
            throw .malformedMessage
        }
    }
}

/// A buffer with space for the prefix and the message, so that the message is written only once.
private struct FramedBytes: SwiftProtobufContiguousBytes {
    private var bytes: [UInt8]

    init(repeating byte: UInt8, count: Int) { bytes = Array(repeating: byte, count: count + GRPCFrame.prefixLength) }

    init<S: Sequence>(_ sequence: S) where S.Element == UInt8 {
        bytes = Array(repeating: 0, count: GRPCFrame.prefixLength)
        bytes.append(contentsOf: sequence)
    }

    var count: Int { bytes.count - GRPCFrame.prefixLength }

    func withUnsafeBytes<R>(_ body: (UnsafeRawBufferPointer) throws -> R) rethrows -> R {
        try bytes.withUnsafeBytes { try body(UnsafeRawBufferPointer(rebasing: $0[GRPCFrame.prefixLength...])) }
    }

    mutating func withUnsafeMutableBytes<R>(_ body: (UnsafeMutableRawBufferPointer) throws -> R) rethrows -> R {
        try bytes.withUnsafeMutableBytes {
            try body(UnsafeMutableRawBufferPointer(rebasing: $0[GRPCFrame.prefixLength...]))
        }
    }

    /// The frame, uncompressed.
    consuming func finished(length: UInt32) -> [UInt8] {
        for position in 1..<GRPCFrame.prefixLength {
            bytes[position] = UInt8(truncatingIfNeeded: length >> (8 * UInt32(GRPCFrame.prefixLength - 1 - position)))
        }
        return bytes
    }
}

extension RPCError {
    static let cannotEncode = RPCError(.internal, "the request cannot be encoded", outcome: .notSent)
    static let compressed = RPCError(
        .internal, "the response is compressed, which was not requested", outcome: .unknown)
    static let noFrame = RPCError(.internal, "the response is not gRPC", outcome: .unknown)
    static let cutFrame = RPCError(.internal, "the response ends in the middle of a message", outcome: .unknown)
    static let malformedMessage = RPCError(
        .internal, "the response is not a message of the expected type", outcome: .unknown)

    static func requestTooLarge(_ size: Int, limit: Int) -> RPCError {
        RPCError(.resourceExhausted, "the request has \(size) bytes, over the limit of \(limit)", outcome: .notSent)
    }

    static func responseTooLarge(_ size: Int, limit: Int) -> RPCError {
        RPCError(.resourceExhausted, "the response has \(size) bytes, over the limit of \(limit)", outcome: .unknown)
    }
}

/// Splits the data of a stream into messages.
struct GRPCFrameReader {
    private let limit: Int
    private var bytes: [UInt8] = []
    private var start = 0
    private var last = LastEvents()

    init(limit: Int) { self.limit = limit }

    /// Whether all data was used.
    var isEmpty: Bool { start == bytes.count }

    mutating func append(_ more: [UInt8]) {
        if isEmpty {
            bytes = more
        } else {
            bytes.removeFirst(start)
            bytes += more
        }
        start = 0
    }

    /// The next message, once it is complete. Data that cannot be read remains.
    mutating func next<Response: RPCResponse>() throws(RPCError) -> Response? {
        guard bytes.count - start >= GRPCFrame.prefixLength else { return nil }
        let length = try GRPCFrame.length(in: bytes, at: start, limit: limit)
        let begin = start + GRPCFrame.prefixLength
        guard bytes.count - begin >= length else { return nil }
        let message: Response = try GRPCFrame.decode(bytes, begin..<begin + length, &last)
        start = begin + length
        return message
    }
}
