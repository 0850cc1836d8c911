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
    /// The last name so far, if the store has more but gave no token for them.
    package private(set) var continuesAfter: String?
    private let name: String
    private let limits: Limits
    private var pages = 0
    private var bytes = 0

    /// - Parameter name: what is listed, for messages.
    package init(of name: String, _ limits: Limits = Limits()) {
        self.name = name
        self.limits = limits
    }

    /// Adds the XML of a page, and returns the token for the next one; nil if it was the last.
    ///
    /// - Parameter token: the one that asked for this page.
    package mutating func add(_ body: [UInt8], after token: String?) throws(StoreError) -> String? {
        let page = XMLPart(text: String(decoding: body, as: UTF8.self)[...])
        let listed = page.elements("Contents")
        let new = listed.compactMap(Bucket.Entry.init)
        guard page.text.contains("</ListBucketResult>") || page.text.contains(/<ListBucketResult[^>]*\/>/),
            new.count == listed.count
        else { throw incomplete("the response is not a complete object listing") }
        if let last = continuesAfter.take(), new.contains(where: { $0.name == last }) {
            throw incomplete("the server keeps sending the same page")
        }
        entries += new
        pages += 1
        bytes += new.reduce(0) { $0 + $1.name.utf8.count + $1.modified.utf8.count }
        guard entries.count <= limits.objects else { throw tooLarge("\(limits.objects) objects") }
        guard bytes <= limits.bytes else { throw tooLarge("\(limits.bytes) bytes of names") }
        guard page.elements("IsTruncated").first?.unescaped == "true" else { return nil }
        guard pages < limits.pages else { throw tooLarge("\(limits.pages) pages") }
        guard let next = page.elements("NextContinuationToken").first?.unescaped, !next.isEmpty else {
            guard let last = new.last else {
                throw incomplete("the server reports more objects, but sends no continuation token")
            }
            continuesAfter = last.name
            return nil
        }
        guard next != token else {
            throw StoreError(
                .failed, "the listing of \(name) never ends: the server keeps sending the same page",
                advice: "check the endpoint, and that no proxy strips the query string from requests")
        }
        return next
    }

    private func incomplete(_ reason: String) -> StoreError {
        StoreError(
            .failed, "the listing of \(name) is incomplete: \(reason)",
            advice: "check the endpoint and any proxy in front of it, or specify the object itself")
    }

    private func tooLarge(_ limit: String) -> StoreError {
        StoreError(
            .failed, "the listing of \(name) exceeds the limit of \(limit)",
            advice: "keep the backups under their own prefix, or delete old backups")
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
