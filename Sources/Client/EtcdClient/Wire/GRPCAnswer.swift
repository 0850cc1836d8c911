import HTTP2Wire
import HTTPCommon
import SwiftProtobuf
import Synchronization

/// Reads gRPC responses, and detects other ones.
enum GRPCAnswer {
    /// The single message of a response.
    static func message<Response: RPCResponse>(of answer: HTTP2Answer, limit: Int) throws(RPCError) -> Response {
        let body = answer.body
        if answer.isWhole { try checkStatus(answer) } else { try checkKind(answer) }
        guard body.count >= GRPCFrame.prefixLength else { throw body.isEmpty ? .noMessage : .cutFrame }
        let end = GRPCFrame.prefixLength + (try GRPCFrame.length(in: body, at: 0, limit: limit))
        guard body.count >= end else { throw .cutFrame }
        guard body.count == end, answer.isWhole else { throw .moreMessages }
        return try GRPCFrame.decode(body, GRPCFrame.prefixLength..<end)
    }

    /// Throws unless the status is OK.
    static func checkStatus(_ answer: HTTP2Answer) throws(RPCError) {
        try checkKind(answer)
        guard let number = answer.grpcStatus else { throw .noStatus }
        guard number != 0 else { return }
        let code = EtcdStatusCode(rawValue: number) ?? .unknown
        let message = PercentCoding.decode(String(decoding: answer.grpcMessage, as: UTF8.self))
        throw RPCError(code, message, outcome: code.outcome, isFromServer: true)
    }

    /// Throws if the response is not gRPC.
    private static func checkKind(_ answer: HTTP2Answer) throws(RPCError) {
        // Some servers omit the content type, but send a status.
        if answer.isGRPC || answer.hasStatus { return }
        throw .strange(
            "no gRPC", version: "HTTP/2", status: answer.status, type: answer.contentType, body: answer.body)
    }
}

extension EtcdStatusCode {
    /// What the server's status says about the outcome of the call.
    var outcome: EtcdError.Outcome {
        switch self {
        case .invalidArgument, .notFound, .alreadyExists, .permissionDenied, .resourceExhausted, .failedPrecondition,
            .outOfRange, .unimplemented, .unauthenticated:
            .refused
        case .ok, .cancelled, .unknown, .deadlineExceeded, .aborted, .internal, .unavailable, .dataLoss: .unknown
        }
    }

    /// The gRPC status for an HTTP status, according to gRPC's mapping.
    init(httpStatus: Int) {
        self =
            switch httpStatus {
            case 400: .internal
            case 401: .unauthenticated
            case 403: .permissionDenied
            case 404: .unimplemented
            case 429, 502, 503, 504: .unavailable
            default: .unknown
            }
    }
}

extension RPCError {
    static let noStatus = RPCError(.internal, "the response ends without a status", outcome: .unknown)
    static let noMessage = RPCError(.internal, "the response has the status OK but no message", outcome: .unknown)
    static let moreMessages = RPCError(.internal, "the response has more than one message", outcome: .unknown)

    /// The error for an HTTP response that is not gRPC, for example from a proxy or another service.
    ///
    /// - Parameter lack: what the response is not, including the "no".
    static func strange(_ lack: String, version: String, status: Int, type: String?, body: [UInt8]) -> RPCError {
        var message = "the answer is \(lack) but \(version) \(status) with \(type ?? "no content type")"
        let page = String(decoding: body.prefix(200), as: UTF8.self).filter { $0 >= " " && $0 != "\u{7F}" }
        if !page.isEmpty { message += ": \(page.prefix(120))" }
        // Responses like this come from a proxy in front of the service, which never received the call.
        let isRefused = [400, 401, 403, 404, 405, 413, 415, 421, 429, 431].contains(status)
        return RPCError(EtcdStatusCode(httpStatus: status), message, outcome: isRefused ? .refused : .unknown)
    }
}

/// The percent encoding of `grpc-message`.
enum PercentCoding {
    /// The decoded text; invalid escapes remain unchanged.
    static func decode(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "%")) else { return text }
        let bytes = Array(text.utf8)
        var decoded: [UInt8] = []
        var offset = 0
        while offset < bytes.count {
            if bytes[offset] == UInt8(ascii: "%"), offset + 2 < bytes.count,
                let high = hexValue(bytes[offset + 1]), let low = hexValue(bytes[offset + 2])
            {
                decoded.append(high << 4 | low)
                offset += 3
            } else {
                decoded.append(bytes[offset])
                offset += 1
            }
        }
        return String(decoding: decoded, as: UTF8.self)
    }

    private static func hexValue(_ byte: UInt8) -> UInt8? {
        Character(Unicode.Scalar(byte)).hexDigitValue.map { UInt8($0) }
    }
}

/// Splits the data of a stream into messages. Only one task at a time may read.
final class GRPCStreamReader: Sendable {
    private let stream: HTTP2Stream
    private let frames: Mutex<GRPCFrameReader>

    init(_ stream: HTTP2Stream, limit: Int) {
        self.stream = stream
        frames = Mutex(GRPCFrameReader(limit: limit))
    }

    /// The next message; nil if the server ended the stream with the status OK.
    func next<Response: RPCResponse>() async throws(RPCError) -> Response? {
        while true {
            let message = try frames.withLock { frames throws(RPCError) -> Response? in try frames.next() }
            if let message { return message }
            guard let bytes = try await receive() else { return try end() }
            frames.withLock { $0.append(bytes) }
        }
    }

    /// The next message if it is already complete; nil if ``next()`` must be called.
    func ready<Response: RPCResponse>() -> Response? { frames.withLock { try? $0.next() } }

    /// More bytes; nil at the end of the body.
    private func receive() async throws(RPCError) -> [UInt8]? {
        do throws(HTTPError) {
            return try await stream.next()
        } catch {
            throw RPCError(error)
        }
    }

    /// Handles the end of the body: returns nil if the status is OK and no message is incomplete.
    private func end<Response>() throws(RPCError) -> Response? {
        try GRPCAnswer.checkStatus(stream.answer)
        guard frames.withLock({ $0.isEmpty }) else { throw .cutFrame }
        return nil
    }
}
