package import ClusterObservation
package import ClusterReading
import EtcdClient
import PlaybookRecord

/// What a downgrade must know.
extension ClusterReader {
    /// The minor version on which the members have agreed, such as `3.5`; nil if no member shows it.
    package func agreedVersion(in view: ClusterView) async -> String? {
        for member in [view.leader].compactMap(\.self) + view.members {
            guard let endpoint = member.endpoint,
                let versions = try? await client.serverVersions(of: endpoint, options: .page(within: .seconds(3)))
            else { continue }
            return TargetRelease(minorOf: versions.cluster)?.line
        }
        return nil
    }

    /// Whether the servers would accept a downgrade to this minor version. Changes nothing.
    package func validateDowngrade(to target: TargetRelease) async throws(StepFailure) {
        _ = try await reading { () async throws(EtcdError) in
            try await client.downgrade(.validate("\(target.line).0"))
        }
    }

    /// The minor version that a downgrade in progress leads to; nil if there is none.
    ///
    /// Members show it in Status since 3.6. Those of 3.5 only reject another downgrade in the meantime.
    package func downgradeTarget(in view: ClusterView) async throws(StepFailure) -> String? {
        if let target = view.downgradeTarget { return target }
        guard let version = view.version.flatMap({ TargetRelease(minorOf: $0) }), version.line == "3.5",
            let previous = version.previous, let target = TargetRelease(previous)
        else { return nil }
        do throws(StepFailure) {
            try await validateDowngrade(to: target)
            return nil
        } catch {
            guard error.code == .downgradeInProcess else { throw error }
            return previous
        }
    }
}

extension ClusterView {
    /// The minor version that a downgrade in progress leads to, as Status shows it since 3.6; nil if none shows one.
    package var downgradeTarget: String? {
        members.lazy.compactMap { $0.status?.downgradeTarget }.compactMap { TargetRelease(minorOf: $0)?.line }.first
    }
}
