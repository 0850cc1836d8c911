import PlaybookRecord

/// What a run has done, for its last line.
struct Deeds {
    /// A verb, and the noun to count; a deed without one is not counted.
    private struct Deed: Hashable {
        var words: String
        var noun: String?

        init(_ words: String, _ noun: String? = nil) {
            self.words = words
            self.noun = noun
        }
    }

    private let record: RunRecord

    init(_ record: RunRecord) { self.record = record }

    /// "saved 1 file, defragmented 3 members, reclaimed 154MiB"
    var words: [String] {
        var deeds: [Deed] = []
        var counts: [Deed: Int] = [:]
        let effects = record.steps.flatMap(\.effects).filter { $0.outcome == .done }
        // A leader hands over before its turn, which is a part of that work.
        let isRolling = effects.contains { $0.kind == .blocking }
        for effect in effects {
            if isRolling, case .leader = effect.change { continue }
            let deed = Self.deed(effect)
            if counts[deed] == nil { deeds.append(deed) }
            counts[deed, default: 0] += 1
        }
        // A range has no count, so it also stands for the single keys.
        deeds.removeAll { $0.noun == "key" && counts[Deed($0.words + " keys")] != nil }
        var done = deeds.map { deed in
            deed.words + (deed.noun.map { " " + HumanValue.count(counts[deed, default: 0], $0) } ?? "")
        }
        if let bytes = RunFigures(record: record).reclaimed, bytes > 0 {
            done.append("reclaimed \(HumanValue.size(bytes))")
        }
        let location = record.rehearsal == nil ? "the cluster" : "the copy"
        let isTold = effects.contains { $0.kind != .file }
        let rest =
            isTold ? [] : [record.steps.contains(where: \.changed) ? "changed \(location)" : "\(location) is unchanged"]
        return (done.isEmpty ? [] : [done.joined(separator: ", ")]) + rest
    }

    private static func deed(_ effect: EffectRecord) -> Deed {
        let isRemoval = effect.before != nil && effect.after == nil
        return switch effect.change {
        case .key: Deed(isRemoval ? "deleted" : effect.after == nil ? "changed" : "wrote", "key")
        case .keys: Deed(effect.after == nil ? "deleted keys" : "changed keys")
        case .keysWritten: Deed(isRemoval ? "deleted keys" : "wrote keys")
        case .v2Data: Deed("deleted v2 data")
        // This effect of mirror stands for any number of leases.
        case .lease where effect.id == "leases": Deed("granted leases")
        case .lease: Deed(isRemoval ? "revoked" : "granted", "lease")
        case .revision: Deed("compacted the history")
        case .alarm: Deed("disarmed", "alarm")
        case .leader: Deed("transferred leadership")
        case .defragment: Deed("defragmented", "member")
        case .restart: Deed("restarted", "member")
        case .memberStart: Deed("started", "member")
        case .rebuild(let work):
            Deed(work.phase == .send ? "copied data to" : work.phase == .stop ? "stopped" : "rebuilt", "member")
        case .memberAdd: Deed("added", "member")
        case .memberPromote: Deed("promoted", "learner")
        case .memberRemove: Deed("removed", "member")
        case .memberUpdate: Deed("updated", "member")
        case .auth(.user): Deed("changed users")
        case .auth(.role): Deed("changed roles")
        case .auth(.enabled):
            Deed(effect.after == StoredPhrase.authenticationOff ? "disabled authentication" : "enabled authentication")
        case .downgrade(let target): Deed(target == nil ? "cancelled the downgrade" : "prepared the downgrade")
        case .file: isRemoval ? Deed("deleted", "old file") : Deed("saved", "file")
        }
    }
}
