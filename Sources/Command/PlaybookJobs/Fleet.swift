import Glibc
package import PlaybookHost
package import PlaybookRecord
import SystemTools

/// The clusters of a command with several contexts. They are taken in their order, some at the same time.
package struct Fleet: Sendable {
    private let contexts: [String]
    private let parallel: Int

    package init(_ contexts: [String], parallel: Int) {
        self.contexts = contexts
        self.parallel = parallel
    }

    /// Calls `work` for each context, with the clusters that have failed so far. After a cancellation, no further
    /// cluster is begun.
    package func run(
        _ work: @escaping @Sendable (String, _ failed: [ClustersRecord.Cluster]) async -> ClustersRecord.Cluster
    ) async -> ClustersRecord {
        await withTaskGroup(of: (Int, ClustersRecord.Cluster).self) { group in
            var clusters = contexts.map { ClustersRecord.Cluster(context: $0) }
            for (index, context) in contexts.enumerated() {
                if index >= parallel, let (position, cluster) = await group.next() { clusters[position] = cluster }
                guard !Task.isCancelled else { break }
                let failed = clusters.filter(\.hasFailed)
                group.addTask { (index, await work(context, failed)) }
            }
            for await (position, cluster) in group { clusters[position] = cluster }
            return ClustersRecord(clusters)
        }
    }
}

/// The files of the clusters.
extension Fleet {
    /// Stands for the name of the context in a path on the command line.
    package static let placeholder = "{context}"

    /// The path with the name of the context instead of `{context}`.
    package static func path(_ path: String, of context: String?) -> String {
        context.map { path.replacingBytes(of: placeholder, with: $0) } ?? path
    }

    /// The warning for a path with `{context}` in a command without a context; nil if there is no such path.
    package static func warning(aboutUnnamed paths: [String]) -> String? {
        paths.first { $0.contains(placeholder) }.map {
            """
            no context is in use, so {context} is not replaced in the path \($0); add --context NAME, or change the \
            path
            """
        }
    }

    /// Refuses paths that would be the same for all clusters.
    package static func expectOwn(_ paths: [String]) throws(SessionFailure) {
        guard let path = paths.first(where: { !$0.contains(placeholder) }) else { return }
        throw SessionFailure(
            .usage, "several clusters cannot write the same file \(path)",
            help: "write {context} in the path, to insert the name of each context")
    }

    /// Notes in the folder that the runs share that the operator has declined one of them.
    static func noteDeclined(in folder: String) { mkdir("\(folder)/declined", 0o700) }

    /// Whether the operator has declined one of the runs that share this folder.
    static func wasDeclined(in folder: String) -> Bool { access("\(folder)/declined", F_OK) == 0 }

    /// Reserves the files that the run on one cluster will write, before it changes anything.
    ///
    /// - Parameter folder: a temporary folder that the runs on all clusters share.
    /// - Throws: `outputUnwritable` if another cluster has one of them.
    static func claim(filesOf plan: RunRecord, for context: String, in folder: String) throws(SessionFailure) {
        for effect in plan.steps.flatMap(\.effects) {
            // A file that is deleted has nothing afterwards.
            guard case .file(let path, let source) = effect.change, effect.after != nil || source != nil else {
                continue
            }
            let parts = FileIdentity.parts(path)
            let claim = "\(folder)/\(PlaybookFiles.digest(Array("\(absolutePath(parts.folder))/\(parts.name)".utf8)))"
            let literal = "\(folder)/\(PlaybookFiles.digest(Array(path.utf8)))"
            // The folder of the file may have been missing for an earlier cluster, so the path also counts as written.
            for link in [literal, claim] where symlink(context, link) != 0 && errno == EEXIST {
                var name = [CChar](repeating: 0, count: 256)
                let length = max(readlink(link, &name, name.count), 0)
                let other = String(decoding: name[..<length].map(UInt8.init(bitPattern:)), as: UTF8.self)
                guard other != context else { continue }
                throw SessionFailure(
                    .outputUnwritable,
                    """
                    \(path) is the output file for the context \(other), and this cluster's output would overwrite \
                    it
                    """,
                    help: "give each cluster its own file: write {context} in the path on the command line, or "
                        + "${{ run.context }} in a playbook")
            }
        }
    }
}
