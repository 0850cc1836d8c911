import PlaybookRecord

/// A reason for which etcd ends, and the words by which its last line is known.
///
/// No cure here gives up data: a log alone shows neither the member list nor a quorum.
struct FatalLine: Sendable {
    let cause: Cause
    let words: [StaticString]
    /// Completes "m1 does not start, because …".
    let reason: String
    let now: String
    let later: String

    private init(_ cause: Cause, _ words: [StaticString], _ reason: String, now: String, later: String) {
        (self.cause, self.words, self.reason, self.now, self.later) = (cause, words, reason, now, later)
    }

    /// Whether etcd ends after this message, although it is logged as a warning.
    static func endsEtcd(_ message: Bytes) -> Bool {
        message.hasPrefix("failed to verify flags") || message.hasPrefix("error verifying flags")
            || message.equals("server error") || message.equals("failed to start etcd")
            || message.equals("failed to start")
            || message.hasPrefix("the member has been permanently removed")
            || message.hasPrefix("creating peer listener failed")
    }

    /// The first row that knows a line.
    ///
    /// - Parameter hasPeerListeners: whether the peer certificate was already loaded.
    static func index(of line: LogLine, hasPeerListeners: Bool) -> Int? {
        let (message, error) = (line.message, line.error)
        return all.firstIndex { row in
            (row.cause != .peerCertificate || !hasPeerListeners)
                && row.words.contains { message.contains($0) || error.contains($0) }
        }
    }

    static let onItsHost =
        "keep its data directory. To compare it with the member list, run on its host: sudo -E etcd-playbook diagnose"

    private static let certificateWords: [StaticString] = [
        "private key does not match", "tls: failed to", "tls: found a certificate", "x509:", "KeyFile and CertFile",
        "TLS key/cert",
    ]

    static let unknown = FatalLine(
        .failedStart, [], "of an error that this tool does not know",
        now: "read the quoted line, and the lines before it in the log. Keep the data directory as it is",
        later: "search etcd's issues for that line")

