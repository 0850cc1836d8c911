import EtcdClient
import PlaybookLanguage

/// A pair to write, with the current pair; nil if the key does not exist.
struct ImportWrite: Sendable, Equatable {
    var pair: KeyFile.Pair
    var found: KeyValue?
}

/// The pairs to write, in little memory: there can be a million, and few of the keys exist.
struct ImportWrites: RandomAccessCollection, Sendable, Equatable {
    /// The pairs of the file, also those that are not written.
    private let pairs: KeyPairs
    private var positions: [Int32] = []
    /// The current pairs, by the place in the file.
    private var found: [Int32: KeyValue] = [:]
    /// The leases that replace those of the file, by the place in the file; 0 for none.
    private var leases: [Int32: Int64] = [:]
    /// Whether the keys are sorted, and the cluster has no key from the first to the last of them.
    private(set) var fillVacantRange = false

    init(of pairs: KeyPairs) { self.pairs = pairs }

    /// All pairs, for a range without keys.
    init(filling pairs: KeyPairs) {
        self.pairs = pairs
        positions = pairs.indices.map { Int32($0) }
        fillVacantRange = true
    }

    var startIndex: Int { 0 }
    var endIndex: Int { positions.count }
    /// How many of the keys exist.
    var foundCount: Int { found.count }
    /// The newest revision at which one of them was written; 0 if none exists.
    var newestFound: Int64 { found.values.lazy.map(\.modRevision).max() ?? 0 }

    subscript(index: Int) -> ImportWrite {
        var pair = pairs[Int(positions[index])]
        if pair.lease != 0, let other = leases[positions[index]] { pair.lease = other }
        return ImportWrite(pair: pair, found: found[positions[index]])
    }

    /// The leases that the file has for these keys.
    var sourceLeases: Set<Int64> {
        pairs.hasLeases ? Set(positions.lazy.map { pairs.lease(at: Int($0)) }.filter { $0 != 0 }) : []
    }

    /// Decides the lease of each key that has one in the file.
    ///
    /// - Parameter lease: returns the lease to write the key with, 0 for none; nil to leave the key out.
    mutating func chooseLeases(_ lease: (ImportWrite) -> Int64?) {
        positions = positions.filter { position in
            guard pairs.lease(at: Int(position)) != 0 else { return true }
            leases[position] = lease(ImportWrite(pair: pairs[Int(position)], found: found[position]))
            if leases[position] == nil { found[position] = nil }
            return leases[position] != nil
        }
    }

    /// Adds a pair of the file.
    ///
    /// - Parameter current: the pair that exists now; nil if there is none.
    mutating func append(_ position: Int, replacing current: KeyValue?) {
        positions.append(Int32(position))
        found[Int32(position)] = current
    }

    /// The keys between which all others are; nil if there are none.
    var firstAndLastKey: (first: [UInt8], last: [UInt8])? {
        guard var first = positions.first.map(Int.init) else { return nil }
        var last = first
        for position in positions.lazy.map(Int.init) {
            let key = pairs.key(at: position)
            if key.lexicographicallyPrecedes(pairs.key(at: first)) { first = position }
            if pairs.key(at: last).lexicographicallyPrecedes(key) { last = position }
        }
        return (Array(pairs.key(at: first)), Array(pairs.key(at: last)))
    }
}

/// What an import finds: the writes of the whole file, in numbers.
struct ImportSummary: Sendable, Equatable {
    /// How many keys are written.
    var count = 0
    /// How many of them exist with another value, and the first of these.
    var replaced = 0
    var firstReplaced: [UInt8]?
    /// The newest revision at which one of these was written.
    private(set) var newestReplaced: Int64 = 0
    /// The keys between which all others are; nil if there are none.
    private(set) var ends: (first: [UInt8], last: [UInt8])?
    /// Keys that already have their value.
    var equal: Int64 = 0
    /// Keys that keep another value.
    var kept: Int64 = 0

    /// Adds the writes of a part of the file.
    mutating func add(_ writes: ImportWrites) {
        count += writes.count
        replaced += writes.foundCount
        newestReplaced = max(newestReplaced, writes.newestFound)
        if firstReplaced == nil, writes.foundCount > 0 { firstReplaced = writes.first { $0.found != nil }?.pair.key }
        guard let more = writes.firstAndLastKey else { return }
        guard let ends else { return self.ends = more }
        self.ends = (
            ends.first.lexicographicallyPrecedes(more.first) ? ends.first : more.first,
            ends.last.lexicographicallyPrecedes(more.last) ? more.last : ends.last
        )
    }

    static func == (left: Self, right: Self) -> Bool {
        left.count == right.count && left.replaced == right.replaced && left.firstReplaced == right.firstReplaced
            && left.equal == right.equal && left.kept == right.kept
            && left.ends?.first == right.ends?.first && left.ends?.last == right.ends?.last
    }
}
