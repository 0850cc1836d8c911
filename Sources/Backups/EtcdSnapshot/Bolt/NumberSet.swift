/// A set of small numbers, such as those of a file's pages, with one bit for each.
struct NumberSet {
    private var words: [UInt64]

    /// - Parameter count: the set can hold the numbers below this one.
    init(count: UInt64) { words = [UInt64](repeating: 0, count: Int((count + 63) / 64)) }

    /// Adds a number that is less than the count. Returns false if the set had it already.
    mutating func insert(_ number: UInt64) -> Bool {
        let word = Int(number / 64)
        let bit = UInt64(1) << (number % 64)
        guard words[word] & bit == 0 else { return false }
        words[word] |= bit
        return true
    }

    func contains(_ number: UInt64) -> Bool { words[Int(number / 64)] & (UInt64(1) << (number % 64)) != 0 }

    var count: Int { words.reduce(0) { $0 + $1.nonzeroBitCount } }
}
