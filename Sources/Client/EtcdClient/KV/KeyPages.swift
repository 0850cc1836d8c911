extension EtcdClient {
    /// Reads the keys that begin with `prefix` in pages, all at the same revision.
    ///
    /// ```swift
    /// for try await page in client.pages(prefix: "orders/", size: 500) {
    ///     for pair in page { print(pair.keyText) }
    /// }
    /// ```
    ///
    /// There is at least one page; it is empty if there are no keys. The revision in the header of each page is the one
    /// that is read, so a watch can start at the next. If it is compacted in the meantime, the sequence throws `compacted`.
    /// A page that exceeds ``EtcdConfiguration/maxCallRecvMsgSize`` is read with several requests.
    ///
    /// - Parameters:
    ///   - prefix: The beginning of the keys; empty for all keys.
    ///   - size: The largest number of pairs in a page.
    ///   - options: Time limit and endpoint of each request.
    public func pages(prefix: some EtcdBytes, size: Int = 1000, options: CallOptions = .default) -> KeyPages {
        KeyPages(self, .prefix(prefix.etcdBytes), size: size, options: options)
    }
}

/// Pages of keys. The `count` of a page is the number of its own pairs.
public struct KeyPages: AsyncSequence, Sendable {
    private let client: EtcdClient
    private let range: KeyRange
    private let revision: Int64
    private let size: Int
    private let options: CallOptions

    /// - Parameter revision: the revision to read; 0 for the current one.
    package init(
        _ client: EtcdClient, _ range: KeyRange, revision: Int64 = 0, size: Int, options: CallOptions = .default
    ) {
        self.client = client
        self.range = range
        self.revision = revision
        self.size = size > 0 ? size : 1
        self.options = options
    }

    /// Begins with the first page.
    public func makeAsyncIterator() -> Iterator {
        Iterator(
            client: client, size: size, options: options,
            pages: RangePages(range, revision: revision, limit: Int64(clamping: size)))
    }

    /// Reads page after page.
    public struct Iterator: AsyncIteratorProtocol, Sendable {
        fileprivate let client: EtcdClient
        fileprivate let size: Int
        fileprivate let options: CallOptions
        fileprivate var pages: RangePages
        private var header = ResponseHeader()
        /// Pairs that have been read and not returned yet.
        private var read: [KeyValue] = []
        private var isOver = false

        fileprivate init(client: EtcdClient, size: Int, options: CallOptions, pages: RangePages) {
            self.client = client
            self.size = size
            self.options = options
            self.pages = pages
        }

        /// The next page; nil after the last.
        public mutating func next() async throws(EtcdError) -> GetResponse? {
            guard !isOver else { return nil }
            // Read one pair more than the page has, which shows whether there are others.
            while read.count <= size, let response = try await client.getPage(of: &pages, options) {
                header = response.header
                read += pages.take(response)
            }
            let page = Array(read.prefix(size))
            read.removeFirst(page.count)
            isOver = read.isEmpty
            header.revision = pages.revision
            return GetResponse(header: header, keyValues: page, more: !isOver, count: Int64(page.count))
        }

        /// The next page; nil after the last.
        public mutating func next(isolation: isolated (any Actor)?) async throws(EtcdError) -> GetResponse? {
            try await next()
        }
    }
}

