import Glibc

/// A part of a line, which is searched without being copied. It is valid only while that line is read.
struct Bytes {
    private let start: UnsafePointer<UInt8>
    let count: Int

    init(_ start: UnsafePointer<UInt8>, count: Int) {
        self.start = start
        self.count = count
    }

    init(_ text: StaticString) { self.init(text.utf8Start, count: text.utf8CodeUnitCount) }

    init(_ buffer: UnsafeBufferPointer<UInt8>) {
        self = buffer.baseAddress.map { Bytes($0, count: buffer.count) } ?? Bytes("")
    }

    var isEmpty: Bool { count == 0 }
    var buffer: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(start: start, count: count) }
    var text: String { String(decoding: buffer, as: UTF8.self) }

    /// The byte at an index; 0 outside of the bytes.
    subscript(index: Int) -> UInt8 { index >= 0 && index < count ? start[index] : 0 }

    func has(_ character: Unicode.Scalar, at index: Int) -> Bool { UInt32(self[index]) == character.value }

    func dropFirst(_ number: Int) -> Bytes {
        number < count ? Bytes(start + number, count: count - number) : Bytes(start, count: 0)
    }

    func prefix(_ number: Int) -> Bytes { Bytes(start, count: number < count ? number : count) }

    func index(ofByte byte: UInt8) -> Int? {
        memchr(start, Int32(byte), count).map { UnsafeRawPointer($0) - UnsafeRawPointer(start) }
    }

    func index(of text: StaticString) -> Int? {
        let wanted = text.utf8Start
        let size = text.utf8CodeUnitCount
        // JSON is full of quotes, so the search jumps to the byte after one.
        let anchor = size > 1 && wanted[0] == 0x22 ? 1 : 0
        var position = 0
        while position + size <= count {
            guard let found = memchr(start + position + anchor, Int32(wanted[anchor]), count - size - position + 1)
            else {
                return nil
            }
            position = UnsafeRawPointer(found) - UnsafeRawPointer(start) - anchor
            if memcmp(start + position, wanted, size) == 0 { return position }
            position += 1
        }
        return nil
    }

    func contains(_ text: StaticString) -> Bool { index(of: text) != nil }

    func hasPrefix(_ text: StaticString) -> Bool {
        let size = text.utf8CodeUnitCount
        return size <= count && start[0] == text.utf8Start[0] && memcmp(start, text.utf8Start, size) == 0
    }

    func equals(_ text: StaticString) -> Bool { count == text.utf8CodeUnitCount && hasPrefix(text) }

    func equals(_ other: [UInt8]) -> Bool { count == other.count && memcmp(start, other, count) == 0 }

    /// What follows the first occurrence of a text.
    func after(_ text: StaticString) -> Bytes? { index(of: text).map { dropFirst($0 + text.utf8CodeUnitCount) } }

    func afterLast(_ text: StaticString) -> Bytes? {
        guard var rest = after(text) else { return nil }
        while let next = rest.after(text) { rest = next }
        return rest
    }

    /// What precedes the first occurrence of a text; everything if there is none.
    func before(_ text: StaticString) -> Bytes { prefix(index(of: text) ?? count) }

    var withoutLeadingSpaces: Bytes {
        var index = 0
        while self[index] == 0x20 { index += 1 }
        return dropFirst(index)
    }

    /// Up to the first space or tab.
    var firstWord: Bytes {
        var index = 0
        while index < count, start[index] != 0x20, start[index] != 0x09 { index += 1 }
        return prefix(index)
    }

    /// A digest that is equal for texts that differ only in numbers, addresses and IDs.
    var shape: Int {
        var hash = 0
        var word = 0
        var hasDigit = false
        for index in 0...min(count, 300) {
            let byte = self[index]
            if byte &- 0x30 < 10 {
                hasDigit = true
            } else if (byte | 0x20) &- 0x61 < 26 {
                word = word &* 31 &+ Int(byte)
            } else {
                if !hasDigit, word != 0 { hash = hash &* 1_000_003 &+ word }
                word = 0
                hasDigit = false
            }
        }
        return hash
    }

    // MARK: Numbers

    /// Whether it has a time of day.
    var isClock: Bool { index(ofByte: 0x3A).map { digits(2, at: $0 + 1) != nil && has(":", at: $0 + 3) } == true }

    /// Whether it is a counter or a date, and neither a name nor an IP address.
    var isNumeric: Bool { !buffer.contains { ($0 | 0x20) &- 0x61 < 26 } && buffer.count { $0 == 0x2E } != 3 }

    /// The number that exactly so many digits at an index make.
    func digits(_ length: Int, at index: Int) -> Int? {
        var number = 0
        var position = index
        while position < index + length {
            let digit = self[position] &- 0x30
            guard digit < 10 else { return nil }
            number = number * 10 + Int(digit)
            position = position + 1
        }
        return number
    }

    /// The decimal number at the beginning.
    var number: Int? {
        var length = 0
        while length < 18, self[length] &- 0x30 < 10 { length += 1 }
        return length == 0 ? nil : digits(length, at: 0)
    }

    /// The hexadecimal member ID at the beginning; nil for 0, which no member has.
    var memberID: UInt64? {
        var id = UInt64(0)
        var index = 0
        while index < 16 {
            let byte = self[index]
            guard byte &- 0x30 < 10 || byte &- 0x61 < 6 else { break }
            id = id << 4 | UInt64(byte < 0x61 ? byte - 0x30 : byte - 0x57)
            index = index + 1
        }
        // An ID is random, so it is never as short as a word that happens to begin with these letters.
        return index < 8 || id == 0 ? nil : id
    }

    /// The seconds of a duration of Go at the beginning, such as `1m2.5s` or `340µs`.
    var seconds: Double? {
        var rest = self
        var total = Double?.none
        while rest[0] &- 0x30 < 10 {
            var value = 0.0
            var scale = 0.0
            var index = 0
            while index < 30, rest[index] &- 0x30 < 10 || rest.has(".", at: index) {
                if rest.has(".", at: index) {
                    scale = 1
                } else {
                    value = value * 10 + Double(rest[index] - 0x30)
                    scale = scale * 10
                }
                index += 1
            }
            rest = rest.dropFirst(index)
            guard let unit = Self.units.first(where: { rest.hasPrefix($0.name) }) else { return total }
            total = min((total ?? 0) + value / max(scale, 1) * unit.seconds, 1e9)
            rest = rest.dropFirst(unit.name.utf8CodeUnitCount)
        }
        return total
    }

    private static let units: [(name: StaticString, seconds: Double)] = [
        ("ms", 1e-3), ("s", 1), ("µs", 1e-6), ("ns", 1e-9), ("m", 60), ("h", 3600),
    ]

    // MARK: JSON

    /// The value of a field, still with its escapes. A value that is cut off ends with the line.
    ///
    /// - Parameter key: the name with its quotes and its colon. Inside of a value, these quotes would be escaped.
    func field(_ key: StaticString) -> Bytes? { after(key)?.value }

    /// The JSON value at the beginning.
    var value: Bytes {
        let value = withoutLeadingSpaces
        guard value.has("\"", at: 0) else { return value.before(",").before("}") }
        let text = value.dropFirst(1)
        var end = 0
        while let quote = text.dropFirst(end).index(ofByte: 0x22) {
            end += quote
            var slashes = 0
            while text.has("\\", at: end - slashes - 1) { slashes += 1 }
            if slashes % 2 == 0 { return text.prefix(end) }
            end += 1
        }
        return text
    }

    /// The content of a JSON string.
    var unescaped: [UInt8] {
        var result = [UInt8]()
        var rest = self
        result.reserveCapacity(count)
        while let slash = rest.index(ofByte: 0x5C) {
            result.append(contentsOf: rest.prefix(slash).buffer)
            let letter = rest[slash + 1]
            rest = rest.dropFirst(slash + 2)
            switch Unicode.Scalar(letter) {
            case "n", "r", "\0": break
            case "t": result.append(0x09)
            case "u":
                let scalar = UInt32(rest.prefix(4).text, radix: 16).flatMap { Unicode.Scalar($0) } ?? "?"
                result.append(contentsOf: String(scalar).utf8)
                rest = rest.dropFirst(4)
            default: result.append(letter)
            }
        }
        result.append(contentsOf: rest.buffer)
        return result
    }

    /// The bytes without the colours of a terminal.
    var withoutColours: [UInt8] {
        var result = [UInt8]()
        var rest = self
        while let escape = rest.index(ofByte: 0x1B) {
            result.append(contentsOf: rest.prefix(escape).buffer)
            var end = escape + 2
            while rest[end] >= 0x20, rest[end] < 0x40 { end += 1 }
            rest = rest.dropFirst(end + 1)
        }
        result.append(contentsOf: rest.buffer)
        return result
    }
}
