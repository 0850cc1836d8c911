import ClusterReading
import PlaybookLanguage
import PlaybookRecord
import Testing

@testable import ClusterObservation
@testable import Diagnosis
@testable import PlaybookActions
@testable import PlaybookEngine

/// A cluster of three voters, described by what is true of it.
private struct Scene: CustomStringConvertible {
    enum State: String, CaseIterable { case serving, heard, neverStarted, failedCertificate, erroring, down, unknown }

    let states: [State]
    let alarms: [AlarmView]
    let percent: Int64

    static let alarmSets: [[AlarmView]] = [
        [], [AlarmView(.noSpace, member: 1)], [AlarmView(.corrupt, member: 2)], [.unnamedCorruption],
        [AlarmView(.noSpace, member: 1), AlarmView(.corrupt, member: 2)],
    ]

    /// Without a member that responds, there is no observation.
    static func all(with alarms: [AlarmView]) -> [Scene] {
        let triples = State.allCases.flatMap { a in State.allCases.flatMap { b in State.allCases.map { [a, b, $0] } } }
        // A CORRUPT alarm names m2. The other two members are interchangeable, and without that alarm all three are.
        let namesSecond = alarms.contains { $0.member == 2 }
        let distinct = triples.filter { states in
            let names = (namesSecond ? [states[0], states[2]] : states).map(\.rawValue)
            return names == names.sorted()
        }
        return distinct.filter { $0.contains(.serving) || $0.contains(.erroring) }.flatMap { states in
            [10, 85, 100].map { Scene(states: states, alarms: alarms, percent: $0) }
        }
    }

    var description: String { "\(states.map(\.rawValue)), \(alarms.map { "\($0.name) of \($0.member)" }), \(percent)%" }

    /// 0 without a quorum.
    private var leader: UInt64 {
        let voting = states.indices.filter { [.serving, .heard].contains(states[$0]) }
        return voting.count < 2 ? 0 : UInt64(voting[0] + 1)
    }

    var view: ClusterView { ClusterView(id: 9, members: states.indices.map(member), alarms: alarms) }

    private func member(_ index: Int) -> MemberView {
        let state = states[index]
        var member = MemberView(id: UInt64(index + 1), name: "m\(index + 1)", peerURLs: ["http://m\(index + 1):2380"])
        switch state {
        case .serving, .erroring:
            let known = state == .serving ? leader : 0
            member.status = MemberStatus(
                version: "3.5.30", dbSize: percent << 20, dbSizeInUse: percent << 20, dbQuota: 100 << 20, leader: known,
                errors: alarms.map { "memberID:\($0.member) alarm:\($0.name) " })
            member.answersReads = known != 0
        case .heard: member.peerReport = .heard
        case .neverStarted: member.name = ""
        case .failedCertificate: member.certificateFault = CertificateFault(showsProcess: true)
        case .down: member.peerReport = .disconnected
        case .unknown: break
        }
        return member
    }

    /// Ten seconds in which nothing changes.
    var period: ObservedPeriod {
        var period = ObservedPeriod(view)
        for (index, member) in period.view.members.enumerated() where member.isReachable {
            func probes(_ isAnswered: Bool) -> [ObservedPeriod.Probe] {
                (0..<20).map { .init(start: Double($0) / 2, seconds: 0.001, isAnswered: isAnswered) }
            }
            period.members[index].pings = probes(true)
            period.members[index].reads = probes(member.answersReads == true)
        }
        return period
    }
}

/// What one command reports first.
private struct FirstStep {
    let reader: String
    let remedy: Remedy?
    /// The beginning of the command that the operator has typed.
    let typed: [String]
}

@Suite("Every command gives the same first step")
struct AssessmentTests {
    private static func checkHealth(_ view: ClusterView) -> StepFailure? {
        do throws(StepFailure) {
            _ = try CheckHealth().predict(.init(view: view, difference: nil, onlyChecks: true))
            return nil
        } catch { return error }
    }

    private static func firstSteps(_ scene: Scene) -> [FirstStep] {
        let view = scene.view
        var steps: [FirstStep] = []
        if let remedy = HealthRecord(ClusterAssessment(view)).remedy {
            steps.append(FirstStep(reader: "health", remedy: remedy, typed: ["health"]))
        }
        if let failure = checkHealth(view) {
            steps.append(FirstStep(reader: "check-health", remedy: failure.remedy, typed: ["do", "check-health"]))
        }
        if let entry = ClusterAssessment(view).entries().first {
            steps.append(FirstStep(reader: "closing check", remedy: entry.remedy, typed: ["run", "backup"]))
        }
        return steps
    }

