import Glibc

/// The metrics of a server, in Prometheus' text format. Lines are parsed when they are needed.
public struct ServerMetrics: Sendable, Hashable {
    /// The page.
    public let text: String

    /// The metrics of a page.
    public init(text: String) { self.text = text }

    /// The value of a metric without labels; nil if it does not exist.
    public func value(_ name: String) -> Double? { samples(name).first { $0.labels.isEmpty }?.value }

    /// All samples with this name, in order; invalid lines are ignored.
    public func samples(_ name: String) -> [MetricSample] {
        // Pages have thousands of lines, so C finds the ends of lines and compares their first bytes.
        let wanted = Array(name.utf8)
        var text = text
        return text.withUTF8 { page in
            guard let start = page.baseAddress, !wanted.isEmpty else { return [] }
            var samples: [MetricSample] = []
            var offset = 0
            while offset < page.count {
                let line = start + offset
                let rest = page.count - offset
                let end = memchr(line, 10, rest).map { UnsafeRawPointer(line).distance(to: UnsafeRawPointer($0)) }
                let length = end ?? rest
                offset += length + 1
                guard length > wanted.count, memcmp(line, wanted, wanted.count) == 0 else { continue }
                let words = String(decoding: UnsafeBufferPointer(start: line, count: length), as: UTF8.self)
                if let sample = MetricSample(words[...]), sample.name == name { samples.append(sample) }
            }
            return samples
        }
    }
}

/// One value of a metric.
public struct MetricSample: Sendable, Hashable {
    /// The metric's name.
    public var name: String
    /// The labels and their values.
    public var labels: [String: String]
    /// The value, which can be infinite or not a number.
    public var value: Double

    /// A sample with these values.
    public init(name: String, labels: [String: String] = [:], value: Double) {
        self.name = name
        self.labels = labels
        self.value = value
    }

    /// Parses `name value` or `name{label="text",…} value`, each with an optional time stamp; nil for anything else.
    init?(_ line: Substring) {
        let end = line.firstIndex { $0 == "{" || $0 == " " } ?? line.endIndex
        guard end > line.startIndex, end < line.endIndex, !line.hasPrefix("#") else { return nil }
        name = String(line[..<end])
        var rest = line[end...]
        labels = [:]
        if rest.first == "{" {
            rest.removeFirst()
            guard let read = Self.labels(&rest) else { return nil }
            labels = read
        }
        guard let number = rest.split(separator: " ").first else { return nil }
        guard let value = Self.number(number) else { return nil }
        self.value = value
    }

    /// Parses the labels, including the closing brace.
    private static func labels(_ rest: inout Substring) -> [String: String]? {
        var labels: [String: String] = [:]
        while let first = rest.first, first != "}" {
            guard let equals = rest.firstIndex(of: "=") else { return nil }
            let name = rest[..<equals].drop { $0 == "," || $0 == " " }
            rest = rest[rest.index(after: equals)...]
            guard rest.popFirst() == "\"", let text = text(&rest) else { return nil }
            labels[String(name)] = text
            if rest.first == "," { rest.removeFirst() }
        }
        return rest.popFirst() == "}" ? labels : nil
    }

    /// Parses a string, including its closing quote.
    private static func text(_ rest: inout Substring) -> String? {
        var text = ""
        while let character = rest.popFirst() {
            switch character {
            case "\"": return text
            case "\\": text.append(rest.popFirst().map { $0 == "n" ? "\n" : $0 } ?? "\\")
            default: text.append(character)
            }
        }
        return nil
    }

    private static func number(_ text: Substring) -> Double? {
        switch text {
        case "+Inf", "Inf": .infinity
        case "-Inf": -.infinity
        case "NaN": .nan
        default: Double(text)
        }
    }
}
