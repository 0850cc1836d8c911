import EtcdClient
import EtcdSandbox
import KubernetesObjects
import PlaybookRecord
import TestSupport
import Testing

extension OnRealClusters {
    @Suite("Objects of Kubernetes that are brought back", .cluster(.one))
    struct RestoredKubernetes {
        private let folder: TemporaryFolder

        init() throws { folder = try TemporaryFolder(prefix: "etcd-sandbox-objects") }

        /// Writes the recorded objects, takes a snapshot, and deletes them.
        private func onDeletedObjects(
            _ body: (PlaybookSession, _ step: (String) -> String) async throws -> Void
        ) async throws {
            try await TestCluster.alone(.lane) { _ in
                try await OnRealClusters.onCluster(of: .lane) { session in
                    let snapshot = folder.file("objects.db")
                    let taken = try await session.run(
                        """
                        - {action: import, with: {from: \(RecordedObjects.path)}}
                        - {action: snapshot, with: {to: \(snapshot)}}
                        - {action: delete, with: {prefix: /registry/}}
                        """)
                    #expect(taken.verdict == .done, "\(taken.problems)")
                    try await body(session) { keys in
                        "- {action: restore-keys, with: {from: \(snapshot), \(keys)}}"
                    }
                    try await session.client.delete(DeleteRequest(.prefix("/registry/")))
                }
            }
        }

        private static func put(_ name: String, _ value: [UInt8], _ session: PlaybookSession) async throws {
            guard case .object(let name)? = KubernetesChoice(name) else { return }
            try await session.client.put(PutRequest(key: name.key, value: value))
        }

        @Test("All come back with the same bytes, except for one that was being deleted")
        func all() async throws {
            try await onDeletedObjects { session, step in
                let record = try await session.run(step("prefix: /registry/"))
                #expect(record.verdict == .done, "\(record.problems)")
                let notes = record.steps[0].notes.texts.joined(separator: "\n")
                #expect(
                    notes.contains("left out: configmap shop/fin: the object was already being deleted"), "\(notes)")
                #expect(notes.contains("registers the addresses and node ports"), "\(notes)")
                let found = try await session.client.get(GetRequest(.prefix("/registry/"))).keyValues
                let expected = try RecordedObjects.pairs().filter { $0.0 != "configmap shop/fin" }
                #expect(found.count == expected.count)
                for pair in found {
                    let name = KubernetesName(key: pair.key)?.description
                    #expect(expected.contains { $0.0 == name && $0.1 == pair.value }, "\(pair.keyText)")
                }
            }
        }

        @Test("An object whose owner is gone or was created again is refused, and written next to its owner")
        func owners() async throws {
            try await onDeletedObjects { session, step in
                let owned = "/registry/configmaps/shop/owned"
                let gone = try await session.run(step("key: \(owned)"))
                #expect(
                    gone.verdict == .refused && gone.problems.contains("deployment shop/web is gone"),
                    "\(gone.problems)")
                let deployment = try #require(try RecordedObjects.pairs().first { $0.0 == "deployment shop/web" }?.1)
                let uid = Array(try #require(KubernetesObject(deployment)).uid.utf8)
                let place = try #require(deployment.indices.first { deployment[$0...].starts(with: uid) })
                var other = deployment
                other[place] = other[place] == UInt8(ascii: "0") ? UInt8(ascii: "1") : UInt8(ascii: "0")
                try await Self.put("deployment shop/web", other, session)
                let replaced = try await session.run(step("key: \(owned)"))
                #expect(replaced.problems.contains("was created again since then"), "\(replaced.problems)")
                try await session.client.delete(DeleteRequest(.prefix("/registry/deployments/")))
                let both = try await session.run(step("keys: [\(owned), /registry/deployments/shop/web]"))
                #expect(both.output("written") == .integer(2), "\(both.problems)")
                #expect(both.steps[0].notes.contains { $0.contains("namespace shop does not exist") })
            }
        }

        @Test("A Service whose address or port another one has now is refused")
        func services() async throws {
            try await onDeletedObjects { session, step in
                let service = try #require(try RecordedObjects.pairs().first { $0.0 == "service shop/web" }?.1)
                try await Self.put("service shop/other", service, session)
                let refused = try await session.run(step("key: /registry/services/specs/shop/web"))
                #expect(
                    refused.problems.contains("10.96.33.44 belongs to service shop/other now"), "\(refused.problems)")
            }
        }
    }
}
