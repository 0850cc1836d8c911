import Digests
import ObjectStorage
import Testing

/// The values that Amazon publishes for its signature, and known digests.
@Suite("Signatures")
struct SignatureTests {
    private static let signer = RequestSigner(
        keys: AccessKeys(id: "AKIAIOSFODNN7EXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"),
        region: "us-east-1")
    private static let empty = SHA256Hasher.hash([]).hexadecimal

    @Test(
        "The published requests have the published signatures",
        arguments: [
            (
                "GET", "/", [("lifecycle", "")], [], "",
                "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"
            ),
            (
                "GET", "/", [("prefix", "J"), ("max-keys", "2")], [], "",
                "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
            ),
            (
                "GET", "/test.txt", [], [("range", "bytes=0-9")], "",
                "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"
            ),
            (
                "PUT", "/test%24file.text", [],
                [("date", "Fri, 24 May 2013 00:00:00 GMT"), ("x-amz-storage-class", "REDUCED_REDUNDANCY")],
                "Welcome to Amazon S3.", "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"
            ),
        ] as [(String, String, [(String, String)], [(String, String)], String, String)])
    func published(
        method: String, path: String, query: [(String, String)], fields: [(String, String)], body: String,
        signature: String
    ) {
        let digest = SHA256Hasher.hash(Array(body.utf8)).hexadecimal
        let own = [
            ("host", "examplebucket.s3.amazonaws.com"), ("x-amz-date", "20130524T000000Z"),
            ("x-amz-content-sha256", digest),
        ]
        let request = RequestSigner.Request(
            method: method, path: path, query: query.map { ($0.0, $0.1) }, fields: (fields + own).map { ($0.0, $0.1) },
            bodyDigest: digest)
        #expect(Self.signer.authorization(request, at: "20130524T000000Z").hasSuffix("Signature=\(signature)"))
    }

    @Test("Digests and texts are those of the standards")
    func digests() {
        #expect(MD5.hash(Array("abc".utf8)).hexadecimal == "900150983cd24fb0d6963f7d28e17f72")
        #expect(MD5.hash([UInt8](repeating: 97, count: 119)).hexadecimal == "8a7bd0732ed6a28ce75f6dabc90e1613")
        // RFC 4231, cases 2 and 6.
        #expect(
            HMACSHA256.hash(Array("what do ya want for nothing?".utf8), key: Array("Jefe".utf8)).hexadecimal
                == "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
        let text = Array("Test Using Larger Than Block-Size Key - Hash Key First".utf8)
        #expect(
            HMACSHA256.hash(text, key: [UInt8](repeating: 0xAA, count: 131)).hexadecimal
                == "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54")
    }
}
