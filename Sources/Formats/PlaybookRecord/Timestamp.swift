import Glibc
import PlaybookLanguage

/// A point in time in UTC, to the millisecond.
package struct Timestamp: Sendable, Hashable, Codable, Comparable, FixedText, CustomStringConvertible {
    /// Milliseconds since 1970-01-01T00:00:00Z.
    package let milliseconds: Int64

    package init(milliseconds: Int64) { self.milliseconds = milliseconds }

    package static func now() -> Self {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Self(milliseconds: Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
    }

    package static func < (left: Self, right: Self) -> Bool { left.milliseconds < right.milliseconds }

    /// The time so much later; earlier for a negative duration.
    package func adding(_ duration: Duration) -> Self {
        Self(milliseconds: milliseconds + Int64((duration / .milliseconds(1)).rounded()))
    }

    /// How much later this is than the other time.
    package func since(_ other: Self) -> Duration { .milliseconds(milliseconds - other.milliseconds) }

    /// RFC 3339, for example `2026-11-21T03:04:05.678Z`.
    package var description: String {
        let parts = self.parts
        return "\(padded(parts.year, 4))-\(padded(parts.month))-\(padded(parts.day))"
            + "T\(padded(parts.hour)):\(padded(parts.minute)):\(padded(parts.second)).\(padded(parts.millisecond, 3))Z"
    }

    /// To the second: `2026-11-21T03:04:05Z`.
    package var second: String { description.prefix(19) + "Z" }

    /// Sorts by time and fits into a file name, for example `20261121T030405Z`.
    package var stamp: String {
        let parts = self.parts
        return "\(padded(parts.year, 4))\(padded(parts.month))\(padded(parts.day))"
            + "T\(padded(parts.hour))\(padded(parts.minute))\(padded(parts.second))Z"
    }

    /// Parses the result of `stamp`; nil for anything else.
    package init?(stamp text: some StringProtocol) {
        let bytes = Array(text.utf8)
        guard bytes.elementsEqual(Self.stampForm, by: { $1 == 0x30 ? (0x30...0x39).contains($0) : $0 == $1 })
        else { return nil }
        let parts = [0..<4, 4..<6, 6..<8, 9..<11, 11..<13, 13..<15].map { digits in
            bytes[digits].reduce(0) { $0 * 10 + Int64($1 - 0x30) }
        }
        let days = Self.days(year: parts[0], month: parts[1], day: parts[2])
        self.init(milliseconds: (((days * 24 + parts[3]) * 60 + parts[4]) * 60 + parts[5]) * 1000)
    }

    /// The first stamp in a name, and where it is; nil if there is none.
    package static func stamp(in name: String) -> (time: Self, range: Range<String.Index>)? {
        name.indices.lazy.compactMap { start in
            let part = name[start...].prefix(stampForm.count)
            return Self(stamp: part).map { ($0, start..<part.endIndex) }
        }.first
    }

    private static let stampForm = Array("00000000T000000Z".utf8)

    /// The year, and the month from 1 to 12.
    package var yearAndMonth: (year: Int64, month: Int64) { (parts.year, parts.month) }

    /// An id for a run that starts now. Ids sort by time, to the millisecond. Two runs of the same millisecond can
    /// draw the same one, so the host claims it before it names a file.
    package var runID: String {
        let number = parts.millisecond * Self.idsPerMillisecond + .random(in: 0..<Self.idsPerMillisecond)
        let digits = String(number, radix: 16)
        return "\(stamp)-" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits
    }

    // The latest year with four digits.
    private static let idsPerMillisecond: Int64 = 65

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let parsed = Self(rfc3339: text) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "'\(text)' is not a UTC time")
        }
        self = parsed
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }

    /// Parses the result of `description`; nil for anything else.
    package init?(rfc3339 text: String) {
        let digits = text.split { "-T:.Z".contains($0) }.compactMap { Int64($0) }
        guard digits.count == 7, text.utf8.count == 24, zip(digits, Self.ranges).allSatisfy({ $1.contains($0) })
        else { return nil }
        let days = Self.days(year: digits[0], month: digits[1], day: digits[2])
        let seconds = ((days * 24 + digits[3]) * 60 + digits[4]) * 60 + digits[5]
        self.init(milliseconds: seconds * 1000 + digits[6])
    }

    /// A time as people write it: RFC 3339, with any zone, and also without seconds.
    package init?(reading text: String) {
        let form =
            /(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d)(?::(\d\d)(?:\.(\d{1,3})\d*)?)?(?:[Zz]|([+\-])(\d\d):(\d\d))/
        guard let parts = text.wholeMatch(of: form)?.output else { return nil }
        let fraction = String(parts.4 ?? "")
        let digits = fraction + String(repeating: "0", count: 3 - fraction.count)
        guard let time = Self(rfc3339: "\(parts.1)T\(parts.2):\(parts.3 ?? "00").\(digits)Z") else { return nil }
        let offset = (Int64(parts.6 ?? "0") ?? 0) * 60 + (Int64(parts.7 ?? "0") ?? 0)
        self.init(milliseconds: time.milliseconds - (parts.5 == "-" ? -offset : offset) * 60_000)
    }

    /// How to write a time.
    package static let form = "write it as 2026-12-24T02:15:00Z, or as 2026-12-24T02:15:00+01:00"

    private static let ranges: [ClosedRange<Int64>] = [0...9999, 1...12, 1...31, 0...23, 0...59, 0...60, 0...999]

    private var parts:
        (year: Int64, month: Int64, day: Int64, hour: Int64, minute: Int64, second: Int64, millisecond: Int64)
    {
        let (second, millisecond) = milliseconds.flooredDivision(by: 1000)
        let (day, ofDay) = second.flooredDivision(by: 86_400)
        let date = Self.date(days: day)
        return (date.year, date.month, date.day, ofDay / 3600, ofDay / 60 % 60, ofDay % 60, millisecond)
    }

    // The proleptic Gregorian calendar, counted from 1 March so that a leap day is the last day of its year.
    private static func date(days: Int64) -> (year: Int64, month: Int64, day: Int64) {
        let (era, dayOfEra) = (days + 719_468).flooredDivision(by: 146_097)
        let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let marchMonth = (5 * dayOfYear + 2) / 153
        let month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
        return (yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month, dayOfYear - (153 * marchMonth + 2) / 5 + 1)
    }

    /// The days since 1970-01-01.
    package static func days(year: Int64, month: Int64, day: Int64) -> Int64 {
        let shifted = month <= 2 ? year - 1 : year
        let (era, yearOfEra) = shifted.flooredDivision(by: 400)
        let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
        return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear - 719_468
    }
}

extension Int64 {
    fileprivate func flooredDivision(by divisor: Int64) -> (quotient: Int64, remainder: Int64) {
        let (quotient, remainder) = quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }
}

private func padded(_ number: Int64, _ width: Int = 2) -> String {
    let digits = String(number)
    return String(repeating: "0", count: max(0, width - digits.count)) + digits
}
