import EtcdSnapshot
import PlaybookRecord
import SystemTools

/// Looks for the encrypted series that forbids a plain file in a directory. It never asks whose the files are.
///
/// The files of a series have names that differ only in a time, and in the ending `.age`. A series is encrypted if this
/// tool has encrypted one of them. The histories of `follow` in a directory count as one series.
package struct EncryptedSeries: Sendable {
    /// What the search has found.
    package enum Finding: Sendable {
        /// A plain file is forbidden because of this one.
        case encrypted(BackupAddress)
        /// The file's own series has only plain files, or none.
        case plain
        /// Nothing encrypted was found, but the newest file of the series cannot be read.
        case unknown
    }

    private let folder: BackupAddress
    private let stores: BackupStores

    /// A store can hold any number of files of other programs, and each one costs a request.
    private static let mostFilesOfOtherSeries = 256

    /// Judges a new snapshot or export.
    ///
    /// - Parameter planned: the encrypted files that earlier steps of the run write.
    package static func find(before new: BackupAddress, planned: [BackupAddress], _ stores: BackupStores)
        async throws(BackupProblem) -> Finding
    {
        let search = EncryptedSeries(folder: new.folder, stores: stores)
        let name = SeriesName(new)
        let planned = planned.filter { $0.folder == new.folder }
        if let twin = planned.first(where: { SeriesName($0) == name }) { return .encrypted(twin) }
        let files: [BackupAddress]
        do throws(BackupProblem) { files = try await search.files(startingWith: "") } catch {
            // A policy can allow only the names of the series.
            guard error.kind == .denied else { throw error }
            files = try await search.files(startingWith: name.start)
        }
        let own = files.filter { SeriesName($0) == name }
        let finding = try await search.look(at: own)
        if case .encrypted = finding { return finding }
        if case .plain = finding, !own.isEmpty { return finding }
        if let dated = planned.first(where: { SeriesName($0).end != nil }) { return .encrypted(dated) }
        let others = Self.series(among: files.filter { SeriesName($0) != name })
        if let file = try await search.firstEncrypted(in: others) { return .encrypted(file) }
        let followed = (try? await search.followedSnapshots()) ?? []
        return try await search.firstEncrypted(in: [followed]).map(Finding.encrypted) ?? finding
    }

    /// Judges a plain continuous backup. Returns the file that forbids it; nil if there is none.
    package static func find(beforeFollowing folder: BackupAddress, _ stores: BackupStores) async throws(BackupProblem)
        -> BackupAddress?
    {
        let search = EncryptedSeries(folder: folder.appending(""), stores: stores)
        let own = try await search.followedSnapshots()
        guard own.isEmpty else { return try await search.firstEncrypted(in: [own]) }
        return try await search.firstEncrypted(in: series(among: try await search.files(startingWith: "")))
    }

    /// Whether this tool has encrypted a file of this host. This call blocks.
    package static func hasEncrypted(path: String) -> Bool {
        guard isRegularFile(path), let start = try? OpenFile(path).read(from: 0, count: 64 << 10) else { return false }
        return AgeHeader(ofFile: start)?.notes.isEmpty == false
    }

    // MARK: Names

    /// What the names of a series have in common.
    private struct SeriesName: Hashable {
        let start: String
        /// Nil for a name without a time.
        let end: String?

        init(_ file: BackupAddress) {
            let name = file.lastName.hasSuffix(".age") ? String(file.lastName.dropLast(4)) : file.lastName
            let time = Timestamp.stamp(in: name)?.range ?? TimeInName(name)?.range
            start = String(name[..<(time?.lowerBound ?? name.endIndex)])
            end = time.map { String(name[$0.upperBound...]) }
        }
    }

    /// The series with a time in their names, the one with the newest file first.
    private static func series(among files: [BackupAddress]) -> [[BackupAddress]] {
        func time(_ series: [BackupAddress]) -> Int64 { TimeInName(series[0].lastName)?.milliseconds ?? 0 }
        return Dictionary(grouping: files, by: SeriesName.init).filter { $0.key.end != nil }.values
            .sorted { (time($0), $0[0].name) > (time($1), $1[0].name) }
    }

    /// The visible files of the directory itself, the last name first.
    private func files(startingWith start: String) async throws(BackupProblem) -> [BackupAddress] {
        try await stores.of(folder).list(folder.name + start, withFolders: false).files.map { folder.naming($0.name) }
            .filter { $0.folder == folder && !$0.lastName.hasPrefix(".") }.sorted { $0.name > $1.name }
    }

    /// The snapshots of all histories, the newest first. The name of a history begins with its year.
    private func followedSnapshots() async throws(BackupProblem) -> [BackupAddress] {
        let files = try await stores.of(folder).list(folder.name + "2", withFolders: true).files
        let snapshots = ContinuousBackupStore(folder, files)?.histories.flatMap(\.snapshots) ?? []
        return snapshots.sorted { $0.time > $1.time }.map(\.address)
    }

    // MARK: Files

    private enum FileKind {
        case encrypted, plain, unreadable
        /// It is plain, and so were all files before it.
        case endOfPlainSeries
    }

    private func firstEncrypted(in series: [[BackupAddress]]) async throws(BackupProblem) -> BackupAddress? {
        let share = max(Self.mostFilesOfOtherSeries / max(series.count, 1), 1)
        let isLocal = stores.path(of: folder) != nil
        for files in isLocal ? series[...] : series.prefix(Self.mostFilesOfOtherSeries) {
            if case .encrypted(let file) = try await look(at: isLocal ? files : Array(files.prefix(share))) {
                return file
            }
        }
        return nil
    }

    /// - Parameter files: one series, the newest first.
    private func look(at files: [BackupAddress]) async throws(BackupProblem) -> Finding {
        var finding = Finding.plain
        var rest = files[...]
        while !rest.isEmpty {
            // The newest file usually decides.
            let batch = Array(rest.prefix(rest.count == files.count ? 1 : 8))
            rest = rest.dropFirst(batch.count)
            let kinds = try await stores.each(batch) { file async throws(BackupProblem) in try await kind(of: file) }
            for (file, kind) in zip(batch, kinds) {
                if kind == .encrypted { return .encrypted(file) }
                if kind == .endOfPlainSeries { return finding }
                // An older file may be archived for good, and must not cost each night the whole search.
                if kind == .unreadable, file == files[0] { finding = .unknown }
            }
        }
        return finding
    }

    private func kind(of file: BackupAddress) async throws(BackupProblem) -> FileKind {
        do throws(BackupProblem) {
            if stores.path(of: file) == nil, try await stores.facts(of: file)?.endsPlainSeries == true {
                return .endOfPlainSeries
            }
            return try await stores.ageHeader(of: file)?.notes.isEmpty == false ? .encrypted : .plain
        } catch {
            guard error.isOfOneFile || error.kind == .denied else { throw error }
            return .unreadable
        }
    }
}

extension StoredFacts {
    /// See ``BackupEncoding/continuesPlainSeries``.
    static let plainSeriesField = "etcd-plain-series"

    var endsPlainSeries: Bool { metadata[Self.plainSeriesField] != nil }
}

extension BackupStores {
    /// Whether a file exists and is encrypted, by whichever program.
    package func isEncrypted(_ address: BackupAddress) async -> Bool {
        (try? await of(address).start(of: address.name, count: 4096)).map(AgeDecryption.recognizes) ?? false
    }
}
