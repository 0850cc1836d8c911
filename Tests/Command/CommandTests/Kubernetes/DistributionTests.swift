import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

/// What docs/tasks/kubernetes.md and docs/tasks/kubernetes-restore.md promise, on the nodes of each distribution.
@Suite("Distributions of Kubernetes", .needsServers)
struct DistributionTests {
    @Test("The commands work on one node", .startsProcesses, arguments: [KubernetesDistribution.k3s, .openshift])
    func oneNode(_ distribution: KubernetesDistribution) async throws { try await commands(distribution, nodes: 1) }

    @Test(
        "The commands work on each distribution", .startsProcesses, arguments: KubernetesDistribution.allCases, [1, 3])
    func atLength(_ distribution: KubernetesDistribution, nodes: Int) async throws {
        try await commands(distribution, nodes: nodes)
    }

    private func commands(_ distribution: KubernetesDistribution, nodes: Int) async throws {
        try await ControlPlane.with(distribution, nodes: nodes) { plane in
            let node = plane.nodes[0]
            try await plane.fragment()
            let health = try await plane.patiently("etcd-playbook health", on: node)
            health.expect(0, "Using the etcd of \(distribution.rawValue) on this host", "Health: OK", "quota 2GiB")

            // On k0s all nodes run it, at the same time.
            try await plane.weekly(on: distribution == .k0s ? plane.nodes : [node])
            for node in plane.nodes {
                let size = try await plane.client(node) { try await $0.status(of: $0.endpoints[0]).dbSize }
                #expect(size < 1 << 20, "\(node.name) is defragmented")
            }

            try await plane.client(node) { _ = try await $0.delete(DeleteRequest(key: plane.secret)) }
            (try await plane.run("etcd-playbook undelete secret shop/database --yes --context this-node", on: node))
                .expect(0)
            #expect(try await plane.value(on: node) == "first")
            let restore = "etcd-playbook snapshot restore /var/backups/etcd --data-dir /var/new --format json"
            let restored = try await plane.run(restore + " --initial-cluster \([node].initialCluster)", on: node)
            #expect(restored.code == 0 && restored.output.contains(/evision": \d{10}/), "it is raised: \(restored)")
            (try await plane.run("etcd-playbook usage /var/backups/etcd --prefix 'namespace shop'", on: node))
                .expect(0, "\(distribution.prefix)/secrets/shop/database")

            let upgrade = try await plane.patiently("etcd-playbook check-upgrade --kubernetes v1.33.6", on: node)
            upgrade.expect(0, distribution.bringsEtcd ? "ships its own etcd" : "comes with etcd 3.5.24")
        }
    }

    @Test("On k0s, check-health fails for a member that is dead", .startsProcesses)
    func deadOnK0sAtLength() async throws {
        try await ControlPlane.with(.k0s, nodes: 3) { plane in
            await plane.stop([plane.nodes[2]])
            try plane.folder.playbook("check", "  - action: check-health")
            try await eventually("the cluster has a leader, and knows of the loss") {
                let ended = try await plane.run("etcd-playbook run check.yaml --context this-node", on: plane.nodes[0])
                try #require(ended.code != 0, "\(ended)")
                return ended.output.contains("back first; diagnose looks for the cause")
            }
        }
    }

    @Test("If the member of the node is down, the backup is taken from another one", .startsProcesses)
    func localMemberDown() async throws {
        try await ControlPlane.with(.kubeadm, nodes: 3) { plane in
            let first = plane.nodes[0]
            let last = plane.nodes[2]
            let save = "etcd-playbook snapshot save /var/backup.db --context this-node"
            let shown = try await plane.run("etcd-playbook context show this-node", on: last)
            #expect(shown.code == 0 && !shown.output.contains(first.address), "\(shown)")
            // The files of the first node name no others; its data does.
            await plane.stop([first])
            (try await plane.run(save, on: first)).expect(0, last.address)
            try await plane.start([first])
            // The last one has lost its data, and its files name the others.
            await plane.stop([last])
            (try await plane.run("rm -r /var/lib/etcd\n" + save, on: last)).expect(0, first.address)
        }
    }

