import NameService

extension EtcdConfiguration {
    /// The configuration with the endpoints from DNS for ``discoverySRV``; unchanged if that is not set.
    ///
    /// Like etcdctl, it looks up the SRV records of `_etcd-client-ssl._tcp` and `_etcd-client._tcp`, with
    /// ``discoverySRVName`` as a suffix of the service name if it is set. Endpoints with TLS are preferred. Those
    /// without TLS are used only if there are no others and no TLS setting is given, so that a missing record does not
    /// disable encryption.
    ///
    /// ``withEtcdClient(_:_:)`` calls it automatically.
    ///
    /// - Throws: `noEndpointAvailable` if none is found.
    public func discovered() async throws(EtcdError) -> EtcdConfiguration {
        guard let domain = discoverySRV, !domain.isEmpty else { return self }
        let secure = serviceName("etcd-client-ssl", domain)
        let plain = serviceName("etcd-client", domain)
        let (withTLS, without) = await withTaskGroup { group in
            group.addTask { await look(up: plain) }
            return (await look(up: secure), await group.next() ?? .success([]))
        }
        var configuration = self
        configuration.discoverySRV = nil
        configuration.discoverySRVName = nil
        if insecureTransport != true, case .success(let records) = withTLS {
            configuration.endpoints = records.map { "https://\($0.authority)" }
        } else if insecureTransport ?? !hasTLSSettings, case .success(let records) = without {
            configuration.endpoints = records.map { "http://\($0.authority)" }
        } else {
            throw EtcdError(.noEndpointAvailable, notFound((secure, withTLS), (plain, without)), outcome: .notSent)
        }
        return configuration
    }

    private func serviceName(_ service: String, _ domain: String) -> String {
        let suffix = discoverySRVName.map { $0.isEmpty ? "" : "-\($0)" } ?? ""
        return "_\(service)\(suffix)._tcp.\(domain)"
    }

    private func look(up name: String) async -> Result<[ServiceRecord], LookupFailure> {
        let seconds = (dialTimeout ?? .seconds(5)).components.seconds
        do throws(LookupFailure) {
            let timeout = Int(min(max(seconds / 2, 1), 30))
            return .success(try await ServiceLookup.records(of: name, asking: nameServer, timeout: timeout))
        } catch { return .failure(error) }
    }
}

extension ServiceRecord {
    fileprivate var authority: String { "\(target):\(port)" }
}

private typealias Answer = (name: String, result: Result<[ServiceRecord], LookupFailure>)

private func notFound(_ secure: Answer, _ plain: Answer) -> String {
    let reasons = [secure, plain].map { answer in
        switch answer.result {
        case .failure(let failure): "\(answer.name): \(failure.reason)"
        case .success: "\(answer.name): its servers are not used because of the TLS settings"
        }
    }
    return "DNS returned no endpoints: \(reasons.joined(separator: "; "))"
}
