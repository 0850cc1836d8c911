import EtcdSandbox
import SystemTools
import TestSupport
import Testing

@Suite("The commands of etcdctl", .startsProcesses)
struct EtcdctlTests {
    private let folder: PlaybookFolder

    init() throws { folder = try PlaybookFolder() }

    @Test("Random commands leave the same data as with etcdctl, and print the same keys and events", .needs(.v35))
    func random() async throws {
        try await EtcdctlTrial.run("twins \(EtcdctlTrial.seed) \(Repetitions.first(1, of: 0..<20).count) 80")
    }

    @Test("The form for scripts prints and fails as etcdctl does, also without a member or a quorum", .needs(.v35))
    func randomScripts() async throws {
        try await EtcdctlTrial.run("scripts \(EtcdctlTrial.seed) \(Repetitions.first(1, of: 0..<6).count) 80")
    }

    @Test("Behind any wrapper and in any format, a script does what it does with etcdctl", .needs(.v35))
    func randomWrappers() async throws {
        try await EtcdctlTrial.run("wrappers \(EtcdctlTrial.seed) \(Repetitions.first(1, of: 0..<10).count)")
    }

    @Test("Users get the declared access to overlapping ranges, and keep it meanwhile", .needs(.v35))
    func randomAccess() async throws {
        try await EtcdctlTrial.run("access \(EtcdctlTrial.seed) \(Repetitions.first(2, of: 0..<20).count)")
    }

    @Test("A script that ignores every failure keeps its quorum wherever it does with etcdctl", .needs(.v35))
    func randomCareless() async throws {
        let seeds = Repetitions.first(1, of: 0..<4).count
        try await EtcdctlTrial.run("careless \(EtcdctlTrial.seed) \(seeds) \(seeds > 1 ? 5 : 3)")
    }

    @Test("Pasting the next commands ends with a cluster that takes writes, or with a task for a person", .needs(.v35))
    func randomPasting() async throws {
        try await EtcdctlTrial.run("pasting \(EtcdctlTrial.seed) \(Repetitions.first(3, of: 0..<50).count)")
    }

    @Test("Advice for lost writes, damage, an expired CA and lost hosts keeps every key", .needs(.v35))
    func randomSituations() async throws {
        try await EtcdctlTrial.run("situations \(EtcdctlTrial.seed) \(Repetitions.first(2, of: 0..<16).count)")
    }

    @Test(
        "health finds lost writes, and reports none on a sound cluster in trouble", .needs(.v35),
        arguments: Repetitions.first(1, of: 0..<10))
    func randomRevisions(number: Int) async throws {
        let runs = Repetitions.first(10, of: 0..<200).count
        try await EtcdctlTrial.run("revisions \(EtcdctlTrial.seed + number) 1 \(runs)")
    }

    @Test(
        "Checks name the member, the certificate or the user at fault", .needs(.v35),
        arguments: ["lost_writes", "minority_ahead", "culprits", "missing_user", "damaged_founder", "only_member"])
    func culprits(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "A diverged minority costs no key of the majority, and the advice heals the cluster", .needs(.v35),
        arguments: Repetitions.first(1, of: 0..<12))
    func randomSides(number: Int) async throws {
        try await EtcdctlTrial.run("sides \(EtcdctlTrial.seed + number) 1")
    }

