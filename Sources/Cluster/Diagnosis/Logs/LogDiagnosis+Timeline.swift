import EtcdLogs
import PlaybookRecord

extension LogDiagnosis {
    /// A longer timeline loses its oldest events that are no causes.
    private static let longestTimeline = 200

    /// The causes, the elections and restarts, what clients felt, and the end of each incident.
    var timeline: [TimelineEvent] {
        var events = troubles.filter {
            $0.finding.cause != .notFound && ($0.explainsOthers || $0.finding.severity == .problem)
        }.flatMap { trouble in
            trouble.episodes.joined(limit: 20).map {
                Self.event(.cause, $0, trouble.finding.members, trouble.finding.problem)
            }
        }
        events += electionEvents + members.flatMap(restartEvents)
        events += felt.joined(limit: 20).compactMap { episode in
            let slow = symptoms { $0.isNear(episode, within: 0) }.first
            return slow.map { Self.event(.symptom, episode, [], $0) }
        }
        events += endEvents
        events = events.enumerated().sorted { ($0.element.first, $0.offset) < ($1.element.first, $1.offset) }.map(
            \.element)
        var excess = events.count - Self.longestTimeline
        return events.filter { event in
            guard excess > 0, event.kind != .cause else { return true }
            excess -= 1
            return false
        }
    }

    private static func event(_ kind: TimelineEvent.Kind, _ episode: Episode, _ names: [String], _ text: String)
        -> TimelineEvent
    {
        TimelineEvent(
            kind, first: Timestamp(milliseconds: episode.first), last: Timestamp(milliseconds: episode.last),
            members: names,
            text: text)
    }

    /// Up to twelve elections in a row are listed, and more are counted.
    private var electionEvents: [TimelineEvent] {
        let all = elections
        return all.map { Episode(first: $0.time, last: $0.time) }.joined().flatMap { burst -> [TimelineEvent] in
            let together = all.filter { (burst.first...burst.last).contains($0.time) }
            if together.count > 12, let last = together.last {
                let leader = name(.id(last.leader))
                return [
                    Self.event(.election, burst, [leader], "\(together.count) elections; \(leader) won the last one")
                ]
            }
            return together.map { election in
                let leader = name(.id(election.leader))
                let how = isPlanned(election) ? "was handed the leadership" : "was elected leader"
                return Self.event(
                    .election, Episode(first: election.time, last: election.time), [leader],
                    "\(leader) \(how) (term \(election.term))")
            }
        }
    }

    private func restartEvents(of member: MemberLog) -> [TimelineEvent] {
        let runs = member.runs
        let starts = runs.filter(\.hasStart).map { Episode(first: $0.first, last: $0.first) }
        let stops = runs.filter { $0.end == .stopped }.map { Episode(first: $0.endTime, last: $0.endTime) }
        return [(starts, "was started"), (stops, "was stopped")].flatMap { episodes, verb in
            (episodes.count > 3 ? episodes.joined() : episodes).map { episode in
                let text = "\(member.name) \(verb)" + (episode.count > 1 ? " \(episode.count) times" : "")
                return Self.event(.restart, episode, [member.name], text)
            }
        }
    }

    private var endEvents: [TimelineEvent] {
        let problems = troubles.filter { $0.finding.severity == .problem }
        let causes = problems.flatMap(\.episodes)
        let incidents = (causes + felt.filter(causes.isNear)).joined(limit: 20)
        return incidents.map { incident in
            let isOpen = incident == incidents.last && !problems.allSatisfy(isOver)
            let time = isOpen ? max(end, incident.last) : incident.last
            let text =
                isOpen
                ? "the logs end; they do not show that the incident is over"
                : "the incident ended, after \(HumanValue.duration(incident.seconds))"
            return Self.event(.end, Episode(first: time, last: time), [], text)
        }
    }
}
