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
            let page =
                "\(contents)<IsTruncated>true</IsTruncated><NextContinuationToken>\(number)</NextContinuationToken>"
            do { token = try listing.add(Array(page.utf8), after: token) } catch { return (error.message, number) }
        }
        return nil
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
