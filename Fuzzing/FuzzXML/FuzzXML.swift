import Driver
import ObjectStorage

// A page of a listing. The other responses of a store are read by the same code.

@main
struct FuzzXML: FuzzTarget {
    static func look(at bytes: [UInt8]) {
        var listing = ObjectListing(of: "bucket")
        guard let token = try? listing.add(bytes, after: nil) else { return }
        precondition((try? listing.add(bytes, after: token)) == nil, "the same page must not be asked for again")
    }
}
