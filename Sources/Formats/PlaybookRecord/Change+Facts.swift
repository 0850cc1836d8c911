/// The properties of each kind of change. A new kind needs an entry here, and a name in the encoded form.
package struct ChangeFacts: Sendable {
    package var kind: EffectKind
    /// The subject of the change, as plans and reports name it.
    package var subject: @Sendable () -> String
    /// The text while the change is in progress.
    package var progress: @Sendable () -> String
    /// The operator's name for such an operation.
    package var work: String
    /// The guards that are checked immediately before the change.
    package var guards: [Guard]
    /// What it changes, so that a plan knows which later steps depend on it.
    package var touches: [Subject]
    package var rights = Rights.root
    /// The member whose membership changes. The plan fixes it; other members, such as the next leader, are chosen when
    /// the step runs.
    package var pinned: MemberReference?
    /// The known bugs of etcd that it can trigger.
    package var faults: FaultOccasion?
    /// Whether its guards count votes.
    package var countsVotes = false
    /// The same change without details that vary by themselves, such as the current revision; nil if it has none.
    package var settled: Change?

    /// Which users may make it.
    package enum Rights: Sendable {
        /// A user with write permission on the keys.
        case keys
        /// A user with the role root, in releases that restrict maintenance calls.
        case maintenance
        case root
        case everyone
    }

    fileprivate init(
        _ kind: EffectKind, _ work: String, _ subject: @escaping @autoclosure @Sendable () -> String,
        _ progress: @escaping @autoclosure @Sendable () -> String, guards: [Guard] = [], touches: [Subject]
    ) {
        self.kind = kind
        self.work = work
        self.subject = subject
        self.progress = progress
        self.guards = guards
        self.touches = touches
    }

    fileprivate func with(_ change: (inout ChangeFacts) -> Void) -> ChangeFacts {
        var facts = self
        change(&facts)
        return facts
    }
}

