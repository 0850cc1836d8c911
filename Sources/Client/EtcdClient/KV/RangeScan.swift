/// Reads all keys of a range at one revision, in pages of about the same number of bytes.
package struct RangeScan: Sendable {
    /// How many keys the range has; 0 before the first page.
    package private(set) var count = 0
    private let client: EtcdClient
    private let options: CallOptions
    private let endsAtShutdown: Bool
    private var pages: RangePages

    private static let pageBytes = 2 << 20

    /// - Parameter endsAtShutdown: whether the graceful shutdown of a service cancels a read.
    init(_ client: EtcdClient, _ range: KeyRange, _ options: CallOptions, endsAtShutdown: Bool) {
        self.client = client
        self.options = options
        self.endsAtShutdown = endsAtShutdown
        pages = RangePages(
            range, revision: 0, targetBytes: min(Self.pageBytes, client.core.settings.maxReceiveBytes / 2))
    }

    /// The revision that is read; 0 before the first page.
    package var revision: Int64 { pages.revision }

    /// The keys of the next page, which can be empty; nil after the last page.
    package mutating func next() async throws -> [KeyValue]? {
        let (response, rest) = try await client.cancellingAtShutdown(if: endsAtShutdown) { [self] in
            var rest = pages
            let response = try await client.getPage(of: &rest, options)
            return (response, rest)
        }
        guard let response else { return nil }
        let isFirst = revision == 0
        pages = rest
        let pairs = pages.take(response)
        if isFirst {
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
