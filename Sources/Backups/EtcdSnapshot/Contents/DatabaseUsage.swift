import KubernetesObjects

/// What fills a database.
public struct DatabaseUsage: Sendable, Hashable {
    /// What the keys with a common beginning take.
    public struct Share: Sendable, Hashable {
        /// How the keys begin.
        public var prefix: [UInt8]
        /// Whether keys are left out that have a share of their own.
        public var isRest = false
        /// How many keys exist.
        public var keys = 0
        /// How many revisions of these keys the database has, deletions included.
        public var revisions = 0
        /// The bytes of the newest revisions of keys that exist.
        public var live: Int64 = 0
        /// The bytes of older revisions and deletions, which a compaction removes.
        public var history: Int64 = 0

        /// All bytes.
        public var size: Int64 { live + history }
    }

    /// A key that takes much space.
    public struct LargeKey: Sendable, Hashable {
        /// The key.
        public var key: [UInt8]
        /// The bytes of its newest revision.
        public var size: Int64
        /// How often it was written since it was created.
        public var version: Int64
    }

    /// What the objects of Kubernetes take.
    package struct Objects: Sendable, Hashable {
        /// By namespace, the largest first. Their prefixes are the names. Objects that are in none are left out.
        package var namespaces: [Share] = []
        /// By kind.
        package var kinds: [Share] = []
    }

    /// A key that is written often.
    package struct BusyKey: Sendable, Hashable {
        package var key: [UInt8]
        /// How often it was written since it was created.
        package var version: Int64
        /// The programs that wrote it, if it is an object of Kubernetes.
        package var writers: [String]
    }

    /// All keys together.
    public var total: Share
    /// Parts of the keys, none of which is in two of them, the largest first.
    public var shares: [Share]
    /// The largest keys, the largest first.
    public var largest: [LargeKey]
    /// The size of the file in bytes.
    public var size: Int64
    /// The approximate size in bytes after a defragmentation.
    public var sizeAfterDefragmentation: Int64
    /// The approximate size in bytes after a compaction up to the newest revision, and a defragmentation.
    public var sizeAfterCompaction: Int64
    /// Nil if there are no objects of Kubernetes.
    package var objects: Objects?
    /// The keys that were written most often, if there are objects of Kubernetes.
    package var busiest: [BusyKey] = []
}

extension EtcdDatabase {
    /// Finds out which keys fill the database.
    ///
    /// The file is read several times. Memory holds about 20 bytes for each key.
    ///
    /// - Parameters:
    ///   - prefix: only keys that begin with these bytes.
    ///   - count: how many of the largest keys to name.
    public func usage(prefix: [UInt8] = [], largest count: Int = 10) throws(SnapshotError) -> DatabaseUsage {
        try usage(largest: count) { $0.starts(with: prefix) }
    }

    /// The same for the keys that `isChosen` accepts.
    package func usage(
        largest count: Int, where isChosen: (UnsafeRawBufferPointer) -> Bool
    ) throws(SnapshotError) -> DatabaseUsage {
        file.progress?.expect(2 * file.size)
        var tree = PrefixTree()
        var all: (live: Int64, history: Int64) = (0, 0)
        let (summary, live) = try summarize { item, previous in
            let size = Int64(item.size)
            let previous = previous.map { Int64($0) }
            let added = item.isDeletion ? 0 : size
            all.live += added - (previous ?? 0)
            all.history += size - added + (previous ?? 0)
            guard isChosen(item.key) else { return }
            tree.update(item.key) { sum in
                sum.revisions += 1
                sum.keys += (item.isDeletion ? 0 : 1) - (previous == nil ? 0 : 1)
                sum.live += added - (previous ?? 0)
                sum.history += size - added + (previous ?? 0)
            }
        }
        let (total, shares) = tree.shares()
        // Pages are not quite full, whatever is in them.
        let used = Double(all.live + all.history)
        let kept = used > 0 ? Double(all.live) / used : 1
        let objects = tree.objects()
        let (largest, busiest) = try notableKeys(count, live, findsBusy: objects != nil, isChosen)
        return DatabaseUsage(
            total: total, shares: shares, largest: largest, size: summary.size,
            sizeAfterDefragmentation: summary.sizeAfterRewrite,
            sizeAfterCompaction: Int64(Double(summary.sizeAfterRewrite) * kept), objects: objects, busiest: busiest)
    }