extension Change {
    /// The table of all changes. A guard must never prevent the repair itself, so each change has its own list: a
    /// NOSPACE alarm does not block a defragmentation, a compaction or a disarm, and a dead member does not block its
    /// own removal.
    package var facts: ChangeFacts {
        switch self {
        case .key(let key):
            ChangeFacts(
                .write, "writing keys", "key \(key)", "key \(key)", touches: [.keys(key.bytes, end: []), .revision]
            ).with { $0.rights = .keys }
        case .keys(let key, let end):
            ChangeFacts(
                .destructive, "writing keys", KeyText.range(key, end), "keys from \(key)",
                touches: [.keys(key.bytes, end: end.bytes), .revision, .storage]
            ).with { $0.rights = .keys }
        case .keysWritten(let key, let end):
            ChangeFacts(
                .write, "writing keys", KeyText.range(key, end), "keys from \(key)",
                touches: [.keys(key.bytes, end: end.bytes), .revision, .storage]
            ).with { $0.rights = .keys }
        case .v2Data(let path):
            ChangeFacts(
                .destructive, "deleting v2 data",
                path.map { $0 == "/" ? "all v2 keys" : "v2 keys under \($0)" } ?? "users and roles of v2", "v2 data",
                touches: [.v2Data]
            ).with { $0.rights = .everyone }
        case .lease(let id):
            ChangeFacts(
                .write, "a lease", id.map { "lease \($0)" } ?? "a lease", "a lease",
                touches: [.leases] + (id.map { [.lease($0)] } ?? [])
            ).with { $0.rights = .everyone }
        case .revision(let revision):
            ChangeFacts(
                .destructive, "a compaction", "revisions up to \(revision)", "compacting to revision \(revision)",
                guards: Self.usual, touches: [.compaction, .storage]
            ).with {
                $0.rights = .maintenance
                $0.faults = .compaction
                $0.settled = .revision(0)
            }
        case .alarm(let name, let member):
            ChangeFacts(
                .write, "disarming an alarm", "alarm \(Self.alarm(name, at: member))",
                "disarming \(Self.alarm(name, at: member))",
                guards: name == "CORRUPT" ? [.leaderAndQuorum] : Self.usual, touches: [.alarms]
            ).with {
                $0.rights = .maintenance
                $0.settled = self
            }
        case .leader(let member):
            ChangeFacts(
                .write, "moving leadership", "leader", "transferring leadership to \(member)",
                guards: Self.usual + [.canLead(member)], touches: [.leader]
            ).with {
                $0.rights = .maintenance
                $0.countsVotes = true
                $0.settled = .leader(to: MemberReference(id: "", name: ""))
            }
        case .defragment(let member, let estimate, let reclaim):
            ChangeFacts(
                .blocking, "a defragmentation", Self.occupied(member, estimate, reclaim), "\(member) is defragmented",
                guards: [
                    .noCorruption(except: nil), .votersHealthy, .votersCaughtUp, .othersHaveQuorum(member),
                    .safeToDefragment(member),
                ], touches: [.memberStorage(member.id)]
            ).with {
                $0.faults = .defragmentation
                $0.countsVotes = true
                $0.settled = .defragment(member, estimate: nil)
            }
        case .restart(let member, let command, _):
            ChangeFacts(
                .blocking, "a restart",
                "\(member) unavailable" + (command.isEmpty ? " during its restart" : ": \(CommandWords.line(command))"),
                "\(member) is restarted",
                guards: [.noCorruption(except: member), .votersHealthy, .votersCaughtUp, .othersHaveQuorum(member)],
                touches: [.memberStorage(member.id)]
            ).with {
                $0.rights = .everyone
                $0.countsVotes = true
                $0.pinned = member
                $0.settled = .restart(member, command: command)
            }
        case .memberStart(let name, let command):
            ChangeFacts(
                .write, "starting a member", "start of \(name): \(CommandWords.line(command))", "starting \(name)",
                touches: [.members, .memberList]
            ).with { $0.rights = .everyone }
        case .rebuild(let work):
            // The guards of the table need a cluster that serves. The action checks the hosts instead.
            ChangeFacts(
                work.phase == .install ? .destructive : .write, "a rebuild",
                "\(work.facts.subject): \(CommandWords.line(work.command))", work.facts.progress,
                touches: [.members, .memberList]
            ).with {
                var settled = work
                settled.proof = nil
                settled.folders = nil
                $0.rights = .everyone
                $0.settled = .rebuild(settled)
            }
        case .memberAdd(let urls, let learner):
            ChangeFacts(
                .write, "changing the members",
                "\(learner ? "learner" : "voting member") with peer URL \(urls.joined(separator: ", "))",
                "adding \(urls.joined(separator: ", "))",
                guards: Self.usual + [.mayAddMember, learner ? .onlyLearner : .notSecondVoter],
                touches: [.members, .memberList]
            ).with { $0.countsVotes = true }
        case .memberPromote(let member):
            ChangeFacts(
                .write, "changing the members", "learner \(member)", "promoting \(member)",
                guards: Self.usual + [.mayPromote, .learnerCaughtUp(member)], touches: [.members]
            ).with {
                $0.pinned = member
                $0.faults = .promotion
                $0.countsVotes = true
            }
        case .memberRemove(let member):
            ChangeFacts(
                .destructive, "changing the members", "member \(member)", "removing \(member)",
                guards: [.leaderAndQuorum, .noCorruption(except: member), .removable(member)],
                touches: [.members, .memberList, .leader]
            ).with {
                $0.pinned = member
                $0.faults = .removal
                $0.countsVotes = true
            }
        case .memberUpdate(let member, _):
            ChangeFacts(
                .write, "changing the members", "peer URLs of \(member)", "updating \(member)", guards: Self.usual,
                touches: [.members, .memberList]
            ).with { $0.pinned = member }
        case .auth(let subject):
            ChangeFacts(
                .write, "changing users and roles", subject.words, subject.words, guards: Self.usual, touches: [.auth])
        case .downgrade(let target):
            ChangeFacts(
                .write, "preparing a downgrade", "downgrade",
                target.map { "preparing the cluster for etcd \($0)" } ?? "cancelling the downgrade",
                guards: Self.usual, touches: [.members])
        case .file(let path, let source):
            ChangeFacts(
                .file, "a snapshot", "file \(path)", path, guards: source.map { [.sourceAnswers($0)] } ?? [],
                touches: [.file(path)]
            ).with {
                $0.rights = source == nil ? .everyone : .root
                $0.settled = .file(path: "", source: nil)
            }
        }
    }

    private static let usual: [Guard] = [.leaderAndQuorum, .noCorruption(except: nil)]

    /// etcd uses the id 0 if it cannot tell which member is corrupt.
    private static func alarm(_ name: String, at member: MemberReference) -> String {
        member.id == "0" ? name : "\(name) at \(member)"
    }

    private static func occupied(_ member: MemberReference, _ estimate: Double?, _ reclaim: Int64?) -> String {
        "\(member) unavailable"
            + (estimate.map { " for \(HumanValue.downtime($0))" } ?? " during its defragmentation")
            + (reclaim.map { ", reclaims about \(HumanValue.estimate($0))" } ?? "")
    }
}

extension AuthSubject {
    fileprivate var words: String {
        switch self {
        case .role(let name): "role \(name)"
        case .user(let name): "user \(name)"
        case .enabled: "authentication"
        }
    }
}

extension KeyText {
    fileprivate static func range(_ key: KeyText, _ end: KeyText) -> String {
        if end.bytes == [0] { return key.bytes == [0] ? "all keys" : "keys from \(key) onwards" }
        if end.bytes == key.bytes + [0] { return "key \(key)" }
        return end == key.prefixEnd ? "keys that start with \(key)" : "keys from \(key) up to \(end)"
    }
}

/// An operation that can trigger a known bug of etcd.
package enum FaultOccasion: Sendable, Hashable {
    /// Any operation on the cluster.
    case always
    case compaction, defragmentation, promotion, removal
    case read, watch
    /// A transaction that writes and also reads at a revision.
    case readAtRevision
}
