/// The fields of an encoded protocol buffer message, one after the other. Its content is checked before it is used.
///
/// Its functions can be inlined into other modules, because large responses and databases have millions of fields.
package struct MessageFields {
    @usableFromInline let bytes: UnsafeRawBufferPointer
    @usableFromInline var position = 0
    /// Whether the message is invalid. It has no fields after that place.
    package private(set) var isDamaged = false

    package enum Value {
        case integer(UInt64)
        case bytes(UnsafeRawBufferPointer)
        /// A type that etcd's messages do not use.
        case other
    }

    @inlinable package init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// What follows the last field that was read.
    @inlinable package var rest: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[position...]) }

    /// Nil at the end, or if the message is invalid.
    @inlinable @inline(__always) package mutating func next() -> (number: UInt64, value: Value)? {
        guard position < bytes.count, let tag = integer() else { return nil }
        switch tag & 7 {
        case 0: return integer().map { (tag >> 3, .integer($0)) }
        case 1: return skip(8).map { _ in (tag >> 3, .other) }
        case 2: return integer().flatMap { skip($0) }.map { (tag >> 3, .bytes($0)) }
        case 5: return skip(4).map { _ in (tag >> 3, .other) }
        default:
            damage()
            return nil
        }
    }

    @usableFromInline mutating func damage() { isDamaged = true }

    @inlinable @inline(__always) mutating func integer() -> UInt64? {
        if position < bytes.count, bytes[position] < 0x80 {
            position += 1
            return UInt64(bytes[position - 1])
        }
        return longInteger()
    }

    @usableFromInline mutating func longInteger() -> UInt64? {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while position < bytes.count, shift < 64 {
            let byte = bytes[position]
            position += 1
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
            shift += 7
        }
        isDamaged = true
        return nil
    }

    @inlinable @inline(__always) mutating func skip(_ count: UInt64) -> UnsafeRawBufferPointer? {
        guard count <= UInt64(bytes.count - position) else {
            damage()
            return nil
        }
        defer { position += Int(count) }
        return UnsafeRawBufferPointer(rebasing: bytes[position..<(position + Int(count))])
    }
}