    static let all = [
        FatalLine(
            .permissionDenied,
            ["permission denied", "Permission denied", "operation not permitted", "error listing data dir"],
            "its user may not use a file or a directory",
            now:
                "give the path in the quoted line to the user that runs etcd (chown -R for the data directory), and start "
                + "the member. If the owner is right, check SELinux or AppArmor",
            later: "change the owner after each restore or copy that root has made"),
        FatalLine(
            .permissionDenied, ["read-only file system"], "its file system is read-only",
            now: "look for disk errors with dmesg, and check the mount and the ReadWritePaths of the systemd unit",
            later: "replace the disk if the kernel has reported errors"),
        FatalLine(
            .diskFull, ["no space left on device", "disk quota exceeded"], "its disk is full",
            now: "free space on that file system, and start the member. Delete nothing in member/wal or member/snap",
            later: "give etcd a dedicated file system"),
        FatalLine(
            .outOfMemory, ["cannot allocate memory", "out of memory"], "it cannot get enough memory",
            now: "raise its memory limit, or free memory on its host",
            later: "set the memory limit higher than the database size"),
        FatalLine(
            .portTaken, ["address already in use"], "another program listens on one of its ports",
            now: "find that program with ss -ltnp on its host, and stop it or give the member another port",
            later: "prevent that program from starting on this host"),
        FatalLine(
            .addressChanged, ["cannot assign requested address"],
            "its host does not have an address that it listens on",
            now: "give the host that address again, or correct the URLs in the member's settings",
            later: "give the hosts of members fixed addresses"),
        FatalLine(
            .unknownHost, ["no such host", "failed to resolve", "lookup "], "a host name does not resolve",
            now: "check the name in the quoted line with getent hosts on its host, and repair DNS or /etc/hosts",
            later: "publish the names of members before they are ready; in Kubernetes, set publishNotReadyAddresses"),
        FatalLine(
            .removed, ["permanently removed"], "its member ID was removed from the cluster", now: onItsHost,
            later: "stop etcd on a host when its member is removed, and never add it again with its old data"),
        FatalLine(
            .dataLost, ["has already been bootstrapped", "is out of range [lastIndex"],
            """
            it has less data than the cluster has sent to it: its data directory is new, or was reverted to an older \
            state
            """,
            now: "check that the right volume is mounted. Otherwise " + onItsHost,
            later: "keep the data directory on a persistent disk, and never revert the disk of a single member"),
        FatalLine(
            .damaged,
            [
                "failed to find database snapshot", "failed to recover v3 backend", "recovering backend from snapshot",
                "snapshot file doesn't exist",
            ], "its database is older than its raft snapshot, as after a power failure", now: onItsHost,
            later: "check that the disk does not lose writes that it has confirmed"),
        FatalLine(
            .damaged,
            [
                "crc mismatch", "invalid database", "checksum error", "freepages", "already freed", "invalid page",
                "invalid freelist", "file size too small", "unexpected fault address", "assertion failed", "wal: ",
                "walpb: ", "failed to read WAL", "read wal error", "of the backend is missing", "snap: ",
                "unexpected EOF", "illegal tag", "illegal wireType",
            ], "its database or its write-ahead log is corrupt", now: onItsHost, later: "check the disk of its host"),
        FatalLine(
            .corrupt, ["data inconsistency", "checkInitialHashKV"], "its data differs from the other members' data",
            now: onItsHost, later: "check its disk, and upgrade etcd if it is older than 3.5.6"),
        FatalLine(
            .missingFile, ["no such file or directory", "No such file or directory"],
            "a file that it needs does not exist",
            now: "restore the file that the quoted line mentions, or correct its path in the member's settings",
            later: "back up the certificates and settings of the members"),
        FatalLine(
            .peerCertificate, certificateWords, "its peer certificate or its key cannot be used",
            now: "check that --peer-cert-file and --peer-key-file belong together, and are in PEM format",
            later: "replace a certificate and its key in one step"),
        FatalLine(
            .clientCertificate, certificateWords, "its server certificate or its key cannot be used",
            now: "check that --cert-file and --key-file belong together, and are in PEM format",
            later: "replace a certificate and its key in one step"),
        FatalLine(
            .wrongList,
            [
                "member count is unequal", "unmatched member", "error validating peerURLs", "from --initial-cluster",
                "couldn't find local name", "--initial-cluster has",
            ], "its --initial-cluster does not match the member list or its own URLs",
            now: "compare --initial-cluster with etcd-playbook health. A new member must be added before it is started",
            later: "start a new member with the variables that member-add prints"),
        FatalLine(
            .noLink, ["cannot fetch cluster info", "could not retrieve cluster information"],
            "it reaches none of the members that it should join",
            now: "check that they run, and that its host reaches the peer URLs in --initial-cluster",
            later: "allow the peer port between all members"),
        FatalLine(
            .ownCluster, ["cluster ID mismatch"], "its data directory belongs to another cluster", now: onItsHost,
            later: "never start a member that joins with --initial-cluster-state new, or with old data"),
        FatalLine(
            .unknownFlag,
            [
                "flag provided but not defined", "flag needs an argument", "invalid value", "invalid boolean value",
                "verify flags", "verifying flags", "conflicting environment variable",
            ], "it rejects its settings",
            now: "correct the flag or environment variable in the quoted line, and start the member",
            later: "before an upgrade, run etcd-playbook check-upgrade"),
        FatalLine(
            .failedStart,
            [
                "cannot be downgraded", "invalid downgrade", "incompatible with current running cluster",
                "validate schema", "illegal v2store content",
            ], "its etcd version is incompatible with its data or the cluster",
            now: "start it with the version of etcd that it ran before. Keep the data directory as it is",
            later: "change the version by one minor version at a time, and run etcd-playbook check-upgrade first"),
        FatalLine(
            .failedStart, ["too many open files"], "it has reached its limit of open files",
            now: "raise LimitNOFILE in its systemd unit, and start it", later: "monitor process_open_fds"),
        FatalLine(
            .failedStart, ["input/output error"], "its disk reports errors",
            now: "read dmesg on its host, and check its volume. Keep the data directory as it is",
            later: "replace that disk"),
    ]
}
