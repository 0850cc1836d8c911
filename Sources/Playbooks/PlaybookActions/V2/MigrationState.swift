import ClusterReading
import EtcdClient
import PlaybookEngine
import PlaybookRecord

/// One v2 key next to its v3 key.
struct MigrationPair: Sendable {
    var path: String
    /// The v2 key; nil if it does not exist.
    var key: V2Key?
    /// The v3 key; nil if it does not exist.
    var found: KeyValue?
    var mark: MigrationMark?

    var step: MigrationStep { MigrationStep(key, found: found, mark: mark) }
}

/// Reads v3 keys and marks for v2 keys.
enum MigrationState {
    /// All keys in the scope, and those that were copied and are gone from v2.
    static func pairs(
        _ keys: [V2Key], _ scope: V2Scope, _ cluster: ClusterReader
    ) async throws(StepFailure) -> [MigrationPair] {
        let paths = Set(keys.map(\.path))
        let gone = try await marked(cluster).filter { !paths.contains($0) && scope.shows($0) }
        // The run lock is written by no action.
        let own = cluster.lockKey.map { String(decoding: $0, as: UTF8.self) }
        let all = keys.filter { $0.path != own }.map { ($0.path, $0 as V2Key?) } + gone.map { ($0, nil) }
        return try await look(all, cluster)
    }

    /// The v3 side of these keys, as it is now.
    static func look(
        _ keys: [(path: String, key: V2Key?)], _ cluster: ClusterReader
    ) async throws(StepFailure) -> [MigrationPair] {
        var pairs = [MigrationPair]()
        var rest = keys[...]
        var size = 60
        pairs.reserveCapacity(keys.count)
        while !rest.isEmpty {
            let chunk = rest.prefix(size)
            let reads = chunk.flatMap { [Array($0.path.utf8), MigrationMark.key(of: $0.path)] }
            let answer: TxnResponse
            do throws(StepFailure) {
                answer = try await cluster.evaluate(Txn(then: reads.map { .get(GetRequest(.key($0))) }))
            } catch {
                guard error.code == .tooManyOperations, size > 1 else { throw error }
                size /= 2
                continue
            }
            let found = answer.responses.map { response -> KeyValue? in
                if case .get(let read) = response { read.keyValues.first } else { nil }
            }
            for (position, key) in chunk.enumerated() where found.count > 2 * position + 1 {
                pairs.append(
                    MigrationPair(
                        path: key.path, key: key.key, found: found[2 * position],
                        mark: found[2 * position + 1].flatMap { MigrationMark($0) }))
            }
            rest = rest.dropFirst(size)
        }
        return pairs
    }

    /// The paths of all keys that were copied.
    static func marked(_ cluster: ClusterReader) async throws(StepFailure) -> [String] {
        let all = KeyRange.prefix(Array((MigrationMark.prefix + "/").utf8))
        var paths = [String]()
        var next = all.key
        while true {
            var request = GetRequest(.range(next, all.rangeEnd))
            request.keysOnly = true
            request.limit = 5_000
            let answer = try await cluster.get(request)
            paths += answer.keyValues.map { MigrationMark.path(of: $0.key) }
            guard answer.more, let last = answer.keyValues.last else { return paths }
            next = last.key + [0]
        }
    }
}

/// What to do about one v2 key, from both sides and the mark of the last copy.
enum MigrationStep: Sendable, Hashable {
    /// v3 has it.
    case done
    /// Write it to v3.
    case write
    /// It is gone from v2, and the copy is unchanged: delete the copy.
    case remove
    /// Another client changed or deleted it in v3 after it was copied, and it did not change in v2.
    case moved
    /// It changed in v2, and another client wrote another value to v3.
    case conflict

    /// - Parameters:
    ///   - key: The v2 key; nil if it does not exist.
    ///   - found: The v3 key; nil if it does not exist.
    ///   - mark: The mark of the last copy; nil if it was never copied.
    init(_ key: V2Key?, found: KeyValue?, mark: MigrationMark?) {
        let isOurs = found != nil && found?.modRevision == mark?.revision
        guard let key else {
            self = isOurs ? .remove : .done
            return
        }
        let isSame = found?.value == key.value
        if mark?.index == key.index {
            self = isOurs || isSame ? .done : .moved
        } else if found == nil || isOurs {
            self = .write
        } else {
            self = isSame ? .done : .conflict
        }
    }
}

/// The note that a v2 key was copied: a v3 key, written in the same transaction as the copy.
///
/// As both have the same revision, the copy is unchanged as long as its revision is that of the mark. This is how a later
/// run knows which v3 keys it may overwrite, and which were changed or deleted by another client.
struct MigrationMark: Sendable, Hashable {
    /// The index of the v2 key when it was copied.
    var index: UInt64
    /// The revision of the mark, and of the copy that was written with it.
    var revision: Int64

    init(index: UInt64, revision: Int64) {
        self.index = index
        self.revision = revision
    }

    /// Nil for a value that is not a mark's.
    init?(_ pair: KeyValue) {
        guard let index = UInt64(String(decoding: pair.value, as: UTF8.self)) else { return nil }
        self.init(index: index, revision: pair.modRevision)
    }

    /// What all marks start with. It is followed by the path of the key, with its slash.
    static let prefix = "/etcd-playbook/migrate-v2"

    static func key(of path: String) -> [UInt8] { Array((prefix + path).utf8) }

    /// The path of the key that a mark is about.
    static func path(of mark: [UInt8]) -> String { String(decoding: mark.dropFirst(prefix.utf8.count), as: UTF8.self) }
}
