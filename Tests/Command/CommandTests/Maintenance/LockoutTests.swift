import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    /// The run has the certificate of the user `ops`. The judge is etcd: it lets the two certificates work, or does not.
    @Suite("The guard no-lockout", .cluster(.one, on: [.v35], security: .mutualTLS), .serialized)
    struct Lockouts {
        private static let apiServer = "kube-apiserver-etcd-client"
        private let folder: PlaybookFolder
        private var clients: [String: EtcdConfiguration] = [:]

        init() async throws {
            folder = try PlaybookFolder()
            for name in ["root", "ops", Self.apiServer] {
                let files = try await TestCluster.certificates.authority.client(commonName: name)
                var configuration = try TestCluster.current.clientConfiguration
                configuration.certFile = files.certificate
                configuration.keyFile = files.key
                clients[name] = configuration
            }
        }

        private func connected<Result: Sendable>(as user: String, _ body: (EtcdClient) async throws -> Result)
            async throws
            -> Result
        {
            try await withEtcdClient(try #require(clients[user]), body)
        }

        private func run(_ steps: String, as user: String = "ops") async throws -> Ended {
            try folder.playbook("auth", steps)
            let own = try #require(clients[user])
            return try await folder.run(
                "run", "auth.yaml", "--confirm", "auth", "--endpoints", own.endpoints[0], "--cacert",
                try TestCluster.certificates.authority.authority, "--cert", own.certFile ?? "", "--key",
                own.keyFile ?? "")
        }

        /// Leaves a cluster of Kubernetes without users.
        private func reset() async throws {
            try await connected(as: "root") { client in
                try await client.authDisable()
                for user in try await client.userList().users { try await client.userDelete(user) }
                for role in try await client.roleList().roles { try await client.roleDelete(role) }
                try await client.put("/registry/pods/default/web", "a pod")
            }
        }

        private func enable(apiServerRoles: [String]) async throws {
            try await reset()
            try await connected(as: "root") { client in
                for role in ["root", "kube", "wide"] { try await client.roleAdd(role) }
                try await client.roleGrantPermission("kube", Permission(.readWrite, .prefix("/registry/")))
                try await client.roleGrantPermission("wide", Permission(.readWrite, .prefix("/")))
                let users = ["root": ["root"], "ops": ["root"], "other": ["kube"], Self.apiServer: apiServerRoles]
                for (user, roles) in users {
                    try await client.userAddWithoutPassword(user)
                    for role in roles { try await client.userGrantRole(user, role: role) }
                }
                try await client.authEnable()
            }
        }

        private func lockedOut() async throws -> [String] {
            let administers = try await connected(as: "ops") { (try? await $0.userList()) != nil }
            // etcd checks the permissions of both branches.
            let all = Txn(
                then: [.get(GetRequest(.prefix("/registry/")))], else: [.delete(DeleteRequest(.prefix("/registry/")))])
            let serves = try await connected(as: Self.apiServer) { (try? await $0.txn(all)) != nil }
            return (administers ? [] : ["ops"]) + (serves ? [] : [Self.apiServer])
        }

        @Test("It refuses exactly the changes after which etcd rejects this run or the API server")
        func random() async throws {
            var random = SeededGenerator(seed: 64)
            func one(_ words: String...) -> String { words[Int.random(in: words.indices, using: &random)] }
            var refused = 0
            var made = 0
            var isIntact = false
            for _ in Repetitions.first(40, of: 0..<400) {
                if !isIntact {
                    try await enable(apiServerRoles: one("root", "kube", "kube wide").components(separatedBy: " "))
                }
                let user = one("ops", "other", Self.apiServer, Self.apiServer)
                let role = one("kube", "wide")
                let prefix = one("/", "/registry/", "/registry/", "/registry/pods/")
                let step = one(
                    "user-delete, with: {user: \(user)", "role-delete, with: {role: \(role)",
                    "user-revoke-role, with: {user: \(user), role: \(one("root", role))",
                    "role-revoke-permission, with: {role: \(role), prefix: \(prefix)",
                    "role-grant-permission, with: {role: \(role), \(one("read", "write", "readwrite")): {prefix: \(prefix)}"
                )
                let ended = try await run("  - {action: \(step)}}")
                #expect(try await lockedOut() == [], "\(step): \(ended)")
                isIntact = ended.code != 3
                if ended.code == 0 { made += 1 }
                guard ended.code == 3 else { continue }
                refused += 1
                ended.expect(3, "refused: ", "the lockout is intended", "even-if-locked-out")
                let forced = try await run("  - {action: \(step), even-if-locked-out: true}}", as: "root")
                #expect(try await lockedOut() != [], "\(step) was refused without need: \(forced)")
            }
            #expect(refused >= 5 && made >= 5, "\(refused) refused, \(made) made")
        }

        @Test("An administrator with a password may be removed, but not the last user who can be the API server")
        func administrator() async throws {
            for (user, code) in [("alice", 0), ("etcd-client", 3), ("client", 3)] as [(String, Int32)] {
                try await reset()
                try await connected(as: "root") { client in
                    for name in ["root", user] {
                        if ["root", "client"].contains(name) {
                            try await client.userAddWithoutPassword(name)
                        } else {
                            try await client.userAdd(name, password: CommandScene.password)
                        }
                        try await client.userGrantRole(name, role: "root")
                    }
                    try await client.authEnable()
                }
                (try await run("  - {action: user-delete, with: {user: \(user)}}", as: "root")).expect(
                    code, "locked out")
            }
        }

        @Test("API servers with prefixes of their own get roles for these prefixes")
        func tenants() async throws {
            try await reset()
            try await connected(as: "root") { client in
                try await client.delete("/registry/pods/default/web")
                for key in ["compact_rev_key", "/one/pods/default/web"] { try await client.put(key, "1") }
            }
            func bootstrap(_ kind: String) async throws -> Ended {
                try await run(
                    """
                      - action: auth-bootstrap
                        with:
                          roles: [{name: one, permissions: [{\(kind): {prefix: /one/}}]}]
                          users: [{name: root, no-password: true, roles: [root]}, {name: ops, no-password: true, roles: [one]}]
                    """, as: "root")
            }
            (try await bootstrap("read")).expect(3, "refused: ", "the lockout is intended")
            (try await bootstrap("readwrite")).expect(0)
            _ = try await connected(as: "ops") { try await $0.put("/one/pods/default/web", "2") }
            _ = try await connected(as: "root") { try await $0.delete("compact_rev_key") }
        }

        @Test("The user that it advises keeps the API server working, and root needs no password")
        func advice() async throws {
            try await reset()
            func bootstrap(_ more: String) async throws -> Ended {
                let root = "{name: root, no-password: true, roles: [root]}"
                return try await run("  - {action: auth-bootstrap, with: {users: [\(root), \(more)]}}", as: "root")
            }
            let refused = try await bootstrap("{name: backup, no-password: true}")
            refused.expect(3, "refused: ", "the lockout is intended")
            let words = (refused.output + refused.errors).split(whereSeparator: \.isWhitespace).joined(separator: " ")
            let advised = try #require(words.firstMatch(of: /declare (\{.*?\})/)).1
            (try await bootstrap("\(advised), {name: ops, no-password: true, roles: [root]}")).expect(0)
            #expect(try await connected(as: "root") { try await $0.authStatus().enabled })
            #expect(try await lockedOut() == [])
        }
    }
}
