import ObjectStorage
import Testing

@Suite("The limits of a listing")
struct ObjectListingTests {
    /// Reads pages that never end; returns the message, and how many were read.
    private func refusal(objects: Int, _ limits: ObjectListing.Limits) -> (String, Int)? {
        var listing = ObjectListing(of: "b/", limits)
        let contents = String(repeating: "<Contents><Key>0123456789</Key><Size>1</Size></Contents>", count: objects)
        var token: String?
        for number in 1...100_000 {
            let page = page(contents, "true</IsTruncated><NextContinuationToken>\(number)</NextContinuationToken>")
            do { token = try listing.add(page, after: token) } catch { return (error.message, number) }
        }
        return nil
    }

    private func page(_ contents: String, _ truncation: String) -> [UInt8] {
        Array("<ListBucketResult>\(contents)<IsTruncated>\(truncation)</ListBucketResult>".utf8)
    }

    @Test("A listing that is cut is never taken for a whole one")
    func incomplete() throws {
        let one = "<Contents><Key>a.db</Key><Size>1</Size></Contents>"
        var listing = ObjectListing(of: "b/")
        #expect(try listing.add(page(one, "true</IsTruncated>"), after: nil) == nil && listing.continuesAfter == "a.db")
        var again = listing
        #expect(throws: StoreError.self) { try again.add(page(one, "true</IsTruncated>"), after: nil) }
        _ = try listing.add(page(one.replacing("a.db", with: "b.db"), "false</IsTruncated>"), after: nil)
        #expect(listing.entries.map(\.name) == ["a.db", "b.db"] && listing.continuesAfter == nil)
        let broken = [
            page("", "true</IsTruncated>"), Array(page(one, "false</IsTruncated>").dropLast(30)),
            page("<Contents><Key>a.db</Key></Contents>", "false</IsTruncated>"), Array("<html>Log in</html>".utf8),
        ]
        for body in broken {
            var listing = ObjectListing(of: "b/")
            #expect(throws: StoreError.self) { try listing.add(body, after: nil) }
        }
    }

    @Test("Pages, objects and bytes are each limited, and the message names the limit")
    func limits() throws {
        let start = "the listing of b/ exceeds the limit of "
        var limits = ObjectListing.Limits()
        #expect(try #require(refusal(objects: 0, limits)) == (start + "20000 pages", 20_000))
        limits.objects = 100
        #expect(try #require(refusal(objects: 10, limits)) == (start + "100 objects", 11))
        limits.bytes = 500
        #expect(try #require(refusal(objects: 10, limits)) == (start + "500 bytes of names", 6))
    }
}
