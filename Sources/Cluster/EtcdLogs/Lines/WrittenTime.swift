import PlaybookRecord

/// A time at the beginning of some bytes.
struct WrittenTime {
    /// Since 1970. Without a zone, it is read as UTC.
    var milliseconds: Int64
    var hasZone = false
    /// How many bytes it takes.
    var length: Int

    /// Reads `2026-12-28T18:12:47.471Z`; also with slashes, a space, an offset or no zone.
    init?(dated bytes: Bytes) {
        guard bytes.has("-", at: 4) || bytes.has("/", at: 4), let year = bytes.digits(4, at: 0),
            let month = bytes.digits(2, at: 5), let day = bytes.digits(2, at: 8)
        else { return nil }
        self.init(bytes, clockAt: 11, year: year, month: month, day: day)
        if bytes.has("Z", at: length) {
            hasZone = true
            length = length + 1
        } else if bytes.has("+", at: length) || bytes.has("-", at: length), let hours = bytes.digits(2, at: length + 1)
        {
            let colon = bytes.has(":", at: length + 3) ? 1 : 0
            let offset = Int64(hours * 60 + (bytes.digits(2, at: length + 3 + colon) ?? 0)) * 60_000
            milliseconds += bytes.has("+", at: length) ? -offset : offset
            hasZone = true
            length = length + 5 + colon
        }
    }

    /// Reads the seconds since 1970, with a fraction or with further digits.
    init?(epoch bytes: Bytes) {
        guard let seconds = bytes.digits(10, at: 0) else { return nil }
        milliseconds = Int64(seconds * 1000 + (bytes.digits(3, at: bytes.has(".", at: 10) ? 11 : 10) ?? 0))
        hasZone = true
        length = bytes.count
    }

    /// Reads `Dec 28 18:12:47`, as syslog and journalctl write it. The year is the latest one that is not in the future.
    init?(syslog bytes: Bytes, now: Int64) {
        guard bytes.has(" ", at: 3), bytes.has(" ", at: 6),
            let month = Self.months.firstIndex(where: bytes.hasPrefix),
            let day = bytes.digits(2, at: 4) ?? bytes.digits(1, at: 5)
        else { return nil }
        var year = 1971 + Int(now / 31_556_952_000)
        while Timestamp.days(year: Int64(year), month: Int64(month + 1), day: Int64(day)) > now / 86_400_000 + 1 {
            year -= 1
        }
        self.init(bytes, clockAt: 7, year: year, month: month + 1, day: day)
    }

    private init?(_ bytes: Bytes, clockAt start: Int, year: Int, month: Int, day: Int) {
        guard bytes.has(":", at: start + 2), let hour = bytes.digits(2, at: start),
            let minute = bytes.digits(2, at: start + 3), let second = bytes.digits(2, at: start + 6),
            month >= 1, month <= 12
        else { return nil }
        let days = Timestamp.days(year: Int64(year), month: Int64(month), day: Int64(day))
        milliseconds = (days * 86_400 + Int64(hour * 3600 + minute * 60 + second)) * 1000
        length = start + 8
        guard bytes.has(".", at: length) else { return }
        var weight: Int64 = 100
        length += 1
        while let digit = bytes.digits(1, at: length) {
            milliseconds = milliseconds + Int64(digit) * weight
            weight = weight / 10
            length = length + 1
        }
    }

    private static let months: [StaticString] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]
}
