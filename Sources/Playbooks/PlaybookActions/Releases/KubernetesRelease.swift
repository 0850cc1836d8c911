package import ClusterObservation
import PlaybookEngine
package import PlaybookRecord

/// A minor version of Kubernetes, and the etcd that belongs to it.
package struct KubernetesRelease: Sendable, Hashable {
    /// `1.36`.
    package let name: String
    /// The release that kubeadm installs with it.
    let etcd: TargetRelease
    /// The distribution that installs etcd by itself; nil for kubeadm, and if it is unknown.
    package var distribution: String?

    /// Reads `1.36`, `1.36.2`, `v1.36.2` or `v1.36.2+k3s1`; nil for other texts, and for versions that are not known here.
    package init?(_ text: String) {
        let version = text.prefix { $0 != "+" && $0 != "-" }
        let parts = version.dropFirst(text.hasPrefix("v") ? 1 : 0).split(
            separator: ".", omittingEmptySubsequences: false)
        let numbers = parts.compactMap { UInt16($0) }
        guard (2...3).contains(parts.count), numbers.count == parts.count, parts[0] == "1" else { return nil }
        let name = "1.\(parts[1])"
        let patch = numbers.dropFirst(2).first ?? .max
        let early = Self.earlyReleases[name].flatMap { patch < $0.beforePatch ? $0.etcd : nil }
        guard let etcd = (early ?? Self.releases[name]).flatMap({ TargetRelease($0) }) else { return nil }
        self.name = name
        self.etcd = etcd
        distribution = ["k3s", "rke2", "k0s"].first { text.contains("+\($0)") || text.contains("-\($0)") }
    }

    /// The versions that are known here, in words.
    package static let known = "1.31 to 1.37"

    /// `SupportedEtcdVersion` of kubeadm, in the first release of each version that has it.
    private static let releases = [
        "1.31": "3.5.24", "1.32": "3.5.24", "1.33": "3.5.24", "1.34": "3.6.5", "1.35": "3.6.6", "1.36": "3.6.8",
        "1.37": "3.7.0",
    ]

    /// What the first patch releases had instead.
    private static let earlyReleases: [String: (etcd: String, beforePatch: UInt16)] = [
        "1.31": ("3.5.15", 14), "1.32": ("3.5.16", 10), "1.33": ("3.5.21", 6), "1.34": ("3.6.4", 2),
    ]

    /// The etcd that the members must be able to run. A newer minor version than that of kubeadm remains.
    package func target(for view: ClusterView) -> TargetRelease? {
        let newest = versions(view).last.flatMap { TargetRelease(minorOf: $0) }
        return newest.flatMap { $0.minor > etcd.minor ? $0 : nil } ?? TargetRelease(etcd.line)
    }

    /// What has to be upgraded, in this order.
    package func upgrade(of view: ClusterView) -> KubernetesUpgrade {
        var order: [String] = []
        if distribution == nil, let oldest = versions(view).first, var release = TargetRelease(minorOf: oldest) {
            while release.major == etcd.major, let next = release.next, next.minor <= etcd.minor {
                if order.isEmpty, next.neededBefore.map({ ServerVersion.isOlder(oldest, $0) }) == true {
                    order.append("etcd \(release.recommended)")
                }
                order.append("etcd \(next.recommended)")
                release = next
            }
            if order.isEmpty, ServerVersion.isOlder(oldest, "\(etcd)") { order.append("etcd \(release.recommended)") }
        }
        var upgrade = KubernetesUpgrade(release: name, etcd: "\(etcd)", order: order + ["Kubernetes \(name)"])
        upgrade.distribution = distribution
        return upgrade
    }

    private func versions(_ view: ClusterView) -> [String] {
        view.members.compactMap(\.version).sorted(by: ServerVersion.isOlder)
    }
}

extension TargetRelease {
    /// The next minor version.
    fileprivate var next: TargetRelease? { TargetRelease("\(major).\(minor + 1)") }
}
