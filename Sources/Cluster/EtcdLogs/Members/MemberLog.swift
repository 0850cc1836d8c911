/// What all logs say about one member.
package struct MemberLog: Sendable {
    /// The prefix of its lines, or the name of its file.
    package var label: String
    /// A member that was added again has several.
    package private(set) var ids: Set<UInt64> = []
    package private(set) var ownName: String?
    package private(set) var episodes = Episodes()
    package private(set) var elections: [Election] = []
    package private(set) var urls: [UInt64: String] = [:]
    package private(set) var namesOfURLs: [String: String] = [:]
    /// The warnings and errors that are no sign.
    package private(set) var others = Episodes()
    /// The numbers of its logs.
    private(set) var files: Set<Int>
    /// Its hosts or pods; without them, its files, whatever a rotation has added to their names.
    private var locations: Set<String>
    private var unsortedRuns: [Run] = []

    /// Of longer logs, only the latest ones are kept.
    static let mostRuns = 1000
    static let mostElections = 1000

    init(_ stretch: Stretch, source: [UInt8], file: String, number: Int) {
        let prefix = String(decoding: source.prefix(120), as: UTF8.self)
        let stem =
            prefix.isEmpty
            ? file.replacing(/(-\d{4}-[\dT.-]+)?\.log[\d.-]*(gz|zst)?$|\.\d+(\.gz|\.zst)?$/, with: "") : ""
        // The kubelet numbers the files in the directory of a container.
        locations = [prefix.isEmpty ? stem.replacing(/\/etcd\/\d+$/, with: "") : prefix]
        label =
            prefix.isEmpty
            ? "the member in \(file.split(separator: "/").last ?? "")"
            : prefix.hasPrefix("[pod/") ? String(prefix.dropFirst(5).prefix { $0 != "/" }) : prefix
        files = [number]
        ids = stretch.id.map { [$0] } ?? []
        ownName = stretch.name
        episodes = stretch.episodes
        others = stretch.others
        elections = stretch.elections
        urls = stretch.urls
        namesOfURLs = stretch.namesOfURLs
        unsortedRuns = stretch.run.map { [$0] } ?? []
    }

    /// etcd calls every member "default" that was given no name.
    package var name: String { ownName.flatMap { $0 == "default" ? nil : $0 } ?? label }
    package var isAnonymous: Bool { ids.isEmpty && ownName == nil }

    package static func host(of url: String) -> String {
        Array(url.utf8).withUnsafeBufferPointer { Stretch.host(in: Bytes($0).after("://") ?? Bytes($0)) }
    }

    func isSame(as other: MemberLog) -> Bool {
        guard ids.isDisjoint(with: other.ids) else { return true }
        guard ownName == other.ownName, ownName != nil || isAnonymous && other.isAnonymous else { return false }
        return ownName ?? "default" != "default" || !locations.isDisjoint(with: other.locations)
    }

    /// Joins the parts of each member. A part without a name or an ID belongs to the only member of its place.
    static func united(_ parts: [MemberLog]) -> [MemberLog] {
        var members = parts
        for index in members.indices.reversed() {
            let part = members[index]
            let others = members.indices.filter { $0 != index }
            let near = others.filter {
                !members[$0].locations.isDisjoint(with: part.locations) && !members[$0].isAnonymous
            }
            let fitting = near.filter { members[$0].ids.isEmpty || part.ids.isEmpty }
                .filter { members[$0].ownName == nil || part.ownName == nil }
            guard
                let owner = others.first(where: { members[$0].isSame(as: part) })
                    ?? (fitting.count == 1 ? fitting[0] : nil)
            else { continue }
            members[owner].add(part)
            members.remove(at: index)
        }
        return members.count < parts.count ? united(members) : members.map(\.withFirstElections)
    }

    /// A start and the election that it learns of can be in different pieces.
    private var withFirstElections: MemberLog {
        var member = self
        member.elections.sort { $0.time < $1.time }
        for run in runs where run.hasStart {
            let first = member.elections.first { $0.time >= run.first && $0.time <= run.last }?.time
            for index in member.elections.indices where member.elections[index].time == first {
                member.elections[index].isAtStart = true
            }
        }
        return member
    }

    mutating func add(_ part: MemberLog) {
        if ids.count < 100 { ids.formUnion(part.ids) }
        if locations.count < 100 { locations.formUnion(part.locations) }
        files.formUnion(part.files)
        ownName = part.ownName ?? ownName
        episodes.add(part.episodes)
        others.add(part.others)
        elections += part.elections
        if elections.count > 2 * Self.mostElections {
            elections = elections.sorted { $0.time < $1.time }.suffix(Self.mostElections)
        }
        if urls.count < 100 { urls.merge(part.urls) { $1 } }
        if namesOfURLs.count < 100 { namesOfURLs.merge(part.namesOfURLs) { $1 } }
        unsortedRuns += part.unsortedRuns
        if unsortedRuns.count > 2 * Self.mostRuns { unsortedRuns = runs.suffix(Self.mostRuns) }
    }

    /// Its processes in the order of time. A log that was rotated or cut continues the process before it.
    package var runs: [Run] {
        unsortedRuns.sorted { ($0.first, $0.last, $0.stages.first ?? 9) < ($1.first, $1.last, $1.stages.first ?? 9) }
            .reduce(into: []) { runs, run in
                guard runs.last?.isContinued(by: run) == true else { return runs.append(run) }
                runs[runs.count - 1].add(run)
            }
    }
}

extension Run {
    fileprivate func isContinued(by next: Run) -> Bool {
        // The same log may be given twice.
        if next.first == first, next.stages == stages { return true }
        // A shutdown has lines after its signal, and one failure can have several fatal lines.
        guard next.hasStart else { return end == nil || next.first - last < (next.end == nil ? 10_000 : 2000) }
        guard end == nil, served == nil, next.first - last < 2000, let stage = next.stages.first else { return false }
        return stage > stages.last ?? 0 || stages == [1]
    }

    fileprivate mutating func add(_ next: Run) {
        last = max(last, next.last)
        served = served ?? next.served
        version = version ?? next.version
        hasStart = hasStart || next.hasStart
        emptyStart = emptyStart ?? next.emptyStart
        id = id ?? next.id
        hasPeerListeners = hasPeerListeners || next.hasPeerListeners
        stages += next.stages.filter { !stages.contains($0) }
        errors = (errors + next.errors.filter { !errors.contains($0) }).suffix(12)
        if next.end != nil, end == nil || next.end == .outOfMemory {
            end = next.end
            endTime = next.endTime
            line = next.line
        }
    }
}
