import PlaybookRecord

/// The members that people can tell apart by their names. Records have `m1 (8211f1d0f64f3269)`, and pages show `m1`.
struct MemberNames: Sendable, Hashable {
    private var members: [MemberReference] = []

    /// All IDs are shown.
    init() {}

    init(_ all: [MemberReference]) {
        members = all.filter { member in !member.name.isEmpty && all.count { $0.name == member.name } == 1 }
    }

    init(_ all: [MemberRecord]) { self.init(all.map { MemberReference(id: $0.id, name: $0.name) }) }

    /// A member that a run adds can have the name of one that it removes.
    init(_ record: RunRecord) {
        let adds = record.steps.contains { step in
            step.effects.contains { if case .memberAdd = $0.change { true } else { false } }
        }
        self.init((adds ? nil : record.cluster?.members) ?? [MemberRecord]())
    }

    func isNeedless(_ id: String) -> Bool { members.contains { $0.id == id } }

    func shortened(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "(")) else { return text }
        return members.reduce(text) { $0.replacing($1.description, with: $1.name) }
    }
}

extension RunRecord {
    /// The members that the run has found.
    var subjects: MessageSubjects { MessageSubjects(cluster?.members ?? []) }
}