    /// The changes that an offered command begins with.
    private static func changes(of command: [String], in view: ClusterView) -> [Change] {
        switch Array(command.prefix(2)) {
        case ["run", "space-recovery"]:
            [.revision(2)] + view.members.map { .defragment($0.reference, estimate: nil) }
        case ["do", "alarm-disarm"]:
            [.alarm(name: command[2] == "alarm=CORRUPT" ? "CORRUPT" : "NOSPACE", member: view.members[0].reference)]
        case ["do", "member-remove"]:
            view.members.filter { command[2] == "member=id:\($0.hexID)" }.map { .memberRemove($0.reference) }
        default: []
        }
    }

    private static func refusal(of command: [String], in view: ClusterView) -> GuardVerdict? {
        let verdicts = changes(of: command, in: view).flatMap { change in
            change.facts.guards.map { $0.rule(on: Effect("e", change), seeing: view) }
        }
        return verdicts.first { $0.ruling == .refuses }
    }

    private static func expectNone(_ faults: [String], sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(faults.count == 0, "\(faults.prefix(4).joined(separator: "\n"))", sourceLocation: sourceLocation)
    }

    @Test("Readers put the same step first, and none offers itself", arguments: Scene.alarmSets)
    func sameFirstStep(alarms: [AlarmView]) {
        var faults: [String] = []
        for scene in Scene.all(with: alarms) {
            let steps = Self.firstSteps(scene)
            for step in steps {
                if step.remedy?.command?.starts(with: step.typed) == true { faults.append("\(scene): offers itself") }
                guard step.remedy?.sentence != steps[0].remedy?.sentence else { continue }
                faults.append("\(scene): \(step.reader) has \(step.remedy?.sentence ?? "nothing")")
            }
            let finding = PeriodRules(scene.period).findings.first
            // The others send the operator to diagnose, which then gives a task.
            let expected = steps.first?.remedy?.command.flatMap { $0 == ["diagnose"] ? nil : $0 }
            if (finding == nil) != steps.isEmpty || finding?.command != expected {
                faults.append("\(scene): diagnose has \(finding?.now ?? "nothing")")
            }
        }
        Self.expectNone(faults)
    }

    @Test("A guard refuses an offered command only with an override or a task", arguments: Scene.alarmSets)
    func guards(alarms: [AlarmView]) {
        var faults: [String] = []
        for scene in Scene.all(with: alarms) {
            let view = scene.view
            let commands =
                Self.firstSteps(scene).map(\.remedy?.command) + PeriodRules(scene.period).findings.map(\.command)
                + ClusterAssessment(view).entries().map(\.remedy.command)
            for case let command? in Set(commands) {
                guard let refusal = Self.refusal(of: command, in: view) else { continue }
                let isTask = refusal.remedy?.help != nil && refusal.remedy?.command ?? ["diagnose"] == ["diagnose"]
                if refusal.remedy?.override == nil, !isTask { faults.append("\(scene): \(command): \(refusal.detail)") }
            }
        }
        Self.expectNone(faults)
    }

    @Test("Only a trouble fails a check, and diagnose mentions whatever raises an entry", arguments: Scene.alarmSets)
    func verdicts(alarms: [AlarmView]) {
        let causes: [AttentionCode: Set<Cause>] = [
            .noQuorum: [.noQuorum], .corruptAlarm: [.corrupt], .noSpaceAlarm: [.quota], .quotaNearlyFull: [.quota],
            .memberDown: [.memberDown, .noLink, .clientCertificate, .noQuorum],
        ]
        var faults: [String] = []
        for scene in Scene.all(with: alarms) {
            let view = scene.view
            let isSound = alarms.isEmpty && scene.states.allSatisfy { [.serving, .heard].contains($0) }
            if HealthRecord(ClusterAssessment(view)).healthy != isSound { faults.append("\(scene): health") }
            if (Self.checkHealth(view) == nil) != isSound { faults.append("\(scene): check-health") }
            let entries = ClusterAssessment(view).entries()
            if entries.isEmpty != (isSound && scene.percent < 80) { faults.append("\(scene): closing check") }
            let found = PeriodRules(scene.period).findings.map(\.cause)
            for entry in entries where causes[entry.code]?.isDisjoint(with: found) != false {
                faults.append("\(scene): diagnose omits \(entry.code)")
            }
        }
        Self.expectNone(faults)
    }
}
