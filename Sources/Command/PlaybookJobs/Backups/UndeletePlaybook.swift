import ClusterBackup
import PlaybookHost
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// The playbook with which `undelete` brings keys back: one step with the action `restore-keys`, so that keys from
/// different revisions are checked together, or two if only some keys may be replaced.
struct UndeletePlaybook {
    private typealias Fields = [(name: String, value: JSONValue)]

    /// Keys that are read from one state.
    private struct Part {
        var backup: String?
        var revision: Int64?
        var keys: [[UInt8]]

        var origin: Fields {
            (backup.map { [("from", literal($0))] } ?? []) + (revision.map { [("revision", .number("\($0)"))] } ?? [])
        }
        var fields: Fields { origin + [("keys", .array(keys.map(bytes)))] }
    }

    let text: String

    /// - Parameter chosen: some of the entries that were found.
    init(_ chosen: [LostKey], of found: LostKeys, _ job: UndeleteJob) throws(SessionFailure) {
        // In the list, people see which keys exist.
        let groups = Dictionary(grouping: chosen) { job.overwrites || $0.loss.exists && !job.namesKeys }
        var lines = ["version: 1", "name: undelete", "steps:"]
        for replaces in [false, true] {
            guard let entries = groups[replaces] else { continue }
            let parts = LostKeys.parts(of: entries).map {
                Part(backup: $0.origin.backup, revision: $0.origin.revision, keys: $0.keys)
            }
            var fields = parts[0].fields
            if chosen.count > Self.mostKeys || parts.count > Self.mostParts {
                fields = try Self.byPrefix(parts, isAll: groups.count == 1, replaces, found, job.selection)
            } else if parts.count > 1 {
                fields.append(("also", .array(parts.dropFirst().map { .object($0.fields) })))
            }
            if let file = job.keyFile, parts.contains(where: { $0.backup != nil }) {
                fields.append(("decrypt-with", .object([("file", Self.literal(absolutePath(file)))])))
            }
            if replaces { fields.append(("existing", .string("overwrite"))) }
            if job.keepsLeases { fields.append(("leases", .bool(true))) }
            if job.makesPermanent { fields.append(("living-leases", .bool(true))) }
            lines += ["  - action: restore-keys", "    with:"] + fields.map { "      \($0.name): \($0.value.line)" }
        }
        text = lines.joined(separator: "\n") + "\n"
    }

    /// If one state has all of very many keys, their common beginning names them, too.
    private static func byPrefix(
        _ parts: [Part], isAll: Bool, _ replaces: Bool, _ found: LostKeys, _ selection: KeySelection
    ) throws(SessionFailure) -> Fields {
        let chosen = Set(parts.flatMap(\.keys))
        let isProposed = found.proposed.first?.origin.revision == parts[0].revision
        // The state does not have a key that was lost before it, or created after it.
        let others = found.entries.filter { entry in
            !chosen.contains(entry.loss.key) && !(entry.leftOut == .later && isProposed)
                && (replaces || !entry.loss.exists)
                && (entry.origin.isState || entry.origin.backup != parts[0].backup || entry.loss.exists
                    || entry.loss.completed > parts[0].revision ?? 0)
        }
        guard isAll, parts.count == 1, others.count <= mostKeys, case .prefix(let prefix) = selection else {
            throw SessionFailure(
                .refused,
                "\(chosen.count) keys of \(HumanValue.count(parts.count, "revision")) are too many to restore at once",
                help: "select fewer keys with --prefix")
        }
        return parts[0].origin + [("prefix", bytes(prefix))]
            + (others.isEmpty ? [] : [("except", .array(others.map { bytes($0.loss.key) }))])
    }

    private static func bytes(_ key: [UInt8]) -> JSONValue {
        let isSimple = key.allSatisfy { (0x20..<0x7F).contains($0) && $0 != UInt8(ascii: "$") }
        return isSimple
            ? .string(String(decoding: key, as: UTF8.self))
            : .object([("hex", .string(key.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()))])
    }

    private static func literal(_ text: String) -> JSONValue { .string(text.replacingBytes(of: "${{", with: "$${{")) }

    private static let mostKeys = 5_000
    private static let mostParts = 500
}