    /// The largest keys, and those that were written most often.
    private func notableKeys(
        _ count: Int, _ live: LiveKeys, findsBusy: Bool, _ isChosen: (UnsafeRawBufferPointer) -> Bool
    ) throws(SnapshotError) -> ([DatabaseUsage.LargeKey], [DatabaseUsage.BusyKey]) {
        guard count > 0 else { return ([], []) }
        var largest: [DatabaseUsage.LargeKey] = []
        var busiest: [DatabaseUsage.BusyKey] = []
        try items(of: .key) { (item: BoltPage.Item) throws(SnapshotError) in
            // Most are too small, which shows without reading them.
            let size = Int64(item.bytes.count)
            let isLarge = largest.count < count || size >= largest[count - 1].size
            guard isLarge || findsBusy else { return }
            guard let item = StoredItem(item) else { throw foreignItem(in: "key") }
            let isBusy = findsBusy && (busiest.count < count || item.version >= busiest[count - 1].version)
            guard isLarge || isBusy, !item.isDeletion, isChosen(item.key), let newest = live.number(of: item.key) else {
                return
            }
            let key = Array(item.key)
            if isBusy {
                busiest.removeAll { $0.key == key }
                let position = busiest.firstIndex { $0.version <= item.version } ?? busiest.count
                let writers = KubernetesObject(Array(item.value))?.writers ?? []
                busiest.insert(.init(key: key, version: item.version, writers: Set(writers).sorted()), at: position)
                if busiest.count > count { busiest.removeLast() }
            }
            guard isLarge, newest == UInt32(clamping: item.size) else { return }
            largest.removeAll { $0.key == key }
            let position = largest.firstIndex { $0.size <= size } ?? largest.count
            largest.insert(DatabaseUsage.LargeKey(key: key, size: size, version: item.version), at: position)
            if largest.count > count { largest.removeLast() }
        }
        return (largest, busiest)
    }
}

/// Sums for each beginning of keys that ends with a separator.
struct PrefixTree {
    private struct Node {
        var parent: Int?
        /// What its keys take that are in no deeper node.
        var sum: DatabaseUsage.Share
        var children: [Int] = []
    }

    private var nodes = [Node(sum: DatabaseUsage.Share(prefix: []))]
    private var positions: [UInt64: Int] = [:]

    private static let separator = UInt8(ascii: "/")
    private static let deepest = 8
    /// Keys with more beginnings than this are counted in a shorter one.
    private static let mostNodes = 100_000

    /// Changes the sum for a key.
    mutating func update(_ key: UnsafeRawBufferPointer, _ change: (inout DatabaseUsage.Share) -> Void) {
        change(&nodes[node(of: key)].sum)
    }

    private mutating func node(of key: UnsafeRawBufferPointer) -> Int {
        var node = 0
        var depth = 0
        // FNV-1a with 64 bits, which can be continued from one separator to the next.
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for (index, byte) in key.enumerated() {
            hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3
            // A separator at the beginning tells nothing apart.
            guard byte == Self.separator, index > 0 else { continue }
            if let known = positions[hash] {
                node = known
            } else {
                guard nodes.count < Self.mostNodes else { return node }
                nodes.append(Node(parent: node, sum: DatabaseUsage.Share(prefix: Array(key.part(0..<(index + 1))))))
                nodes[node].children.append(nodes.count - 1)
                node = nodes.count - 1
                positions[hash] = node
            }
            depth += 1
            if depth == Self.deepest { return node }
        }
        return node
    }

    /// Sums by namespace and by kind; nil if there are no objects of Kubernetes.
    func objects() -> DatabaseUsage.Objects? {
        var namespaces: [String: DatabaseUsage.Share] = [:]
        var kinds: [String: DatabaseUsage.Share] = [:]
        for node in nodes where node.sum.revisions > 0 {
            guard let name = KubernetesName(key: node.sum.prefix + "x".utf8) else { continue }
            kinds[name.kind, default: .init(prefix: Array(name.kind.utf8))].add(node.sum)
            guard let namespace = name.namespace else { continue }
            namespaces[namespace, default: .init(prefix: Array(namespace.utf8))].add(node.sum)
        }
        guard !kinds.isEmpty else { return nil }
        func sorted(_ shares: [String: DatabaseUsage.Share]) -> [DatabaseUsage.Share] {
            shares.values.sorted {
                $0.size != $1.size ? $0.size > $1.size : $0.prefix.lexicographicallyPrecedes($1.prefix)
            }
        }
        return DatabaseUsage.Objects(namespaces: sorted(namespaces), kinds: sorted(kinds))
    }

    /// All keys together, and parts of them that matter: each has at least a twentieth of all, as far as keys have common
    /// beginnings.
    func shares() -> (total: DatabaseUsage.Share, parts: [DatabaseUsage.Share]) {
        var sums = nodes.map(\.sum)
        // Children were added after their parents.
        for index in nodes.indices.reversed() {
            if let parent = nodes[index].parent { sums[parent].add(sums[index]) }
        }
        let least = max(sums[0].size / 20, 1)
        var parts: [DatabaseUsage.Share] = []
        var open = [0]
        while let index = open.popLast() {
            let large = nodes[index].children.filter { sums[$0].size >= least }
            var rest = sums[index]
            for child in large { rest.subtract(sums[child]) }
            rest.isRest = !large.isEmpty
            if rest.revisions > 0 { parts.append(rest) }
            open += large
        }
        return (sums[0], parts.sorted { $0.size > $1.size })
    }
}

extension DatabaseUsage.Share {
    fileprivate mutating func add(_ other: Self) {
        keys += other.keys
        revisions += other.revisions
        live += other.live
        history += other.history
    }

    fileprivate mutating func subtract(_ other: Self) {
        keys -= other.keys
        revisions -= other.revisions
        live -= other.live
        history -= other.history
    }
}
