import ClusterObservation
import PlaybookEngine
import PlaybookRecord
import SystemTools

/// Remembers up to which compaction this host has defragmented each member. etcd does not report when it was last
/// defragmented, and its sizes do not show whether a small value is left in a free page.
///
/// The notes only save work: a member without a note is defragmented.
struct DefragmentationCache: Sendable {
    private let folder: String

    /// - Parameter stateFolder: the folder that also has the journals.
    init(in stateFolder: String) { folder = stateFolder + "/defragmented" }

    /// Whether the member was defragmented since its process started, and after the compaction to this revision.
    func has(_ member: MemberView, of view: ClusterView, compactedTo revision: Int64) -> Bool {
        guard let text = Self.text(member, revision) else { return false }
        return readFile(path(member, view), limit: 256) == text
    }

    /// Notes a defragmentation that began after the compaction to this revision.
    func add(_ member: MemberView, of view: ClusterView, compactedTo revision: Int64) async {
        guard let text = Self.text(member, revision),
            let file = try? await AtomicFile.createWithFolder(path(member, view), replacing: true)
        else { return }
        do throws(FileProblem) {
            try await file.write(Array(text.utf8))
            try await file.commit()
        } catch { file.discard() }
    }

    private func path(_ member: MemberView, _ view: ClusterView) -> String {
        "\(folder)/\(String(view.id, radix: 16))-\(member.hexID)"
    }

    /// The start time is part of it, because a stopped member can get another database file.
    private static func text(_ member: MemberView, _ revision: Int64) -> String? {
        member.runningSince.map { "version=1 compacted=\(revision) started=\($0.milliseconds)\n" }
    }
}

extension ClusterReader {
    /// Nil if there is no state folder, or if the cluster is a recorded state.
    var defragmentationCache: DefragmentationCache? { stateDirectory.map(DefragmentationCache.init) }
}