    @Test("If the member of the node is blocked, backups and health use the others", .startsProcesses)
    func localMemberBlocked() async throws {
        try await ControlPlane.with(.kubeadm, nodes: 3) { plane in
            // The files of the first node name no others, and its member holds the lock of its database.
            let first = plane.nodes[0]
            try await plane.blocking(first) {
                try await eventually("the others have a leader") {
                    let write = try? await plane.client(plane.nodes[2]) {
                        try await $0.put(PutRequest(key: "a", value: "b"), options: .timeout(.seconds(2)))
                    }
                    return write != nil
                }
                let save = "etcd-playbook snapshot save /var/backup.db --context this-node"
                (try await plane.run(save, on: first)).expect(0, "saved 1 file")
                (try await plane.run("etcd-playbook health", on: first)).expect(1, "2 of 3 members healthy")
            }
        }
    }

    @Test("The weekly playbook sends a message before the quota is reached, and fails only if asked", .startsProcesses)
    func quota() async throws {
        let hook = try WebhookStub()
        // A node has its own /var, so it would not find a checkout there.
        let folder = try PlaybookFolder()
        try FileManager.default.copyItem(
            atPath: "\(DocumentedPage.root)/playbooks/kubeadm-weekly.yaml", toPath: folder.file("weekly.yaml"))
        try await ControlPlane.with(.k3s, nodes: 1, flags: ["quota-backend-bytes": "\(8 << 20)"]) { plane in
            let node = plane.nodes[0]
            let weekly =
                "etcd-playbook run \(folder.file("weekly.yaml")) --context this-node "
                + "--set notify=\(hook.url) --set backups=/var/"
            (try await plane.run(weekly + "a --set max_quota_usage=80%", on: node)).expect(0)
            #expect(hook.calls.isEmpty)
            try await plane.client(node) { client in
                var number = 0
                while try await client.status(of: client.endpoints[0]).dbSize < 6_800_000 {
                    number += 1
                    try await client.put(PutRequest(key: "\(number)", value: String(repeating: "x", count: 100_000)))
                    // A hash makes the member write its database, so that the size is current.
                    _ = try await client.hashKV(of: client.endpoints[0], revision: 0)
                }
            }
            (try await plane.run(weekly + "b", on: node)).expect(0, "quota is used on n1")
            #expect(hook.calls.count == 1 && hook.calls.allSatisfy { $0.body.contains("quota-nearly-full") })
            let closed = try ClosedPort()
            (try await plane.run(weekly.replacing(hook.url, with: closed.url) + "d", on: node)).expect(
                0, "cannot send the message")
            (try await plane.run(weekly + "c --set max_quota_usage=80%", on: node)).expect(1, "max_quota_usage")
        }
    }

