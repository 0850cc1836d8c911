import Glibc

extension UnsafeRawBufferPointer {
    /// The little-endian integer at an offset. The caller has checked the bounds.
    func integer16(at offset: Int) -> UInt16 {
        UInt16(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt16.self))
    }

    /// The little-endian integer at an offset. The caller has checked the bounds.
    func integer32(at offset: Int) -> UInt32 {
        UInt32(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }

    /// The little-endian integer at an offset. The caller has checked the bounds.
    func integer64(at offset: Int) -> UInt64 {
        UInt64(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }

    /// The big-endian integer at an offset. The caller has checked the bounds.
    func bigInteger64(at offset: Int) -> UInt64 {
        UInt64(bigEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }

    /// The bytes of a range, which the caller has checked.
    func part(_ range: Range<Int>) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: self[range]) }

    /// Whether these bytes sort before others.
    func precedes(_ other: UnsafeRawBufferPointer) -> Bool {
        if let left = baseAddress, let right = other.baseAddress {
            let order = memcmp(left, right, Swift.min(count, other.count))
            if order != 0 { return order < 0 }
        }
        return count < other.count
    }
}

/// Integers and bytes in one buffer.
struct ByteWriter {
    private(set) var bytes: [UInt8] = []

    mutating func add(_ value: UInt8) { bytes.append(value) }
    /// Little-endian.
    mutating func add16(_ value: UInt16) { withUnsafeBytes(of: value.littleEndian) { bytes += $0 } }
    /// Little-endian.
    mutating func add32(_ value: UInt32) { withUnsafeBytes(of: value.littleEndian) { bytes += $0 } }
    /// Little-endian.
    mutating func add64(_ value: UInt64) { withUnsafeBytes(of: value.littleEndian) { bytes += $0 } }
    /// Big-endian.
    mutating func addBig64(_ value: UInt64) { withUnsafeBytes(of: value.bigEndian) { bytes += $0 } }
}

extension UInt64 {
    var bigEndianBytes: [UInt8] { Swift.withUnsafeBytes(of: bigEndian) { Array($0) } }
}

/// An encoded protocol buffer message. Like etcd, it writes fields that are zero too.
struct MessageWriter {
    private(set) var bytes: [UInt8] = []

    mutating func add(_ field: UInt8, _ value: UInt64) {
        bytes.append(field << 3)
        addInteger(value)
    }

    mutating func add(_ field: UInt8, _ value: [UInt8]) {
        bytes.append(field << 3 | 2)
        addInteger(UInt64(value.count))
        bytes += value
    }

    private mutating func addInteger(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }
}
