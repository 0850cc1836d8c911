extension HealthRecord {
    /// The most urgent thing to do, and the beginnings of the warnings that would say it again.
    package var advice: (remedy: Remedy, repeated: [String])? {
        let down = members.byName.filter { !$0.isLearner && !$0.isHealthy && !$0.worksOutOfReach }
        if alarmNames.contains("CORRUPT") {
            let namesMember = members.contains { $0.alarms.contains("CORRUPT") }
            return (namesMember ? .corrupt : .corruptWithoutMember, [])
        }
        if let finding = statefulSetProblem {
            var remedy = finding.remedy
            remedy.meaning = finding.figures
            return (remedy, warnings)
        }
        if quorumLost == true {
            let missing = down.filter { $0.isReachable == false }
            let remedy = Remedy.noQuorum(
                missing: missing.map(\.name).filter { !$0.isEmpty }, unstarted: missing.filter(\.name.isEmpty).map(\.id)
            )
            return (remedy, ["the cluster has no quorum"])
        }
        // No member serves this host, which does not show that the others are down.
        if !healthy, !members.contains(where: \.isHealthy) { return (Remedy(command: ["diagnose"]), []) }
        if let new = members.first(where: { $0.name.isEmpty && !$0.isHealthy }), !healthy,
            down.allSatisfy(\.name.isEmpty)
        {
            return (.neverStarted(new.id), [])
        }
        if !healthy, !down.isEmpty { return (.repair(down.map(\.name).filter { !$0.isEmpty }), []) }
        if let divergence { return (divergence.remedy, []) }
        if alarmNames.contains("NOSPACE") {
            return (.noSpace, ["the cluster rejects writes", "the database of "])
        }
        guard let learner = members.byName.first(where: \.isLearner) else {
            guard healthy else { return (Remedy(command: ["diagnose"]), []) }
            let growth = Remedy(help: "to tolerate a failure, add two members with the playbook add-member")
            return members.count == 1 && statefulSet == nil ? (growth, []) : nil
        }
        let name = learner.name.isEmpty ? "id:\(learner.id)" : learner.name
        guard learner.isHealthy || healthy else { return (.repair([name]), []) }
        return (.promote(name, help: "\(name) is a learner: it has no vote until you promote it"), [])
    }

    /// What is wrong, for the last lines of a run; nil if the cluster is healthy.
    package func problem(advising better: Remedy?) -> FailureRecord? {
        guard !healthy else { return nil }
        var causes = Set(alarmNames).sorted().map { "the \($0) alarm is still active" }
        let unhealthy = members.byName.filter { !$0.isHealthy && !$0.worksOutOfReach }
        causes += HumanValue.merged(unhealthy.map { "\($0.shownName) (\($0.id)): \($0.problem ?? "not healthy")" })
        if causes.isEmpty { causes = ["there is no leader"] }
        let state = alarms.isEmpty && quorumLost != true ? "is not healthy" : "rejects writes"
        let remedy = better ?? advice?.remedy
        var problem = FailureRecord(
            kind: "unhealthy", message: "the cluster \(state): \(causes.joined(separator: "; "))",
            help: remedy?.sentence)
        problem.remedy = remedy
        return problem
    }

    /// An alarm can outlast its member, so only the cluster's list has them all. Each entry begins with the name.
    private var alarmNames: [Substring] { alarms.map { $0.prefix { $0 != " " } } }
}
