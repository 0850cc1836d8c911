import EtcdClient
import PlaybookJobs
import PlaybookLanguage

/// The changes of keys and leases in the form for scripts. No guard applies to them, and only a plain request does what
/// etcdctl does: it needs no permission to read, and cannot lose a race against another writer.
struct DirectWrite {
    let direct: DirectRead
    var client: EtcdClient { direct.client }

    init(_ direct: DirectRead) { self.direct = direct }

    func put(_ request: PutRequest) async throws {
        let response = try await client.put(request)
        try direct.show(["OK"], ["header": response.header.json, "prev_kv": response.previous?.json])
        try show([response.previous].compactMap(\.self))
    }

    func delete(_ range: KeyRange, showingPrevious: Bool) async throws {
        var request = DeleteRequest(range)
        request.returnsPrevious = showingPrevious
        let response = try await client.delete(request)
        try direct.show(
            ["\(response.deleted)"],
            [
                "header": response.header.json, "deleted": .whole(response.deleted),
                "prev_kvs": .array(response.previous.map(\.json)),
            ])
        try show(response.previous)
    }

    func grantLease(seconds: Int64) async throws {
        let lease = try await client.leaseGrant(ttl: seconds)
        try direct.show(
            ["lease \(EtcdctlText.lease(lease.id)) granted with TTL(\(lease.ttl)s)"], lease.header,
            ["ID": .whole(lease.id), "TTL": .whole(lease.ttl), "Error": .string("")])
    }

    func revokeLease(_ id: Int64) async throws {
        let header = try await client.leaseRevoke(id)
        try direct.show(["lease \(EtcdctlText.lease(id)) revoked"], ["header": header.json])
    }

    private func show(_ pairs: [KeyValue]) throws {
        var printer = direct.printer
        for pair in pairs where printer.format == .simple { printer.add(pair) }
        try printer.flush()
    }
}