/// Reads a range in pages, in a time that grows with the number of its keys.
///
/// For each request, etcd counts all keys up to the end of the requested range, whatever the limit is. If each page asked
/// for the whole rest of a range, the time would grow with the square of its size. So a request ends where, from the
/// distances of earlier keys, about one page of keys is expected. A wrong estimate costs a further request and never a key.
package struct RangePages: Sendable {
    /// The revision that is read; 0 before the first response if it is the newest one.
    package private(set) var revision: Int64
    /// The next key that can be there; nil after the last page.
    private var start: [UInt8]?
    /// Where the next request ends.
    private var stop: [UInt8]
    private let range: KeyRange
    private var limit: Int64
    /// The size in bytes that pages should have; nil if each page may have `limit` keys.
    private let targetBytes: Int?
    private var density = KeyDensity()
    /// How many keys the request should find; nil before the first response.
    private var expected: Double?

    /// Pages of at most `limit` keys.
    package init(_ range: KeyRange, revision: Int64 = 0, limit: Int64) {
        self.init(range, revision: revision, limit: limit, targetBytes: nil)
    }

    /// Pages of about this size.
    package init(_ range: KeyRange, revision: Int64, targetBytes: Int) {
        // The first values can be large.
        self.init(range, revision: revision, limit: 50, targetBytes: targetBytes)
    }

    private init(_ range: KeyRange, revision: Int64, limit: Int64, targetBytes: Int?) {
        self.range = range
        self.revision = revision
        self.limit = limit
        self.targetBytes = targetBytes
        start = range.key
        stop = range.rangeEnd
    }

    /// Whether the last page has been read.
    package var isOver: Bool { start == nil }

    /// The request for the next page; nil after the last one.
    package var request: GetRequest? {
        guard let start else { return nil }
        var request = GetRequest(KeyRange(key: start, rangeEnd: stop))
        request.revision = revision
        request.limit = limit
        return request
    }

    /// Learns from a sample of the keys, so that the first request need not count them all.
    package mutating func prepare(for keys: [KeyValue]) {
        guard let start, keys.count > 1 else { return }
        density.learn(keys)
        density.measure(keys)
        end(after: start)
    }

    /// Makes the next request smaller, because the response to ``request`` was too large.
    ///
    /// - Returns: false if a single key is requested already.
    package mutating func shrink() -> Bool {
        guard limit > 1 else { return false }
        limit = max(1, limit / 8)
        return true
    }

    /// Takes the response to ``request``, and returns its keys. There can be none although others follow.
    package mutating func take(_ response: GetResponse) -> [KeyValue] {
        if revision == 0 { revision = response.header.revision }
        let pairs = response.keyValues
        if response.more, let last = pairs.last?.key {
            proceed(from: last + [0], after: pairs, of: response.count)
        } else if stop == range.rangeEnd {
            start = nil
        } else {
            proceed(from: stop, after: pairs, of: response.count)
        }
        return pairs
    }

    /// - Parameter count: how many keys there are in the requested range.
    private mutating func proceed(from next: [UInt8], after pairs: [KeyValue], of count: Int64) {
        start = next
        density.learn(pairs)
        if let expected, count <= 16 * limit || pairs.count < 2 {
            density.correct(expected: expected, found: Double(count))
        } else {
            density.measure(pairs)
        }
        if !pairs.isEmpty { adaptLimit(to: pairs) }
        end(after: next)
    }

    /// Ends the next request where about a page of keys is expected.
    private mutating func end(after next: [UInt8]) {
        // A few more than fit are cheaper than a second request for the rest.
        let wanted = Double(limit) * 1.2
        let end = density.key(after: next, wanted)
        expected = wanted
        stop = next.lexicographicallyPrecedes(end) && range.contains(end) ? end : range.rangeEnd
    }

    private mutating func adaptLimit(to pairs: [KeyValue]) {
        guard let targetBytes else { return }
        let bytes = pairs.reduce(0) { $0 + $1.key.count + $1.value.count + 32 }
        // It grows slowly, because the next values can be much larger.
        limit = max(1, min(limit * 4, 16_000, Int64(targetBytes / (bytes / pairs.count))))
    }
}

/// How far the keys of a range are apart, to estimate which key follows a number of others.
///
/// Keys are compared as numbers whose digits are the bytes that occur in them: after 099 comes 100, and not 09:.
private struct KeyDensity {
    /// The bytes that occur, in their order.
    private var alphabet: [UInt8] = []
    /// The place of the first digit in a key.
    private var position = 0
    /// From one key to the next.
    private var distance = 0.0

    // Seven digits of at most 257 values fit into 64 bits.
    private static let digits = 7
    private var base: UInt64 { UInt64(alphabet.count + 1) }

    /// Takes the bytes of some of the keys.
    mutating func learn(_ pairs: [KeyValue]) {
        guard let last = pairs.last else { return }
        var bytes = Set(alphabet)
        for index in stride(from: 0, to: pairs.count, by: max(1, pairs.count / 4)) { bytes.formUnion(pairs[index].key) }
        bytes.formUnion(last.key)
        if bytes.count > alphabet.count { alphabet = bytes.sorted() }
    }

    /// Takes the distance of these keys.
    mutating func measure(_ pairs: [KeyValue]) {
        guard let first = pairs.first?.key, let last = pairs.last?.key else { return }
        // Two digits more, for the keys that follow.
        position = max(0, zip(first, last).prefix { $0 == $1 }.count - 2)
        distance = Double(number(of: last) - number(of: first)) / Double(pairs.count)
    }

    /// Adapts the distance to what a request has found. A gap between keys says little about the next ones.
    mutating func correct(expected: Double, found: Double) {
        distance = max(distance, 1 / expected) * min(max(expected / max(found, 1), 1 / 8), 8)
    }

    /// The key that is expected this number of keys after another one.
    func key(after key: [UInt8], _ count: Double) -> [UInt8] {
        var density = self
        var distance = self.distance * count
        while distance >= Double(base.power(Self.digits - 2)), density.position > 0 {
            density.position -= 1
            distance /= Double(base)
        }
        let prefix = Array(key.prefix(density.position))
        let sum = Double(density.number(of: key)) + max(1, distance)
        guard sum < Double(base.power(Self.digits)) else { return KeyRange.end(ofPrefix: prefix) }
        var rest = density.number(of: key) + UInt64(max(1, distance))
        var digits: [UInt64] = []
        for _ in 0..<Self.digits {
            // Zeros at the end stand for the end of the key.
            if rest % base > 0 || !digits.isEmpty { digits.append(max(1, rest % base)) }
            rest /= base
        }
        return prefix + digits.reversed().map { alphabet[Int($0) - 1] }
    }

    private func number(of key: [UInt8]) -> UInt64 {
        (position..<position + Self.digits).reduce(0) { number, index in
            let digit = index < key.count ? alphabet.count { $0 <= key[index] } : 0
            return number * base + UInt64(digit)
        }
    }
}

extension UInt64 {
    fileprivate func power(_ exponent: Int) -> UInt64 { (0..<exponent).reduce(1) { power, _ in power * self } }
}
