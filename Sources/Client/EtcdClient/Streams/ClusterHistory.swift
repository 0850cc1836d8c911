/// What the responses on shared streams have shown of the cluster, to notice another one, or an older state of the same.
package struct ClusterHistory: Sendable {
    /// 0 while it is unknown; some proxies never show it.
    private var cluster: UInt64 = 0
    /// The newest revision that any response has shown.
    private var newest: Int64 = 0
    private var isFirstOfStream = true
    /// The newest known revision, if the server that responds has an older one. It may only be behind, so a linearizable
    /// read must decide.
    package private(set) var missing: Int64?

    package init() {}

    /// A stream has been opened, perhaps to another server.
    package mutating func open() {
        isFirstOfStream = true
        missing = nil
    }

    /// Takes the header of a response.
    ///
    /// - Returns: why nothing that was read before counts any more; nil if all is well.
    package mutating func take(_ header: ResponseHeader) -> EtcdError? {
        defer { newest = max(newest, header.revision) }
        if header.clusterID != 0 {
            defer { cluster = header.clusterID }
            if cluster != 0 && cluster != header.clusterID {
                newest = 0
                return .otherCluster(header.clusterID, instead: cluster)
            }
        }
        // Responses on one stream can overtake each other by a few revisions.
        if isFirstOfStream, header.revision > 0 {
            isFirstOfStream = false
            if header.revision < newest { missing = newest }
        }
        return nil
    }

    /// Takes the revision that a linearizable read has found.
    ///
    /// - Returns: why nothing that was read before counts any more; nil if the server was only behind.
    package mutating func settle(_ revision: Int64) -> EtcdError? {
        guard let missing else { return nil }
        self.missing = nil
        guard revision < missing else { return nil }
        newest = revision
        return .olderState(revision, after: missing)
    }
}

extension EtcdError {
    fileprivate static func otherCluster(_ other: UInt64, instead cluster: UInt64) -> EtcdError {
        let old = String(cluster, radix: 16)
        let new = String(other, radix: 16)
        return EtcdError(
            .otherCluster, "another cluster responds now: \(new) instead of \(old)", outcome: .refused
        ).ofRead
    }

    static func olderState(_ revision: Int64, after newer: Int64) -> EtcdError {
        EtcdError(
            .otherCluster,
            "the cluster has an older state than before, as after a restore: revision \(revision) after \(newer)",
            outcome: .refused
        ).ofRead
    }
}