    @Test("The commands of the page restore on replaced hosts, without data, and on the last node", .startsProcesses)
    func restoreAtLength() async throws {
        let page = try DocumentedPage("kubernetes-restore.md").text
        let write = try #require(page.firstMatch(of: /etcd-playbook snapshot restore \S+ (--data-dir \S+)/)).1
        let replace = String(try #require(page.firstMatch(of: /(?s)3\. Replace the data.*?```shell\n(.*?)```/)).1)
        let backups = try PlaybookFolder()
        let backup = backups.file("old.db")
        func restore(_ source: String, _ flags: String, on nodes: [ControlPlaneNode], _ plane: ControlPlane)
            async throws
        {
            for node in nodes {
                let named = flags.replacing("NODE", with: node.name)
                (try await plane.run("etcd-playbook snapshot restore '\(source)' \(write) \(named)", on: node)).expect(
                    0)
                (try await plane.run(replace + "rmdir /var/lib/etcd-new", on: node)).expect(0)
            }
            try await plane.start(nodes)
            for node in nodes { #expect(try await plane.value(on: node) == "first") }
            let health = try await plane.run("etcd-playbook health", on: nodes[0])
            health.expect(0, "\(nodes.count) of \(nodes.count) member")
        }
        let several =
            "--name NODE --bump-revision auto --initial-cluster-token restored-\(Int(Date.now.timeIntervalSince1970 * 1e6))"
        try await ControlPlane.with(.kubeadm, nodes: 3) { plane in
            try await plane.fragment()
            (try await plane.run("etcd-playbook snapshot save '\(backup)' --context this-node", on: plane.nodes[0]))
                .expect(0)
            await plane.stop(plane.nodes)
            for node in plane.nodes { (try await plane.run("rm -r /var/lib/etcd", on: node)).expect(0) }
            try await restore(backup, several, on: plane.nodes, plane)
        }
        try await ControlPlane.with(.kubeadm, nodes: 3) { plane in
            await plane.stop(plane.nodes)
            try await restore(
                backup, several + " --initial-cluster \(plane.nodes.initialCluster)", on: plane.nodes, plane)
            await plane.stop(plane.nodes)
            let left = plane.nodes[1]
            // The old folders have the second in their names.
            (try await plane.run("rm -r /var/lib/etcd-old-*", on: left)).expect(0)
            try await restore(
                plane.folder.file("\(left.name)/var/lib/etcd"), "--initial-cluster \([left].initialCluster)",
                on: [left], plane)
        }
    }
}

extension ControlPlane {
    fileprivate var secret: String { "\(distribution.prefix)/secrets/shop/database" }

    fileprivate func value(on node: ControlPlaneNode) async throws -> String? {
        try await client(node) { try await $0.get(GetRequest(key: secret)).keyValues.first?.valueText }
    }

    /// Writes a Secret, and leaves some free space in the database of each member.
    fileprivate func fragment() async throws {
        try await client(nodes[0]) { [self] client in
            for number in 0..<10 {
                try await client.put(PutRequest(key: "old/\(number)", value: String(repeating: "x", count: 300_000)))
            }
            _ = try await client.delete(DeleteRequest(.prefix("old/")))
            try await client.put(PutRequest(key: "\(distribution.prefix)/namespaces/shop", value: "shop"))
            let revision = try await client.put(PutRequest(key: secret, value: "first")).header.revision
            _ = try await client.compact(CompactRequest(revision: revision, physical: true))
        }
        for node in nodes {
            try await eventually("\(node.name) has free space", every: .milliseconds(100)) {
                try await client(node) { client in
                    // Space counts as free only after further writes.
                    try await client.put(PutRequest(key: "tick", value: ""))
                    return try await client.status(of: client.endpoints[0]).dbSizeInUse < 500_000
                }
            }
        }
    }

    /// Runs a command. On k0s it must count the messages of the other members, for which a busy machine can be too
    /// irregular: then it fails, and is tried again.
    fileprivate func patiently(_ line: String, on node: ControlPlaneNode) async throws -> Ended {
        for _ in 0..<(distribution == .k0s ? 4 : 0) {
            let ended = try await run(line, on: node)
            if ended.code == 0 { return ended }
        }
        return try await run(line, on: node)
    }

    /// Runs the documented line of cron.
    fileprivate func weekly(on some: [ControlPlaneNode]) async throws {
        let page = try DocumentedPage("kubernetes.md").text
        let line = try #require(page.firstMatch(of: /PATH=\/usr\/local\/bin:\/usr\/bin\S*\n30 2 \* \* 0 root (.*)/)).1
        let text = try String(contentsOfFile: "\(DocumentedPage.root)/playbooks/kubeadm-weekly.yaml", encoding: .utf8)
        let command = line + " --set backups=/var/backups/etcd --set min_reclaim=1MiB"
        try await withThrowingTaskGroup(of: Ended.self) { group in
            for node in some {
                try folder.write(text, to: "\(node.name)/etc/etcd-playbook/kubeadm-weekly.yaml")
                group.addTask { try await self.patiently(String(command), on: node) }
            }
            for try await ended in group { ended.expect(0) }
        }
    }
}
