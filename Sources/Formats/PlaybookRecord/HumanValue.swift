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

    /// `up to 4s`, `2s to 11s`: how long a defragmentation probably takes.
    ///
    /// - Parameter estimate: the time on a host whose disk is not busy. A slow one needs several times as long, and some
    ///   seconds even for a small database.
    package static func downtime(_ estimate: Double) -> String {
        func round(_ seconds: Double, _ rule: FloatingPointRoundingRule) -> String {
            let unit: Double = seconds < 20 ? 1 : seconds < 55 ? 5 : 60
            return duration(max((seconds / unit).rounded(rule), 1) * unit).replacing("m00s", with: "m")
        }
        return (estimate < 1 ? "up" : round(estimate, .down)) + " to " + round(longestDowntime(estimate), .up)
    }

    /// The upper end of that range, in seconds.
    package static func longestDowntime(_ estimate: Double) -> Double { 2.5 + 4 * estimate }

    /// `51MiB`, `2.8MiB`: a size that is not known exactly.
    package static func estimate(_ bytes: Int64) -> String {
        let text = size(bytes)
        guard let point = text.firstIndex(of: "."), text[..<point].count > 1 else { return text }
        return String(text[..<point] + text[point...].drop { !$0.isLetter })
    }

    /// `3m05s old`, `51 days old`.
    package static func age(_ seconds: Int64) -> String {
        let days = seconds / 86_400
        if days >= 2 { return "\(days) days old" }
        return seconds < 1 ? "less than 1s old" : duration(Double(seconds)) + " old"
    }

    /// `3m05s`, `51 days`.
    package static func period(_ seconds: Double) -> String {
        (172_800..<1e12).contains(seconds) ? "\(Int(seconds / 86_400)) days" : duration(seconds)
    }

    /// `1.5MiB`.
    package static func size(_ bytes: Int64) -> String { "\(ByteSize(bytes))" }

    /// "1 write", "2 writes"; "no write" for none.
    package static func count(_ number: Int, _ one: String, _ several: String? = nil) -> String {
        "\(number) " + (number == 1 ? one : several ?? one + "s")
    }

    /// "m1, m2 and m3"
    package static func list(_ names: [String]) -> String {
        names.count < 2 ? names.joined() : names.dropLast().joined(separator: ", ") + " and " + names[names.count - 1]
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
