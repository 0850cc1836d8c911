import ClusterObservation
package import PlaybookRecord

/// A certificate in the files of this host's member that has expired.
package struct ExpiredCertificate: Sendable {
    /// The flag that has the file, without its dashes.
    package let flag: String
    package let path: String
    package let expired: Timestamp
    /// The name of the CA; nil if it is the member's own certificate.
    package let authority: String?

    package var isOfPeerPort: Bool { flag.hasPrefix("peer-") }
}

extension MemberSettings {
    /// The member's certificates that have expired, and their CAs that have. Those of the peer port come first.
    func expiredCertificates(at now: Timestamp = .now()) -> [ExpiredCertificate] {
        ["peer-", ""].flatMap { prefix -> [ExpiredCertificate] in
            guard let own = files.first(where: { $0.flag == prefix + "cert-file" }) else { return [] }
            let chain = ClusterObserver.certificates(in: own.path)
            guard let leaf = chain.first else { return [] }
            let trust = files.first { $0.flag == prefix + "trusted-ca-file" }
            let trusted = ClusterObserver.certificates(in: trust?.path)
            let issuers = Certificate.issuers(in: chain, upTo: trusted)
            var authorities = issuers.map { (file: own, certificate: $0) }
            if let trust, let root = (issuers.last ?? leaf).outdatedAuthority(among: trusted), root != leaf {
                authorities.append((trust, root))
            }
            let all =
                authorities.map { file, certificate in
                    ExpiredCertificate(
                        flag: file.flag, path: file.path, expired: certificate.expires, authority: certificate.name)
                } + [ExpiredCertificate(flag: own.flag, path: own.path, expired: leaf.expires, authority: nil)]
            return all.filter { $0.expired < now }
        }
    }
}
