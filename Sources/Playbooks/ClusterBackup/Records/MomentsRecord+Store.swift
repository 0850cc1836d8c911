package import BackupStorage
import EtcdSnapshot
package import PlaybookRecord

extension MomentsRecord {
    /// Lists the backups at an address.
    package init(_ source: BackupSource) async throws(BackupProblem) {
        let folder = try await source.folder()
        let stores = source.reader.stores
        if let note = folder?.noteOnAside { stores.warn(note) }
        var backups: [Snapshot] = []
        let files = folder?.backups ?? [source.address.withoutSlash]
        for (file, identity) in zip(files, try await stores.identities(of: files)) {
            var facts = try await stores.of(file).size(of: file.name)
            if facts == nil, stores.path(of: file) != nil {
                facts = try await stores.facts(of: file.appending("member/snap/db"))
            }
            guard facts != nil || !identity.members.isEmpty else {
                if folder != nil { continue }
                throw BackupProblem(
                    .missing, "\(source.name) does not exist",
                    advice: "specify the directory or the bucket with the backups")
            }
            backups.append(
                Snapshot(
                    path: identity.path, taken: Timestamp(milliseconds: identity.taken), revision: identity.revision,
                    bytes: facts?.bytes ?? 0))
        }
        self.init(
            place: "\(source.address)", histories: folder?.followed?.histories.map(History.init) ?? [],
            backups: backups.sorted { ($0.taken, $0.revision) < ($1.taken, $1.revision) })
    }
}

extension MomentsRecord.History {
    fileprivate init(_ history: History) {
        self.init(
            name: history.name,
            spans: history.spans.map { span in
                .init(
                    from: span.times.lowerBound, to: span.times.upperBound, firstRevision: span.revisions.lowerBound,
                    lastRevision: span.revisions.upperBound)
            },
            snapshots: history.snapshots.map {
                .init(path: "\($0.address)", taken: $0.time, revision: $0.revision, bytes: $0.bytes)
            },
            segments: history.segments.count, bytes: history.segments.reduce(0) { $0 + $1.bytes })
        gaps = history.gaps.map(MomentsRecord.Gap.init)
    }
}
