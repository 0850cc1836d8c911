import PlaybookLanguage
package import PlaybookRecord

extension ClusterView {
    /// What will soon go wrong: databases that fill up, certificates that expire.
    package func warnings(at now: Timestamp = .now()) -> [String] { notes(at: now).map(\.text) }

    /// The same, each with its entry if somebody must act now.
    package func notes(at now: Timestamp = .now()) -> [StepNote] {
        var notes = members.filter(\.isMislisted).map { member in
            let cause =
                "\(member.reference) is listed as a voter but has no vote, because of an etcd bug with new peer URLs"
            let help = "remove it and add it again"
            return StepNote("\(cause); \(help)").raising(.memberDown, cause: cause, help: help)
        }
        notes += missingLinks.map(Self.entry(ofMissingLink:)).map { StepNote("\($0.message): \($0.help)").raising($0) }
        notes += members.compactMap { $0.fullness(isTooLate: hasAlarm(.noSpace)) }
        notes += unknownQuotas.asNotes
        if let entry = noSpaceEntry {
            notes.append(StepNote("the cluster rejects writes: \(Self.reclaimSpace)").raising(entry))
        }
        return notes + expiries(at: now) + (gatewayWarnings + gaps).asNotes
    }

    /// - Parameter link: one of ``missingLinks``.
    package static func entry(ofMissingLink link: String) -> Attention {
        Attention(
            .peerLinkMissing, "\(link), so the cluster tolerates fewer failures",
            help: "check the network between their peer URLs, or run etcd-playbook diagnose")
    }

    private func expiries(at now: Timestamp) -> [StepNote] {
        var notes: [StepNote] = []
        func add(_ subject: String, _ expires: Timestamp?, days: Int64 = 30, isUrgent: Bool, _ help: String) {
            guard let when = expires?.soon(after: now, days: days) else { return }
            let note = StepNote("\(subject) \(when): \(help)")
            notes.append(isUrgent ? note.raising(.certificateExpiring, cause: "\(subject) \(when)", help: help) : note)
        }
        for member in members {
            add(
                "the certificate of \(member.reference)", member.certificateExpires,
                isUrgent: member.certificate?.isOverdue(at: now) == true, "renew it before clients are refused")
        }
        add(
            "the client's certificate", clientCertificateExpires,
            isUrgent: clientCertificate?.isOverdue(at: now) == true, "renew it before the members refuse it")
        for (authority, record) in zip(authorities, authorityRecords) {
            // A bundle can keep a CA long after its last certificate was replaced.
            add(
                "the CA \(authority.name)", authority.expires, days: 90,
                isUrgent: authority.isOverdue(at: now) && !record.issued.isEmpty,
                "replace it with the playbook replace-ca before all its certificates become invalid")
        }
        for issuer in intermediates {
            add(
                "the intermediate CA \(issuer.name)", issuer.expires, days: 90, isUrgent: issuer.isOverdue(at: now),
                "renew it in the certificate files before connections fail")
        }
        return notes
    }

    /// What could not be read of members that respond, and so was not checked.
    private var gaps: [String] {
        var gaps = members.filter { $0.isReachable && !$0.reference.isPlanned }.compactMap { member in
            member.certificateGap.map { "the certificate of \(member.reference) was not checked: \($0)" }
        }
        let blind = members.filter { $0.metricsGap != nil }
        if let reason = blind.first?.metricsGap {
            let quotas = blind.contains { $0.status?.dbQuota == nil } ? ", quotas" : ""
            gaps.append(
                """
                the peer connections\(quotas) and disks of \(blind.map { "\($0.reference)" }.joined(separator: ", ")) \
                were not checked, because /metrics cannot be read: \(reason)
                """)
        }
        if !knowsAlarms { gaps.append("alarms were not checked: this user has no permission to list alarms") }
        return gaps
    }
}

extension ClusterView {
    /// The databases that may soon be full, although their members show no quota to this host.
    fileprivate var unknownQuotas: [String] {
        let known = members.compactMap(\.status?.dbQuota).filter { $0 > 0 }.min()
        let (quota, whose) = (known ?? 2 << 30, known == nil ? "etcd's default" : "the quota of another member")
        return members.compactMap { member in
            guard let status = member.status, status.dbQuota == nil, status.dbSize >= quota / 5 * 4 else { return nil }
            return
                """
                the quota of \(member.reference) cannot be determined from this host; its database size is \
                \(ByteSize(status.dbSize)), and \(whose) is \(ByteSize(quota)). Run etcd-playbook health on that \
                member's host
                """
        }
    }
}

extension Timestamp {
    /// The day in words, if it comes soon.
    fileprivate func soon(after now: Timestamp, days limit: Int64) -> String? {
        let days = (milliseconds - now.milliseconds) / 86_400_000
        guard milliseconds < now.milliseconds + limit * 86_400_000 else { return nil }
        let day = "\(self)".prefix(10)
        return milliseconds < now.milliseconds ? "expired on \(day)" : "expires on \(day), in \(days) days"
    }
}

extension MemberView {
    /// A warning if the database will soon be full; nil if it has space.
    fileprivate func fullness(isTooLate: Bool) -> StepNote? {
        guard let share = quotaShare, share >= 0.8, let status, let quota = status.dbQuota else { return nil }
        let figures =
            "the database of \(reference) fills \(Int(share * 100))% of its quota (\(ByteSize(status.dbSize)) of "
            + "\(ByteSize(quota)))"
        guard !isTooLate else { return StepNote(figures) }
        let free = status.dbSizeFree > status.dbSize / 10 ? "defragment it" : "compact the history, then defragment"
        let remedy = Remedy(
            help:
                "compact the history and defragment before the cluster rejects writes. If that frees too little, delete keys or raise the "
                + "quota; usage shows what fills the database", command: ["usage"])
        return StepNote("\(figures); \(free) before the cluster rejects writes")
            .raising(
                Attention(
                    .quotaNearlyFull, "\(Int(share * 100))% of the \(ByteSize(quota)) quota is used on \(reference)",
                    remedy: remedy))
    }

    /// How much of its quota the database fills; nil if it has none, or it is not known.
    package var quotaShare: Double? {
        guard let status, let quota = status.dbQuota, quota > 0 else { return nil }
        return Double(status.dbSize) / Double(quota)
    }
}
