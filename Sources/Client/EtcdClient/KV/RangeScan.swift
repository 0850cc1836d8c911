/// Reads all keys of a range at one revision, in pages of about the same number of bytes.
package struct RangeScan: Sendable {
    /// How many keys the range has; 0 before the first page.
    package private(set) var count = 0
    private let client: EtcdClient
    private let options: CallOptions
    private let endsAtShutdown: Bool
    private var pages: RangePages
    private var isFirst = true

    private static let pageBytes = 2 << 20

    /// - Parameters:
    ///   - revision: the revision to read; 0 for the current one.
    ///   - endsAtShutdown: whether the graceful shutdown of a service cancels a read.
    init(_ client: EtcdClient, _ range: KeyRange, at revision: Int64, _ options: CallOptions, endsAtShutdown: Bool) {
        self.client = client
        self.options = options
        self.endsAtShutdown = endsAtShutdown
        let bytes = min(Self.pageBytes, client.core.settings.maxReceiveBytes / 2)
        pages = RangePages(range, revision: revision, targetBytes: bytes)
    }

    /// The revision that is read. The current one is known after the first page.
    package var revision: Int64 { pages.revision }

    /// The keys of the next page, which can be empty; nil after the last page.
    package mutating func next() async throws -> [KeyValue]? {
        let (response, rest) = try await client.cancellingAtShutdown(if: endsAtShutdown) { [self] in
            var rest = pages
            let response = try await client.getPage(of: &rest, options)
            return (response, rest)
        }
        guard let response else { return nil }
        pages = rest
        let pairs = pages.take(response)
        if isFirst {
            isFirst = false
            count = Int(clamping: response.count)
            // The first keys are often far from the others, and then etcd would count the whole range again.
            pages.prepare(for: pairs.suffix(pairs.count / 2))
        }
        return pairs
    }
}

extension EtcdClient {
    /// Sends the next request of `pages`, and makes it smaller until the response is within the limits.
    ///
    /// - Returns: nil after the last page.
    func getPage(of pages: inout RangePages, _ options: CallOptions) async throws(EtcdError) -> GetResponse? {
        while let request = pages.request {
            do throws(EtcdError) { return try await get(request, options: options) } catch {
                guard error.mayBeAboutResponseSize, pages.shrink() else { throw error }
            }
        }
        return nil
    }
}
