import EtcdClient
import FoundationEssentials

/// How a cache reads its values.
struct ValueFormat<Value: Sendable>: Sendable {
    typealias Batches = @Sendable ([KeyValue], _ take: (ArraySlice<KeyValue>, [Value]?) -> Void) -> Void

    let decode: EtcdCache<Value>.Decode
    /// Decodes several values at once where the format allows it.
    var batches: Batches = { pairs, take in take(pairs[...], nil) }

    init(decode: @escaping EtcdCache<Value>.Decode) { self.decode = decode }
}

extension ValueFormat where Value: Decodable {
    static var json: ValueFormat {
        var format = ValueFormat { bytes, _ in try JSONDecoder().decode(Value.self, from: Data(bytes)) }
        format.batches = { JSONBatches.decode($0, $1) }
        return format
    }
}

/// Some keys with their decoded values.
///
/// It has plain arrays, because the cache is not specialised for its type: tuples and enums with a value are slow there.
struct DecodedPage<Value: Sendable>: Sendable {
    /// The keys with a good value, in the order of `values`.
    private(set) var keys: [CacheKey] = []
    /// In the arrays that the decoder has returned, which saves a copy of each value.
    private(set) var values: [[Value]] = []
    private(set) var undecodable: [(key: CacheKey, error: UndecodableValue)] = []

    /// The keys with good and with bad values.
    var allKeys: [CacheKey] { undecodable.isEmpty ? keys : keys + undecodable.map(\.key) }

    /// - Parameter previous: the last good value of a name.
    init(_ pairs: [KeyValue], prefixLength: Int, _ format: ValueFormat<Value>, previous: (String) -> Value?) {
        keys.reserveCapacity(pairs.count)
        format.batches(pairs) { batch, decoded in
            if let decoded {
                for pair in batch { keys.append(CacheKey(pair, prefixLength: prefixLength)) }
                values.append(decoded)
                return
            }
            var singles: [Value] = []
            defer { values.append(singles) }
            for pair in batch {
                let key = CacheKey(pair, prefixLength: prefixLength)
                do {
                    singles.append(try format.decode(pair.value, previous(key.name)))
                    keys.append(key)
                } catch {
                    undecodable.append((key, UndecodableValue(key: pair.keyText, underlying: error)))
                }
            }
        }
    }

    /// Adds the good values to a table.
    func store(in table: inout [String: Value]) {
        var position = 0
        for batch in values {
            for index in 0..<batch.count { table.updateValue(batch[index], forKey: keys[position + index].name) }
            position += batch.count
        }
    }
}

/// The name of a key, with a hash of its value's bytes. Revisions would not show every difference after a restore.
struct CacheKey: Sendable {
    let name: String
    let digest: Int

    init(_ pair: KeyValue, prefixLength: Int) {
        name = pair.key.withUnsafeBufferPointer { key in
            String(decoding: UnsafeBufferPointer(rebasing: key.dropFirst(prefixLength)), as: UTF8.self)
        }
        var hasher = Hasher()
        pair.value.withUnsafeBytes { hasher.combine(bytes: $0) }
        digest = hasher.finalize()
    }

    /// The digests of the keys of several pages, by name.
    static func digests(of pages: [[CacheKey]]) -> [String: Int] {
        var digests = [String: Int](minimumCapacity: pages.reduce(0) { $0 + $1.count })
        for key in pages.joined() { digests[key.name] = key.digest }
        return digests
    }
}
