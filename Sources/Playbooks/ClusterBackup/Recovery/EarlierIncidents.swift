import KubernetesObjects

/// What `--incident FIRST-LAST` selects without a scope. Release 0.4.0 printed such commands, and they must keep their
/// meaning, so these rules never change. They make no rows.
struct EarlierIncidents {
    typealias Event = KeyHistory.Event

    private var all: [Incident] = []
    private let today: Incidents

    /// - Parameter requests: those up to the last revision of the name.
    init(_ requests: [Incident], _ today: Incidents) {
        self.today = today
        var kinds: [[Bool]: [Incident]] = [:]
        for (kind, requests) in Dictionary(grouping: requests, by: \.series) {
            let found = kind.isDeletion ? deletions(in: requests) : overwrites(in: requests)
            kinds[[kind.isDeletion, kind.changesSeveral], default: []] += found
        }
        for parts in kinds.values { join(parts.sorted { $0.start < $1.start }) }
    }

    /// The largest group with exactly these revisions.
    func group(_ revisions: ClosedRange<Int64>) -> Incident? {
        all.filter { $0.revisions == revisions }.max { $0.events.count < $1.events.count }
    }

    /// What was lost in these revisions, in the areas of the first and the last request.
    static func losses(in revisions: ClosedRange<Int64>, of events: [Event]) -> Incident? {
        let inside = events.filter { revisions.contains($0.loss.revision) }
        let ends = inside.filter {
            $0.loss.completed == revisions.upperBound || $0.loss.revision == revisions.lowerBound
        }
        let areas = Set(ends.map { Incident.area(of: $0.loss.key) })
        let kinds = Set(ends.map(\.loss.isDeletion))
        return ends.isEmpty
            ? nil
            : Incident(
                inside.filter { kinds.contains($0.loss.isDeletion) && areas.contains(Incident.area(of: $0.loss.key)) })
    }

    /// Where three generations of keys have followed each other, deleting is routine, except for a run of much older keys.
    private mutating func deletions(in requests: [Incident]) -> [Incident] {
        var ends: [Int64] = []
        // A key that is deleted and written again is only being replaced, unless all names are reused like that.
        let reusesNames = Dictionary(grouping: requests.flatMap(\.events), by: \.loss.key).allSatisfy { $1.count >= 4 }
        for request in requests
        where (reusesNames || request.events[0].comeback == nil) && request.created > ends.last ?? 0 {
            ends.append(request.revisions.upperBound)
        }
        guard ends.count >= 3 else { return runs(of: requests) }
        let old = runs(of: requests.filter { $0.created < ends[0] && $0.revisions.lowerBound > ends[2] }).filter {
            run in
            run.events.count >= 4 && 2 * run.events.count > requests.count { run.revisions.overlaps($0.revisions) }
        }
        let groups = Dictionary(grouping: requests) { request in
            old.firstIndex { $0.revisions.overlaps(request.revisions) }
        }
        if let rest = groups[nil] { all.append(Incident(rest.flatMap(\.events), isRoutine: true)) }
        return groups.filter { $0.key != nil }.map { Incident($0.value.flatMap(\.events)) }
    }

    /// Overwriting is routine where as many keys were overwritten at least three times.
    private mutating func overwrites(in requests: [Incident]) -> [Incident] {
        var found = runs(of: requests)
        guard let usual = found.map(\.events.count).sorted(by: >).dropFirst(2).first else { return found }
        // The last time is offered by itself, because any write can be a wrong one.
        var last = found.removeLast()
        all.append(
            Incident(
                found.filter { $0.events.count <= usual }.flatMap(\.events)
                    + (last.events.count <= usual ? last.events : []), isRoutine: true))
        found.removeAll { $0.events.count <= usual }
        guard last.events.count <= usual else { return found + [last] }
        last.isRoutine = true
        last.isAlternative = true
        all.append(last)
        return found
    }

    /// A run ends at a pause, and where a key is hit again.
    private func runs(of requests: [Incident]) -> [Incident] {
        var runs: [[Incident]] = []
        var keys: Set<[UInt8]> = []
        for request in requests.reversed() {
            let own = request.events.map(\.loss.key)
            if let next = runs.last?.last, today.areClose(request, next), keys.isDisjoint(with: own),
                own.count == 1 || next.created < request.revisions.lowerBound,
                !request.isDeletion || request.events.contains(where: { $0.undone ?? .max > next.revisions.lowerBound })
            {
                runs[runs.count - 1].append(request)
                keys.formUnion(own)
            } else {
                runs.append([request])
                keys = Set(own)
            }
        }
        return runs.reversed().map { Incident($0.flatMap(\.events)) }
    }

    /// A script can go through several areas. Its parts are offered, too.
    private mutating func join(_ parts: [Incident]) {
        var chains: [[Incident]] = []
        for part in parts {
            guard let first = chains.last?.first, let last = chains.last?.last, today.areClose(last, part),
                part.created < first.revisions.lowerBound, follows(part, last)
            else {
                chains.append([part])
                continue
            }
            chains[chains.count - 1].append(part)
        }
        for chain in chains {
            all.append(Incident(chain.flatMap(\.events)))
            guard chain.count <= 4 else { continue }
            all += ((chain.count > 1 ? chain.map(\.events) : []) + chain.flatMap(halves)).map {
                Incident($0, isAlternative: true)
            }
        }
    }

    private func follows(_ part: Incident, _ last: Incident) -> Bool {
        let start = part.revisions.lowerBound
        let keys = [last, part].map { $0.events[0].loss.key }
        guard Incident.area(of: keys[0]) != Incident.area(of: keys[1]),
            last.events.allSatisfy({ $0.undone ?? .max > start })
        else { return false }
        // Other clients write between the requests of a script.
        let isScattered = last.events.count + part.events.count == 2 || KubernetesRoot(of: keys[1]) != nil
        return start - last.revisions.upperBound <= 3 || part.isDeletion && isScattered
    }

    /// What lies before and after a pause that is much longer than the others.
    private func halves(of run: Incident) -> [[Event]] {
        let pauses = zip(run.events, run.events.dropFirst()).map { $1.loss.revision - $0.loss.revision }
        guard let longest = pauses.max(), let index = pauses.lastIndex(of: longest),
            longest > 2 * (pauses.sorted().dropLast().last ?? 0)
        else { return [] }
        return [Array(run.events[...index]), Array(run.events[(index + 1)...])]
    }
}
