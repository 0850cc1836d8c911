import PlaybookLanguage
package import PlaybookRecord

extension ClusterView {
    /// What will soon go wrong: databases that fill up, certificates that expire.
    package func warnings(at now: Timestamp = .now()) -> [String] {
        var warnings = members.filter(\.isMislisted).map {
            "\($0.reference) is listed as a voter but has no vote, because of an etcd bug with new peer URLs; remove it and add it again"
        }
        warnings += missingLinks.map {
            $0
                + ", so the cluster tolerates fewer failures: check the network between their peer URLs, or run etcd-playbook diagnose"
        }
        warnings += members.compactMap { $0.fullness(isTooLate: hasAlarm(.noSpace)) }
        warnings += unknownQuotas
        if hasAlarm(.noSpace) { warnings.append("the cluster rejects writes: \(Self.reclaimSpace)") }
        for member in members {
            guard let expires = member.certificateExpires, let when = expires.soon(after: now) else { continue }
            warnings.append("the certificate of \(member.reference) \(when): renew it before clients are refused")
        }
        if let when = clientCertificateExpires?.soon(after: now) {
            warnings.append("the client's certificate \(when): renew it before the members refuse it")
        }
        for authority in authorities {
            guard let when = authority.expires.soon(after: now, days: 90) else { continue }
            warnings.append(
                "the CA \(authority.name) \(when): replace it with the playbook replace-ca before "
                    + "all its certificates become invalid")
        }
        for issuer in intermediates {
            guard let when = issuer.expires.soon(after: now, days: 90) else { continue }
            warnings.append(
                "the intermediate CA \(issuer.name) \(when): renew it in the certificate files before connections fail")
        }
        return warnings + gatewayWarnings + gaps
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
    fileprivate func soon(after now: Timestamp, days limit: Int64 = 30) -> String? {
        let days = (milliseconds - now.milliseconds) / 86_400_000
        guard milliseconds < now.milliseconds + limit * 86_400_000 else { return nil }
        let day = "\(self)".prefix(10)
        return milliseconds < now.milliseconds ? "expired on \(day)" : "expires on \(day), in \(days) days"
    }
}

extension MemberView {
    /// A warning if the database will soon be full; nil if it has space.
    fileprivate func fullness(isTooLate: Bool) -> String? {
        guard let share = quotaShare, share >= 0.8, let status, let quota = status.dbQuota else { return nil }
        let free = status.dbSizeFree > status.dbSize / 10 ? "defragment it" : "compact the history, then defragment"
        return "the database of \(reference) fills \(Int(share * 100))% of its quota (\(ByteSize(status.dbSize)) of "
            + "\(ByteSize(quota)))" + (isTooLate ? "" : "; \(free) before the cluster rejects writes")
    }

    /// How much of its quota the database fills; nil if it has none, or it is not known.
    package var quotaShare: Double? {
        guard let status, let quota = status.dbQuota, quota > 0 else { return nil }
        return Double(status.dbSize) / Double(quota)
    }
}
