/// Calculates with values: exactly if both are integers, and with checks for overflow.
enum Arithmetic {
    enum Failure: Error {
        case types, overflow, divisionByZero, emptyList, textTooLong

        var message: String {
            switch self {
            case .types: "the values do not have the types that the expression requires"
            case .overflow: "the result is too large"
            case .divisionByZero: "division by zero"
            case .emptyList: "an empty list has no smallest or largest value"
            case .textTooLong: "the result would be longer than \(ByteSize(Int64(SizeBudget.longestText)))"
            }
        }
    }

    typealias Outcome = Result<Value, Failure>

    static func apply(_ operation: Expression.Operation, _ left: Value, _ right: Value) -> Outcome {
        switch operation {
        case .equal: .success(.bool(areEqual(left, right)))
        case .unequal: .success(.bool(!areEqual(left, right)))
        case .less: compare(left, right) { $0 < $1 }
        case .lessOrEqual: compare(left, right) { $0 <= $1 }
        case .greater: compare(left, right) { $0 > $1 }
        case .greaterOrEqual: compare(left, right) { $0 >= $1 }
        case .in: isElement(left, of: right)
        case .plus: sum(left, right, Int64.addingReportingOverflow, +)
        case .minus: sum(left, right, Int64.subtractingReportingOverflow, -)
        case .times: product(left, right)
        case .dividedBy: quotient(left, right)
        case .and, .or: .failure(.types)
        }
    }

    static func negated(_ value: Value) -> Outcome {
        switch value {
        case .integer: sum(.integer(0), value, Int64.subtractingReportingOverflow, -)
        case .number(let number): .success(.number(-number))
        case .size: sum(.size(ByteSize(0)), value, Int64.subtractingReportingOverflow, -)
        case .duration:
            sum(.duration(PlaybookDuration(nanoseconds: 0)), value, Int64.subtractingReportingOverflow, -)
        case .percent(let percent): .success(.percent(Percent(-percent.percentage)))
        default: .failure(.types)
        }
    }

    // MARK: Comparison

    static func areEqual(_ left: Value, _ right: Value) -> Bool {
        switch (left, right) {
        case (.integer(let integer), .number(let number)), (.number(let number), .integer(let integer)):
            return Double(integer) == number
        case (.bytes(let bytes), .string(let text)), (.string(let text), .bytes(let bytes)):
            return bytes.elementsEqual(text.utf8)
        case (.string(let one), .string(let other)): return one.utf8.elementsEqual(other.utf8)
        case (.list(let ones), .list(let others)):
            return ones.count == others.count && zip(ones, others).allSatisfy(areEqual)
        default: return left == right
        }
    }

    private static func compare(_ left: Value, _ right: Value, _ holds: (Int, Int) -> Bool) -> Outcome {
        if case .string(let one) = left, case .string(let other) = right {
            if let order = ReleaseText.order(one, other) { return .success(.bool(holds(order, 0))) }
            let isLess = one.utf8.lexicographicallyPrecedes(other.utf8)
            return .success(.bool(holds(isLess ? -1 : (areEqual(left, right) ? 0 : 1), 0)))
        }
        guard let order = order(left, right) else { return .failure(.types) }
        return .success(.bool(holds(order, 0)))
    }

    /// Negative, zero or positive if `left` is less, equal or greater.
    static func order(_ left: Value, _ right: Value) -> Int? {
        if let one = left.count, let other = right.count, left.unit == right.unit {
            return one < other ? -1 : (one > other ? 1 : 0)
        }
        guard let one = left.measure, let other = right.measure, left.unit == right.unit else { return nil }
        return one < other ? -1 : (one > other ? 1 : 0)
    }

    private static func isElement(_ value: Value, of list: Value) -> Outcome {
        guard case .list(let items) = list else { return .failure(.types) }
        return .success(.bool(items.contains { areEqual(value, $0) }))
    }

    // MARK: Calculation

    private static func sum(
        _ left: Value, _ right: Value,
        _ exact: (Int64) -> (Int64) -> (partialValue: Int64, overflow: Bool), _ rough: (Double, Double) -> Double
    ) -> Outcome {
        guard left.unit == right.unit else { return .failure(.types) }
        if let one = left.count, let other = right.count {
            let (result, overflow) = exact(one)(other)
            return overflow ? .failure(.overflow) : .success(left.like(result))
        }
        guard let one = left.measure, let other = right.measure else { return .failure(.types) }
        return finite(rough(one, other), like: left)
    }