    @Test(
        "Jobs stay on one side, and advice leads on", .needs(.v35),
        arguments: ["jobs_on_sides", "lost_log", "no_new_client", "moved_mirror", "mirror_within_a_side"]
            + Repetitions.first(0, of: ["chosen_minority", "other_hash", "silent_authority", "long_history"]))
    func randomDeadEnds(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test("A defragmentation moves the leader only for a reason", .needs(.v35))
    func randomTransfers() async throws {
        try await EtcdctlTrial.run("transfers \(EtcdctlTrial.seed) \(Repetitions.first(6, of: 0..<24).count)")
    }

    @Test(
        "Maintenance disturbs clients no more than it must", .needs(.v35),
        arguments: [
            "unread_leases", "open_snapshot", "running_compaction", "one_pass", "small_gain", "urgent_snapshot",
            "endless_snapshot", "short_lease", "unread_metrics", "application_leases", "hidden_leases", "only_leader",
            "raft_snapshot",
        ])
    func maintenance(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test("A connection flag reaches the same cluster in each position, once or twice", .needs(.v35))
    func randomPositions() async throws {
        try await EtcdctlTrial.run("positions \(EtcdctlTrial.seed) \(Repetitions.first(100, of: 0..<1_000).count)")
    }

    @Test(
        "The command line means what was typed, and the link is a gate", .needs(.v35),
        arguments: [
            "one_cluster", "inputs", "contexts", "silence", "handover", "risks", "wrapper_connections", "any_format",
            "shims", "failed_read", "passwords", "lock_waits",
        ])
    func commandLine(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "A job does not end with a problem that it hides", .needs(.v35),
        arguments: [
            "remaining_alarm", "outlived_corruption", "living_leases", "retention", "forgotten_peers", "late_cluster",
            "writing_webhook", "overlaps", "dead_cluster", "short_lived_peers", "only_peers",
        ])
    func endings(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "A danger gets the same verdict, however the tool is called", .needs(.v35),
        arguments: (0..<9).map { "dangers \($0)" } + ["damaged_snapshot"])
    func dangers(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "A series of backups stays encrypted, and tells its losses", .needs(.v35),
        arguments: [
            "encryption", "continued_encryption", "plain_on_purpose", "leases_hide_nothing", "late_losses", "reading",
            "built_in_backup", "newest_age",
        ])
    func series(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "A directory with the backups of several clusters is refused, and a named history is used", .needs(.v35),
        arguments: [
            "two_histories", "history_beside_snapshot", "adopted_history", "denied_snapshot", "replaced_members",
            "unlisted_members", "marked_twins", "former_members", "undated_before_restore", "record_in_bucket",
            "file_of_either_context", "only_history", "side_by_side", "orphaned_record",
        ])
    func mixedDirectories(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "Stale data is no silent success, and a result reaches those who must know", .needs(.v35),
        arguments: [
            "stale_sources", "called_webhooks", "empty_variables", "variables_of_programs", "running_step",
            "markdown_outputs", "typed_access", "messages_in_json", "reused_plan", "quiet_runs", "flags_of_runs",
        ])
    func outcomes(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "They work on real servers", .needs(.v35),
        arguments: ["keys", "empty", "watch", "members", "shortcuts", "single", "unlocked", "lease_errors"])
    func trials(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "Verdicts are true, and their advice works", .needs(.v35),
        arguments: ["runs", "backups", "advice", "pods", "other_causes"])
    func verdicts(name: String) async throws { try await EtcdctlTrial.run(name) }

    @Test(
        "What is not supported is an error that names the alternative, and shows no value",
        arguments: [
            ("user", "user grant-role"), ("get", "get KEY [END]"), ("put a Hunter2 b", "put KEY [VALUE]"),
            ("get a --prefx", "[--prefix]"), ("--debug get a", "health --verbose"), ("put a -5", "write -- before"),
            ("get a -w protobuf", "-w json"), ("get a --hex -w json", "-w simple"), ("get a --limit x", "whole number"),
            ("del a --prefix=Hunter2", "true, false"), ("del a b --prefix", "only one of"),
            ("del a --limit 1", "no flag --limit"), ("watch a -- echo", "pipe its output"),
            ("watch -i", "one command for each"), ("defrag --data-dir d", "--endpoints"),
            ("get a --auth-jwt-token=Hunter2", "ETCDCTL_AUTH_JWT_TOKEN"), ("get a --password Hunter2", "needs --user"),
            ("lease keep-alive 1 --dry-run", "--dry-run"), ("member add m4", "--peer-urls"),
            ("do role-add name=a", "it takes role"), ("snapshot save a.db --keep 7", "needs a directory"),
            ("completion bash", "--generate-completion-script"), ("check perf", "diagnose"),
            ("space-recovery", "run space-recovery"),
        ])
    func unsupported(typed: String, advice: String) async throws {
        let ended = try await folder.run(typed.split(separator: " ").map(String.init))
        #expect(ended.code == 64 && ended.says(advice) && !ended.says("Hunter2"), "\(ended)")
    }

    @Test("version prints the version, also after connection flags")
    func version() async throws {
        try await folder.run("version").expect(0, "etcd-playbook 0")
        try await folder.run("--endpoints", "http://127.0.0.1:1", "version").expect(0, "etcd-playbook 0")
    }

    @Test("A format may follow its short flag in the same word")
    func joinedFormat() async throws {
        try await folder.run("history", "-ojson", "--state-dir", folder.file("state")).expect(0, "[]")
    }

    @Test("A change takes every flag of do, except the one that allows commands")
    func flagsOfDo() async throws {
        let help = try await folder.run("do", "--help-hidden").output
        let flags = help.matches(of: /\n  (?:-[a-z], )*(--[a-z-]+)(?:, -[a-z-]+)*( <)?/)
            .filter { !["--help", "--version", "--allow-command"].contains($0.1) }
        #expect(flags.count > 25)
        let words = flags.flatMap { [String($0.1)] + ($0.2 == nil ? [] : ["run"]) }
        try await folder.run(words + ["del"]).expect(64, "wrong number of arguments")
    }
}
