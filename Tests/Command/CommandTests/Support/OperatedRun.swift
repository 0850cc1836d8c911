import EtcdSandbox
import Foundation
import TestSupport
import Testing

/// A run of a playbook that asks an operator to restart the members, which the test does.
struct OperatedRun {
    let cluster: EtcdCluster
    /// The flags for the inputs.
    let inputs: [String]
    /// The flags for the connection.
    let connection: [String]
    let environment: [String: String]
    private let folder: TemporaryFolder

    init(_ name: String, _ inputs: [String], on cluster: EtcdCluster, flags: [String] = []) throws {
        self.cluster = cluster
        folder = try TemporaryFolder(prefix: name)
        self.inputs = inputs.flatMap { ["--set", $0] }
        connection = flags
        environment = [
            "ETCDCTL_ENDPOINTS": cluster.endpoints.joined(separator: ","), "XDG_STATE_HOME": folder.file("state"),
        ]
    }

    func start(_ arguments: [String]) async throws -> BuiltCommand {
        try await BuiltCommand.start(all(arguments), environment: environment, folder: folder.path)
    }

    func command(_ arguments: [String]) async throws -> ToolRun {
        try await BuiltCommand.run(all(arguments), environment: environment, folder: folder.path, within: .seconds(240))
    }

    private func all(_ arguments: [String]) -> [String] {
        arguments + (arguments[0] == "run" ? inputs : []) + connection
    }

    /// Restarts the members that the run asks for, with another etcd, until there were so many or the run has ended.
    ///
    /// - Parameter prepare: what the operator does before each restart.
    func restart(
        _ etcd: EtcdBinary, _ count: Int, for command: BuiltCommand, prepare: () throws -> Void = {}
    ) async throws -> [String] {
        var names: [String] = []
        try await eventually("the run has asked for \(count) members", within: .seconds(400)) {
            // Messages are broken into lines.
            let messages = command.errors.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            let asked = cluster.members.first { member in
                !names.contains(member.name) && messages.contains("the host of \(member.name) ")
            }
            if let asked {
                names.append(asked.name)
                // Linux gives the start of a process in whole seconds, and no operator is faster.
                try await Task.sleep(for: .seconds(1.1))
                try prepare()
                try await asked.restart(etcd: etcd)
            }
            return command.status != nil || names.count == count
        }
        return names
    }
}