    private static func product(_ left: Value, _ right: Value) -> Outcome {
        let leftIsFactor = left.unit == .none || left.unit == .percent && right.unit != .none
        let (factor, value) = leftIsFactor ? (left, right) : (right, left)
        if let one = factor.count, let other = value.count {
            let (result, overflow) = other.multipliedReportingOverflow(by: one)
            return overflow ? .failure(.overflow) : .success(value.like(result))
        }
        guard let measure = value.measure, let by = factor.factor else { return .failure(.types) }
        return finite(measure * by, like: value)
    }

    private static func quotient(_ left: Value, _ right: Value) -> Outcome {
        guard let one = left.measure, let other = right.measure else { return .failure(.types) }
        guard other != 0 else { return .failure(.divisionByZero) }
        if left.unit == right.unit { return finite(one / other, like: .number(0)) }
        return finite(one / other, like: left)
    }

    /// The rounded result in the unit of `value`.
    private static func finite(_ number: Double, like value: Value) -> Outcome {
        guard number.isFinite else { return .failure(.overflow) }
        switch value {
        case .integer, .number: return .success(.number(number))
        case .percent: return .success(.percent(Percent(number)))
        default:
            guard let count = Int64(exactly: number.rounded(.towardZero)) else { return .failure(.overflow) }
            return .success(value.like(count))
        }
    }
}

extension Value {
    /// Groups of units that can be added.
    enum Unit {
        case none, bytes, time, percent, unmeasured
    }

    var unit: Unit {
        switch self {
        case .integer, .number: .none
        case .size: .bytes
        case .duration: .time
        case .percent: .percent
        default: .unmeasured
        }
    }

    /// The exact number of units, if there is one.
    var count: Int64? {
        switch self {
        case .integer(let integer): integer
        case .size(let size): size.bytes
        case .duration(let duration): duration.nanoseconds
        default: nil
        }
    }

    /// The number of units, rounded.
    var measure: Double? {
        switch self {
        case .number(let number): number
        case .percent(let percent): percent.percentage
        default: count.map(Double.init)
        }
    }

    /// The value as a factor: 0.4 for 40%.
    var factor: Double? {
        if case .percent(let percent) = self { return percent.fraction }
        return unit == .none ? measure : nil
    }

    /// `count` in the unit of this value.
    func like(_ count: Int64) -> Value {
        switch self {
        case .size: .size(ByteSize(count))
        case .duration: .duration(PlaybookDuration(nanoseconds: count))
        default: .integer(count)
        }
    }

    var rawBytes: [UInt8]? {
        switch self {
        case .bytes(let bytes): bytes
        case .string(let text): Array(text.utf8)
        default: nil
        }
    }
}

/// A release in a string: numbers separated by dots, and optionally a pre-release suffix, such as `3.6.0-rc.1`.
struct ReleaseText {
    private let numbers: [UInt64]
    private let draft: Substring?

    /// Nil for other text.
    init?(_ text: String) {
        let parts = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        let digits = parts.first?.split(separator: ".", omittingEmptySubsequences: false) ?? []
        numbers = digits.compactMap { part in
            part.utf8.allSatisfy { (0x30...0x39).contains($0) } ? UInt64(part) : nil
        }
        guard !numbers.isEmpty, numbers.count == digits.count else { return nil }
        draft = parts.count > 1 ? parts[1] : nil
    }

    /// Negative, zero or positive if `left` is older, equal or newer; nil unless both are releases and one has a dot.
    static func order(_ left: String, _ right: String) -> Int? {
        guard let one = ReleaseText(left), let other = ReleaseText(right),
            max(one.numbers.count, other.numbers.count) > 1
        else { return nil }
        for index in 0..<max(one.numbers.count, other.numbers.count) {
            let first = one.number(index)
            let second = other.number(index)
            if first != second { return first < second ? -1 : 1 }
        }
        switch (one.draft, other.draft) {
        case (nil, nil): return 0
        case (nil, _): return 1
        case (_, nil): return -1
        case (let first?, let second?): return first == second ? 0 : first < second ? -1 : 1
        }
    }

    private func number(_ index: Int) -> UInt64 { numbers.indices.contains(index) ? numbers[index] : 0 }
}
