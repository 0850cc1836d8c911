import PlaybookLanguage

/// Formats values for people.
package enum HumanValue {
    /// As in "revision 6", or "revisions 6 to 9".
    package static func revisions(_ range: ClosedRange<Int64>) -> String {
        range.count == 1 ? "revision \(range.lowerBound)" : "revisions \(range.lowerBound) to \(range.upperBound)"
    }

    /// `350ms`, `1.2s`, `12s`, `3m05s`, `1h02m`.
    package static func duration(_ seconds: Double) -> String {
        switch seconds {
        case ..<0.001: "<1ms"
        case ..<0.9995: "\(Int((seconds * 1000).rounded()))ms"
        case ..<9.95: decimal(seconds) + "s"
        case ..<59.5: "\(Int(seconds.rounded()))s"
        case ..<3600: clock(seconds, 60, "m", "s")
        case ..<1e12: clock(seconds / 60, 60, "h", "m")
        default: "for ever"
        }
    }

    /// `180ms to 3.2s`: how long a defragmentation probably takes.
    ///
    /// - Parameter estimate: the time on a host whose disk is not busy. A slow one needs several times as long, and some
    ///   seconds even for a small database.
    package static func downtime(_ estimate: Double) -> String {
        "\(duration(estimate)) to \(duration(2.5 + 4 * estimate))"
    }

    /// `3m05s old`, `51 days old`.
    package static func age(_ seconds: Int64) -> String {
        let days = seconds / 86_400
        if days >= 2 { return "\(days) days old" }
        return seconds < 1 ? "less than 1s old" : duration(Double(seconds)) + " old"
    }

    /// `1.5MiB`.
    package static func size(_ bytes: Int64) -> String { "\(ByteSize(bytes))" }

    /// "1 write", "2 writes"; "no write" for none.
    package static func count(_ number: Int, _ one: String, _ several: String? = nil) -> String {
        "\(number) " + (number == 1 ? one : several ?? one + "s")
    }

    private static func clock(_ units: Double, _ base: Int, _ large: String, _ small: String) -> String {
        let whole = Int(units.rounded())
        let rest = whole % base
        return "\(whole / base)\(large)\(rest < 10 ? "0" : "")\(rest)\(small)"
    }

    private static func decimal(_ number: Double) -> String {
        let tenths = Int((number * 10).rounded())
        return tenths % 10 == 0 ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)"
    }
}
