/// The objects in the pages of a listing. A store decides how many pages there are, so there are limits.
package struct ObjectListing {
    /// How large a listing may be.
    package struct Limits: Sendable {
        /// Amazon's pages have 1000 objects.
        package var pages = 20_000
        /// A month of following a cluster makes half a million.
        package var objects = 5_000_000
        /// The bytes of all names and dates.
        package var bytes = 1 << 30

        package init() {}
    }

    package private(set) var entries: [Bucket.Entry] = []
    private let name: String
    private let limits: Limits
    private var (pages, bytes) = (0, 0)

    /// - Parameter name: what is listed, for messages.
    package init(of name: String, _ limits: Limits = Limits()) { (self.name, self.limits) = (name, limits) }

    /// Adds the XML of a page, and returns the token for the next one; nil if it was the last.
    ///
    /// - Parameter token: the one that asked for this page.
    package mutating func add(_ body: [UInt8], after token: String?) throws(StoreError) -> String? {
        let page = XMLPart(text: String(decoding: body, as: UTF8.self)[...])
        let new = page.elements("Contents").compactMap(Bucket.Entry.init)
        entries += new
        pages += 1
        bytes += new.reduce(0) { $0 + $1.name.utf8.count + $1.modified.utf8.count }
        guard entries.count <= limits.objects else { throw tooLarge("\(limits.objects) objects") }
        guard bytes <= limits.bytes else { throw tooLarge("\(limits.bytes) bytes of names") }
        guard page.elements("IsTruncated").first?.unescaped == "true",
            let next = page.elements("NextContinuationToken").first?.unescaped
        else { return nil }
        guard next != token else {
            throw StoreError(
                .failed, "the listing of \(name) never ends: the store sends the same page again",
                advice: "check the endpoint, and that no proxy removes the query of a request")
        }
        guard pages < limits.pages else { throw tooLarge("\(limits.pages) pages") }
        return next
    }

    private func tooLarge(_ limit: String) -> StoreError {
        StoreError(
            .failed, "the listing of \(name) exceeds the limit of \(limit)",
            advice: "keep the backups below a prefix of their own, or delete old ones")
    }
}

extension Bucket.Entry {
    /// Nil if the part has no name or size.
    init?(_ part: XMLPart) {
        guard let name = part.elements("Key").first?.unescaped.urlDecoded,
            let bytes = part.elements("Size").first.flatMap({ Int64($0.text) })
        else { return nil }
        self.init(name: name, bytes: bytes, modified: part.elements("LastModified").first?.unescaped ?? "")
    }
}
