import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension RebuildTests {
    /// The judge is a dictionary of the acknowledged writes, copied whenever a member dies or a backup is taken.
    @Test("After a random disaster, every member has the newest state that was left")
    func random() async throws {
        try await RebuildHosts.with(.threeElecting) { hosts in
            var model: [String: String] = [:]
            for seed in Repetitions.first(3, of: UInt64(1)...20) {
                var random = SeededGenerator(seed: seed)
                let members = hosts.cluster.members.shuffled(using: &random)
                try await write(&model, &random, through: members[1], hosts)
                try await hosts.save("b.db")
                let saved = model
                try await write(&model, &random, through: members[0], hosts)
                await members[0].kill()
                let behind = model
                try await write(&model, &random, through: members[1], hosts)
                #expect(try await hosts.pairs(on: members[2]) == model)
                try await hosts.destroy(keeping: 3)

                var left: [[String: String]] = []
                for (member, state) in zip(members, [behind, model, model]) {
                    switch random.number(1...4) {
                    case 1: try member.eraseData()
                    case 2: try hosts.corrupt(member)
                    default: left.append(state)
                    }
                }
                var ended = try await hosts.rebuild(hosts.initialCluster)
                if left.count > 1 {
                    ended.expect(3, "a majority of the members has intact data")
                    ended = try await hosts.rebuild(hosts.initialCluster, "even-if-repairable=true")
                } else if left.isEmpty {
                    ended.expect(3, "no host has usable data")
                    ended = try await hosts.rebuild(hosts.initialCluster, "from=b.db")
                }
                try #require(ended.code == 0, "seed \(seed): \(ended)")
                model = left.last ?? saved
                for member in members {
                    try #require(try await hosts.pairs(on: member) == model, "seed \(seed), \(member.name): \(ended)")
                }
            }
        }
    }

    /// Each write may be repeated, so an election does not disturb the model.
    private func write(
        _ model: inout [String: String], _ random: inout SeededGenerator, through member: ClusterMember,
        _ hosts: RebuildHosts
    ) async throws {
        var configuration = EtcdConfiguration(endpoints: [member.clientURL])
        configuration.requestTimeout = .seconds(10)
        let changes = (0...random.number(1...30)).map { _ in
            (key: "key-\(random.number(1...12))", value: random.once(in: 4) ? nil : "\(random.next())")
        }
        for (key, value) in changes { model[key] = value }
        try await withEtcdClient(configuration) { client in
            for (key, value) in changes {
                try await eventually("\(key) is written") {
                    if let value { return (try? await client.put(key, value)) != nil }
                    return (try? await client.delete(key)) != nil
                }
            }
        }
    }
}
