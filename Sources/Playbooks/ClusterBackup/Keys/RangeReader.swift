package import ClusterReading
package import EtcdClient

/// Reads a range in pages of a few megabytes, all at the same revision.
package struct RangeReader: Sendable {
    private var pages: RangePages
    /// Whether the next pages are read without values.
    package var keysOnly: Bool
    /// How many keys the range has; nil before the first page.
    package private(set) var count: Int64?
    /// The response header of the last page.
    package private(set) var header = ResponseHeader()

    /// The revision that is read; 0 before the first page if it is the newest.
    package var revision: Int64 { pages.revision }

    /// - Parameter revision: the revision to read; 0 for the newest.
    package init(_ range: KeyRange, revision: Int64, keysOnly: Bool = false) {
        pages = RangePages(range, revision: revision, targetBytes: Self.targetBytes)
        self.keysOnly = keysOnly
    }

    /// Reads the newest revision without values. A server still loads the values of a page, so pages stay short.
    package init(keysOf range: KeyRange) {
        pages = RangePages(range, limit: 1000)
        keysOnly = true
    }

    /// Learns from a sample of the keys, so that the first request need not count them all.
    package mutating func prepare(for keys: [KeyValue]) { pages.prepare(for: keys) }

    /// The first pairs with the pages after them; nil if there are none.
    package func first(_ cluster: any KeyReader) async throws(StepFailure) -> (pairs: [KeyValue], rest: RangeReader)? {
        var rest = self
        guard let pairs = try await rest.next(cluster) else { return nil }
        return (pairs, rest)
    }

    /// The next pairs; nil after the last.
    package mutating func next(_ cluster: any KeyReader) async throws(StepFailure) -> [KeyValue]? {
        while var request = pages.request {
            request.keysOnly = keysOnly
            // Values can be much larger than those before them.
            let maxBytes = request.limit > 1 ? 8 * Self.targetBytes : nil
            let response: GetResponse
            do throws(StepFailure) { response = try await cluster.get(request, maxBytes: maxBytes) } catch {
                guard error.code == .responseTooLarge, pages.shrink() else { throw error }
                continue
            }
            // The first request is for the whole range.
            count = count ?? response.count
            header = response.header
            let pairs = pages.take(response)
            if !pairs.isEmpty { return pairs }
        }
        return nil
    }

    private static let targetBytes = 2 << 20
}
