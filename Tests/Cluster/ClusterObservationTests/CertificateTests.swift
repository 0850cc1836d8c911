import ClusterObservation
import EtcdSandbox
import PlaybookEngine
import PlaybookRecord
import TestSupport
import Testing

@Suite("When certificates expire")
struct CertificateTests {
    @Test("What is no certificate is none, wherever it is cut")
    func garbage() {
        #expect(Certificate(pem: "") == nil)
        for text in ["", "MIIB", "MIIBszCC", "////", "MIGCMIGC"] {
            #expect(Certificate(pem: "-----BEGIN CERTIFICATE-----\n\(text)\n-----END CERTIFICATE-----") == nil)
        }
    }

    @Test("A certificate that expires within 30 days is warned of, the client's too")
    func warnings() throws {
        var view = ClusterView(id: 1, members: [MemberView(id: 1, name: "m1")])
        let now = try #require(Timestamp(rfc3339: "2026-12-01T00:00:00.000Z"))
        view.members[0].certificateExpires = Timestamp(rfc3339: "2026-12-13T00:00:00.000Z")
        view.clientCertificateExpires = Timestamp(rfc3339: "2027-01-01T00:00:00.000Z")
        #expect(
            ClusterAssessment(view, at: now).warnings.map(\.text).map {
                $0.contains("the certificate of m1 (1) expires on 2026-12-13, in 12 days")
            }
                == [true])
        view.clientCertificateExpires = Timestamp(rfc3339: "2026-12-02T23:30:00.000Z")
        #expect(ClusterAssessment(view, at: now).warnings.last?.text.contains("2026-12-02, in 47 hours") == true)
        view.clientCertificateExpires = Timestamp(rfc3339: "2026-11-30T00:00:00.000Z")
        #expect(
            ClusterAssessment(view, at: now).warnings.map(\.text).last?.contains(
                "the client's certificate expired on 2026-11-30") == true)
    }
}
