import BackupStorage
import ClusterBackup
import ClusterObservation
import EtcdClient
import EtcdSnapshot
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord
import SystemTools
import YAMLSyntax

/// `snapshot` in the form for scripts.
extension EtcdctlLine {
    func saveSnapshot() throws -> SingleStep {
        // The path is literal, and is never that of a bucket or a home directory.
        let path = operands[0].hasPrefix("/") ? operands[0] : "./" + operands[0]
        guard isFolder(parentFolder(of: path)) else {
            throw ScriptForm.Failure(message: "could not open \(operands[0]): no such file or directory", code: 5)
        }
        var step = try step("snapshot", ["to": .literal(path)])
        // A script may encrypt the file itself, and ignore a refusal. So only the file counts, and not its directory.
        let expectsEncryption =
            step.has("encrypt-for") || BackupAddress(path).objectionToPlainFile != nil
            || EncryptedSeries.hasEncrypted(path: path)
        if !expectsEncryption, !step.has("even-if-plain") { step.add("even-if-plain", .truth(true)) }
        step.complete = { step, client in
            guard let endpoint = client.endpoints.first else { return }
            let id = try await client.status(of: endpoint, options: CallOptions(waitsForReady: true)).memberID
            let urls = try await client.memberList(linearizable: false).members.first { $0.id == id }?.clientURLs ?? []
            // At any other address, such as that of a load balancer, etcdctl would not know the member either.
            let own = urls.compactMap { try? EtcdEndpoint($0) }
            let isOwn = own.contains { $0 == endpoint || endpoint.isOnThisHost && $0.port == endpoint.port }
            if isOwn, !step.has("from") { step.add("from", .quoted(MemberSelector.id(id).text)) }
        }
        return step
    }

    func showSnapshot(_ typed: TypedLine) async throws {
        let output = CommandOutput(typed.with(output: .silent))
        let address = try environment.backupAddress(snapshotFile())
        let status = try await output.status(of: BackupSource(address, BackupReader(BackupStores(output))))
        if let error = status.error { throw ScriptForm.Failure(message: error.message) }
        let file = status.snapshot
        let cells = [String(file.hash, radix: 16), "\(file.revision)", "\(file.items)", EtcdctlText.size(file.size)]
        let json = JSONValue.object([
            ("hash", .whole(file.hash)), ("revision", .whole(file.revision)), ("totalKey", .whole(file.items)),
            ("totalSize", .whole(file.size)),
        ])
        switch format {
        case "simple": try ScriptForm.write([cells.joined(separator: ", ")])
        case "table":
            try ScriptForm.write(EtcdctlText.table(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"], [cells]))
        case "json": try ScriptForm.write([json.line])
        default: throw UsageError("snapshot status has no format \(format); use -w simple, -w table or -w json")
        }
    }

    /// The arguments for the tool's own `snapshot restore`. Nothing comes from the snapshot's own member list, and the revision stays.
    func argumentsOfRestore() throws -> [String] {
        let defaults = [
            "name": "default", "initial-cluster": RestoreRequest.defaultCluster,
            "initial-cluster-token": "etcd-cluster",
            "initial-advertise-peer-urls": RestoreRequest.defaultPeerURL, "bump-revision": "0",
        ]
        var words = ["--quiet"]
        for flag in spelling.flags {
            let name = String(flag.prefix { $0 != " " })
            if flag == name {
                if has(name) { words.append("--\(name)") }
            } else if let value = self[name] ?? defaults[name], !value.isEmpty {
                words.append("--\(name)=\(value)")
            }
        }
        let file = try snapshotFile()
        let folder = self["data-dir"] ?? "\(self["name"] ?? "default").etcd"
        guard !isFolder("\(folder)/member") else {
            throw ScriptForm.Failure(message: "data-dir \"\(folder)\" not empty or could not be read")
        }
        return words + ["--", file]
    }

    /// The tool would choose among the backups of a directory, for example after an unset variable in `$DIR/$NAME`.
    private func snapshotFile() throws -> String {
        guard !isFolder(operands[0]) else { throw ScriptForm.Failure(message: "\(operands[0]) is a directory") }
        return operands[0]
    }
}
