import Glibc
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// The earlier and the concurrent runs, whose ID and stamp a new run must not repeat.
package struct OtherRuns: Sendable {
    /// The folder in which the runs on several clusters claim their stamps and files; nil for a single run.
    package var sharedFolder: String?
    /// The journals of earlier runs; nil if there are none.
    package var journals: StateFolder?

    /// When the run starts. If only `run.stamp` keeps its files apart from those of other runs, it waits for a second
    /// that no other run of this state directory, and no run on another cluster, has taken.
    func start(of playbook: Playbook, from earliest: Timestamp) async -> (Timestamp, NameClaim?) {
        // A condition that uses the context gives the files of two clusters no different names.
        let inNames = playbook.allUses.filter { ($0.isInArguments || $0.keys.first == "as") && $0.form != .computed }
        let usesContext = inNames.contains { $0.isOfRun(["context"]) }
        guard inNames.contains(where: { $0.isOfRun(["stamp"]) }), sharedFolder == nil || !usesContext else {
            return (earliest, nil)
        }
        var start = earliest
        while true {
            if let claim = claim(start, isFirst: start == earliest) { return (start, claim) }
            // Two processes that claim at the same moment both give way.
            let pause = 1_001 - start.milliseconds % 1_000 + .random(in: 0..<50)
            guard (try? await Task.sleep(for: .milliseconds(pause))) != nil else { return (start, nil) }
            start = .now()
        }
    }

    private func claim(_ time: Timestamp, isFirst: Bool) -> NameClaim? {
        guard let claim = NameClaim(time.stamp, in: journals) else { return nil }
        // Only the first second counts, so that journals from a wrong clock cannot hold the run back. If the journals
        // cannot be listed, the run reports that when it creates its own.
        let earlier = isFirst ? (try? journals?.list()) ?? [] : []
        guard !earlier.contains(where: { $0.hasPrefix(claim.name) }) else { return nil }
        guard let folder = sharedFolder else { return claim }
        return mkdir("\(folder)/\(claim.name)", 0o700) == 0 || errno != EEXIST ? claim : nil
    }
}
