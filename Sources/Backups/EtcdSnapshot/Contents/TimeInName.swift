import Glibc

/// The time that a file name has, such as `etcd-20261121T030405Z.db`, `etcd-2026-11-21_03-04.db` or `etcd-1795230245.db`.
package struct TimeInName {
    package var milliseconds: Int64
    /// Whether it is known to be a time in UTC.
    var isUTC: Bool
    /// Where its digits are in the name.
    package var range: Range<String.Index>

    /// Nil if there is none.
    package init?(_ name: String) {
        var numbers: [Substring.UTF8View] = []
        var rest = name.utf8[...]
        while let start = rest.firstIndex(where: Self.isDigit) {
            let end = rest[start...].firstIndex { !Self.isDigit($0) } ?? rest.endIndex
            numbers.append(Substring(rest[start..<end]).utf8)
            rest = rest[end...]
        }
        for index in numbers.indices {
            let start = numbers[index].startIndex
            if let time = Self.unixTime(numbers[index]) {
                self.init(milliseconds: time, isUTC: true, range: start..<numbers[index].endIndex)
                return
            }
            if let (time, end) = Self.date(numbers[index...]) {
                let isUTC = end < name.utf8.endIndex && name.utf8[end] == UInt8(ascii: "Z")
                self.init(milliseconds: time, isUTC: isUTC, range: start..<end)
                return
            }
        }
        return nil
    }

    private init(milliseconds: Int64, isUTC: Bool, range: Range<String.Index>) {
        self.milliseconds = milliseconds
        self.range = range
        self.isUTC = isUTC
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    /// Seconds or milliseconds since 1970, after the year 2001.
    private static func unixTime(_ digits: Substring.UTF8View) -> Int64? {
        guard let number = Int64(String(digits) ?? ""), digits.first != 0x30 else { return nil }
        return digits.count == 10 ? number * 1000 : digits.count == 13 ? number : nil
    }

    /// A date with a time or without, whose parts can be separated, and where it ends.
    private static func date(_ numbers: ArraySlice<Substring.UTF8View>) -> (Int64, String.Index)? {
        var digits = ""
        var end: String.Index?
        for number in numbers {
            // A part that is separated has two digits, and only the year can have more.
            let isWhole = digits.isEmpty ? [4, 8, 12, 14].contains(number.count) : [2, 4, 6].contains(number.count)
            guard isWhole, digits.count + number.count <= 14 else { break }
            digits += String(number) ?? ""
            end = number.endIndex
        }
        guard let end, [8, 12, 14].contains(digits.count) else { return nil }
        let parts = [0, 4, 6, 8, 10, 12].map { start in
            let part = digits.dropFirst(start).prefix(start == 0 ? 4 : 2)
            return part.isEmpty ? 0 : Int32(part) ?? -1
        }
        guard (2001...2999).contains(parts[0]), (1...12).contains(parts[1]), (1...31).contains(parts[2]),
            (0...23).contains(parts[3]), (0...59).contains(parts[4]), (0...60).contains(parts[5])
        else { return nil }
        var fields = tm()
        fields.tm_year = parts[0] - 1900
        fields.tm_mon = parts[1] - 1
        fields.tm_mday = parts[2]
        fields.tm_hour = parts[3]
        fields.tm_min = parts[4]
        fields.tm_sec = parts[5]
        return (Int64(timegm(&fields)) * 1000, end)
    }
}
