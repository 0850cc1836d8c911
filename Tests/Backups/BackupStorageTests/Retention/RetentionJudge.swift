/// The five rules of the manual, applied to what the backups really contain. It uses nothing of the product.
struct RetentionJudge {
    struct File {
        var night: Int
        var revision: Int
        var keys: Int
        var bytes: Int
        /// It has another hard link, or the store keeps its versions.
        var freesNothing = false
        var hasFallMarker = false
        var hasPurgeMarker = false
        /// The store has rejected its marker tonight.
        var lacksMarker = false
        /// The store has refused to delete it tonight.
        var isStuck = false
    }

    struct Settings {
        var keep: Int
        var daily = 0
        var weekly = 0
        var monthly = 0
        var detectsPurges = true
    }

    enum Loss { case fall, purge }

    /// What the rules say about one file.
    struct Standing {
        /// The loss that the next file or the cluster shows.
        var shown: Loss?
        var loss: Loss?
        var isHeld = false
        var stays = false
        var neverGoesForRoom = false
    }

    let files: [File]
    let settings: Settings
    private(set) var standings: [Standing] = []

    /// - Parameter cluster: what a backup of tonight would contain.
    init(_ files: [File], _ cluster: File, _ settings: Settings) {
        self.files = files
        self.settings = settings
        for (file, next) in zip(files, files.dropFirst() + [cluster]) {
            var standing = Standing(neverGoesForRoom: file.freesNothing || file.isStuck)
            let gone = file.keys - next.keys
            if next.revision < file.revision {
                standing.shown = .fall
            } else if settings.detectsPurges, 2 * gone > file.keys, gone >= 10 || (next.keys == 0 && gone >= 3) {
                standing.shown = .purge
            }
            let remembered: Loss? = file.hasPurgeMarker && settings.detectsPurges ? .purge : nil
            standing.loss = file.hasFallMarker ? .fall : standing.shown ?? remembered
            standings.append(standing)
        }
        keepByCount(cluster)
        hold()
    }

    private mutating func keepByCount(_ cluster: File) {
        let ofPeriods = lastOfPeriods(files.map(\.night) + [cluster.night])
        let ahead = files.filter { $0.revision > cluster.revision }.map(\.night)
        let keptAhead = ahead.suffix(settings.keep) + lastOfPeriods(ahead)
        for (index, file) in files.enumerated() {
            let newer = files.count - index
            let higher = files.count { ($0.revision, $0.night) >= (file.revision, file.night) }
            let isOfPeriod = ofPeriods.contains(file.night)
            standings[index].stays = min(newer, higher) < settings.keep || isOfPeriod || keptAhead.contains(file.night)
            if isOfPeriod || newer == 1 && !ofPeriods.isEmpty { standings[index].neverGoesForRoom = true }
        }
    }

    private mutating func hold() {
        var purges = 0
        var newest: Int?
        var fullest: Int?
        for index in files.indices.reversed() where standings[index].loss != nil {
            if standings[index].loss == .purge { purges += 1 }
            standings[index].isHeld = standings[index].loss == .fall || purges <= 3
            newest = newest ?? index
            if files[index].keys > fullest.map({ files[$0].keys }) ?? -1 { fullest = index }
        }
        guard let newest, let fullest else { return }
        standings[newest].neverGoesForRoom = true
        if files[fullest].keys > 2 * files[newest].keys {
            standings[fullest].isHeld = true
            standings[fullest].neverGoesForRoom = true
        }
        for index in files.indices where standings[index].isHeld {
            standings[index].stays = true
            let isShown = standings[index].shown == standings[index].loss
            guard files[index].lacksMarker, isShown, index + 1 < files.count else { continue }
            standings[index + 1].stays = true
            standings[index + 1].neverGoesForRoom = true
        }
    }

    /// Night 0 is Wednesday, 1 January 2025.
    private func lastOfPeriods(_ nights: [Int]) -> [Int] {
        func last(_ count: Int, _ period: (Int) -> Int) -> [Int] {
            guard count > 0 else { return [] }
            let ends = nights.indices.filter { $0 + 1 == nights.count || period(nights[$0]) != period(nights[$0 + 1]) }
            return ends.suffix(count).map { nights[$0] }
        }
        return last(settings.daily) { $0 } + last(settings.weekly) { ($0 + 2) / 7 }
            + last(settings.monthly) { night in Self.monthStarts.count { $0 <= night } }
    }

    private static let monthStarts = [31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334]

    /// The places of the files that may go for room, in their order.
    func givingWay(withNewest: Bool) -> [Int] {
        let allowed = files.indices.filter { !standings[$0].neverGoesForRoom && (withNewest || $0 < files.count - 1) }
        let order =
            allowed.filter { !standings[$0].stays } + allowed.filter { standings[$0].isHeld }
            + allowed.filter { standings[$0].stays && !standings[$0].isHeld }
        let fewest = max(settings.keep, Set(lastOfPeriods(files.map(\.night))).count)
        return Array(order.prefix(max(0, files.count - fewest)))
    }
}
