package import ClusterReading
import EtcdClient
package import PlaybookRecord

extension DiffRecord {
    /// Compares two states.
    ///
    /// - Parameter limit: how many keys to name.
    package init(
        _ comparison: KeyComparison, names: (from: String, to: String), limit: Int, showsValues: Bool,
        redact: (String) -> String
    ) async throws(StepFailure) {
        var comparison = comparison
        var total = Counts(prefix: KeyText([]))
        var keys = [Key]()
        var prefixes: [[UInt8]: Counts] = [:]
        while let (key, before, after) = try await comparison.next() {
            guard before?.value != after?.value else { continue }
            let change: Key.Change = before == nil ? .added : after == nil ? .deleted : .changed
            let prefix = Self.prefix(of: key)
            total.add(change)
            prefixes[prefix, default: Counts(prefix: KeyText(prefix))].add(change)
            guard keys.count < limit else { continue }
            keys.append(Key(key: KeyText(key), change: change))
            guard showsValues else { continue }
            let isSecret = [before, after].contains { pair in
                pair.map { ShownValues.all.hides(.stored($0.value, .key(KeyText(key)))) } == true
            }
            keys[keys.count - 1].diff = ValueDiff.lines(
                from: before?.value, to: after?.value, isSecret: isSecret, showsBytes: true, redact)
            guard !isSecret else { continue }
            keys[keys.count - 1].before = before.map { KeyText($0.value) }
            keys[keys.count - 1].after = after.map { KeyText($0.value) }
        }
        let most = prefixes.sorted { ($1.value.sum, $0.key.count) < ($0.value.sum, $1.key.count) }.prefix(20)
        self.init(
            from: names.from, to: names.to, total: total, prefixes: most.map(\.value), keys: keys,
            omitted: total.sum - keys.count)
    }

    /// The first two parts of a key, as `/registry/secrets/`.
    private static func prefix(of key: [UInt8]) -> [UInt8] {
        let slashes = key.indices.dropFirst().filter { key[$0] == UInt8(ascii: "/") }.prefix(2)
        return slashes.last.map { Array(key[...$0]) } ?? key
    }
}
