/// A place where two lists differ: these elements of the old list became these of the new one.
struct Hunk {
    var old: Range<Int>
    var new: Range<Int>

    /// The hunks between the most elements that both lists have in the same order; nil if finding them takes too long.
    static func between<Element: Hashable>(_ old: [Element], _ new: [Element]) -> [Hunk]? {
        // An element that only one list has needs no search, so even a complete rewrite is quick.
        let shared = Set(old).intersection(new)
        let left = old.indices.filter { shared.contains(old[$0]) }
        let right = new.indices.filter { shared.contains(new[$0]) }
        var budget = 2 * (left.count + right.count) + 1_000_000
        // Once everything counts as equal, the search ends. Lists of very different lengths would still take long.
        guard abs(left.count - right.count) <= 2_000 else { return nil }
        let changes = right.map { new[$0] }.difference(from: left.map { old[$0] }) {
            budget -= 1
            return budget < 0 || $0 == $1
        }
        guard budget >= 0 else { return nil }
        var keptLeft = Set(left)
        var keptRight = Set(right)
        for case .remove(let offset, _, _) in changes { keptLeft.remove(left[offset]) }
        for case .insert(let offset, _, _) in changes { keptRight.remove(right[offset]) }
        var hunks = [Hunk]()
        var next = (0, 0)
        for kept in zip(keptLeft.sorted() + [old.count], keptRight.sorted() + [new.count]) {
            if kept != next { hunks.append(Hunk(old: next.0..<kept.0, new: next.1..<kept.1)) }
            next = (kept.0 + 1, kept.1 + 1)
        }
        return hunks
    }

    /// Pairs each edited element with its old form, so that the pairs have the most in common. An element that was removed
    /// or inserted has no partner. Nil if there are too many.
    func pairs(likeness: (Int, Int) -> Int) -> [(old: Int?, new: Int?)]? {
        guard old.count * new.count <= 250_000 else { return nil }
        // The best total for the last so many elements of each side.
        var best = Array(repeating: Array(repeating: 0, count: new.count + 1), count: old.count + 1)
        for (row, one) in old.reversed().enumerated() {
            for (column, other) in new.reversed().enumerated() {
                best[row + 1][column + 1] = max(
                    best[row][column] + likeness(one, other), best[row][column + 1], best[row + 1][column])
            }
        }
        var old = old
        var new = new
        var pairs = [(old: Int?, new: Int?)]()
        while !old.isEmpty || !new.isEmpty {
            let total = best[old.count][new.count]
            let isRemoved = !old.isEmpty && best[old.count - 1][new.count] == total
            let isInserted = !isRemoved && best[old.count][new.count - 1] == total
            pairs.append((isInserted ? nil : old.first, isRemoved ? nil : new.first))
            old = old.dropFirst(isInserted ? 0 : 1)
            new = new.dropFirst(isRemoved ? 0 : 1)
        }
        return pairs
    }
}
