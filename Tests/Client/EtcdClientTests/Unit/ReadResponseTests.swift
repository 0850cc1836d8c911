import EtcdProtos
import Foundation
import SwiftProtobuf
import Testing

@testable import EtcdClient

@Suite("Responses that are read without a generated message")
struct ReadResponseTests {
    private static func pair(_ seed: Int64) -> Mvccpb_KeyValue {
        var pair = Mvccpb_KeyValue()
        pair.key = Data("key \(seed)".utf8)
        pair.value = Data(repeating: UInt8(truncatingIfNeeded: seed), count: Int(seed % 300))
        pair.createRevision = seed
        pair.modRevision = .max - seed
        pair.version = -seed
        pair.lease = seed << 40
        return pair
    }

    private static let header: Etcdserverpb_ResponseHeader = {
        var header = Etcdserverpb_ResponseHeader()
        header.clusterID = .max
        header.memberID = 2
        header.revision = 300
        header.raftTerm = 4
        return header
    }()

    private static let range: Etcdserverpb_RangeResponse = {
        var message = Etcdserverpb_RangeResponse()
        message.header = header
        message.kvs = (0..<300).map(pair)
        message.more = true
        message.count = 1 << 40
        return message
    }()

    private static let watch: Etcdserverpb_WatchResponse = {
        var message = Etcdserverpb_WatchResponse()
        message.header = header
        message.watchID = -1
        message.created = true
        message.canceled = true
        message.compactRevision = 9
        message.cancelReason = "because of ä"
        message.fragment = true
        message.events = (0..<9).map { number in
            var event = Mvccpb_Event()
            event.type = [.put, .delete, .UNRECOGNIZED(7)][Int(number % 3)]
            event.kv = pair(Int64(number))
            if number % 2 == 0 { event.prevKv = pair(Int64(number) + 1) }
            return event
        }
        return message
    }()

    @Test("They have every field of the message")
    func fields() throws {
        let range: [UInt8] = try Self.range.serializedBytes()
        #expect(try range.withUnsafeBytes { try GetResponse(protobuf: $0) } == GetResponse(Self.range))
        let watch: [UInt8] = try Self.watch.serializedBytes()
        #expect(try watch.withUnsafeBytes { try WatchStreamResponse(protobuf: $0) } == WatchStreamResponse(Self.watch))
        #expect(try [].withUnsafeBytes { try GetResponse(protobuf: $0) } == GetResponse(Etcdserverpb_RangeResponse()))
    }

    @Test("Responses of a stream are read one by one, also if they have something in common")
    func sharedEvents() throws {
        var other = Self.watch
        other.watchID += 1
        var changed = other
        changed.events[changed.events.count - 1].kv.value.append(1)
        // A field after the events is not part of them.
        var late = other
        late.fragment = false
        var last = LastEvents()
        for message in [Self.watch, other, changed, Etcdserverpb_WatchResponse(), late, late, Self.watch] {
            var bytes: [UInt8] = try message.serializedBytes()
            if message == late { bytes += [7 << 3, 1] }
            let alone = try bytes.withUnsafeBytes { try WatchStreamResponse(protobuf: $0) }
            #expect(try bytes.withUnsafeBytes { try WatchStreamResponse(protobuf: $0, &last) } == alone)
            #expect(alone.isFragment == (message == late || message.fragment))
        }
    }

    @Test("Fields that a newer server may add are ignored")
    func unknownFields() throws {
        let added: [UInt8] = [
            0xF8, 0x01, 7, 0xFA, 0x01, 2, 1, 2, 0xFD, 0x01, 1, 2, 3, 4, 0xF9, 0x01, 1, 2, 3, 4, 5, 6, 7, 8,
        ]
        let bytes: [UInt8] = try added + Self.range.serializedBytes() + added
        #expect(try bytes.withUnsafeBytes { try GetResponse(protobuf: $0) } == GetResponse(Self.range))
    }

    @Test("Bytes that are cut off or changed give a response or an error, as the generated message does")
    func damaged() throws {
        var random = SystemRandomNumberGenerator()
        let whole: [UInt8] = try Self.watch.serializedBytes()
        for length in 0..<whole.count {
            let cut = Array(whole.prefix(length))
            let message = try? Etcdserverpb_WatchResponse(serializedBytes: cut)
            let read = cut.withUnsafeBytes { try? WatchStreamResponse(protobuf: $0) }
            #expect(read == message.map { WatchStreamResponse($0) }, "\(length) bytes")
        }
        for _ in 0..<10_000 {
            var changed = whole
            changed[Int.random(in: 0..<whole.count, using: &random)] = .random(in: 0...255, using: &random)
            _ = changed.withUnsafeBytes { try? WatchStreamResponse(protobuf: $0) }
            _ = changed.withUnsafeBytes { try? GetResponse(protobuf: $0) }
        }
    }
}
