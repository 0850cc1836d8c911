import Digests
import Driver
import EtcdSnapshot

// A file with changes: as it is, which may be compressed, and with the digest that a fuzzer would never find.

@main
struct FuzzSegment: FuzzTarget {
    static func look(at bytes: [UInt8]) {
        for stored in [bytes, bytes + SHA256Hasher.hash(bytes)] {
            guard let segment = try? ChangeSegment(stored: stored, name: "file") else { continue }
            var count = 0
            segment.forEachChange(where: { _ in true }) { revision, _ in
                precondition(segment.first <= revision && revision <= segment.last)
                _ = segment.time(of: revision)
                count += 1
            }
            precondition(count == segment.count)
            precondition((try? ChangeSegment(segment.encoded(), name: "file"))?.count == count)
        }
    }
}
