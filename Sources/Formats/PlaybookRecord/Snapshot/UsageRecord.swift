/// The result of `usage`.
package struct UsageRecord: Sendable, Codable {
    /// Raised when a field changes its meaning or is removed.
    package private(set) var schemaVersion = 1
    package private(set) var kind = "usage"
    package private(set) var verdict = Verdict.done
    package private(set) var exitCode: Int32 = 0
    /// The file, or the member that sent its database.
    package var source: String
    /// The size of the database in bytes.
    package var size: Int64
    /// Its approximate size after a defragmentation.
    package var sizeAfterDefragmentation: Int64
    /// Its approximate size after a compaction of all history, and a defragmentation.
    package var sizeAfterCompaction: Int64
    /// All keys together.
    package var total: Share
    /// Parts of the keys, the largest first.
    package var prefixes: [Share]
    package var largest: [LargeKey]
    /// The objects of Kubernetes by namespace and by kind, the largest first; missing if there are none.
    package var namespaces: [Group]?
    package var kinds: [Group]?
    /// The keys that were written most often.
    package var busiest: [BusyKey]?

    package init(
        source: String, size: Int64, sizeAfterDefragmentation: Int64, sizeAfterCompaction: Int64, total: Share,
        prefixes: [Share], largest: [LargeKey]
    ) {
        self.source = source
        self.size = size
        self.sizeAfterDefragmentation = sizeAfterDefragmentation
        self.sizeAfterCompaction = sizeAfterCompaction
        self.total = total
        self.prefixes = prefixes
        self.largest = largest
    }

    /// Keys with a common prefix.
    package struct Share: Sendable, Codable {
        package var prefix: KeyText
        /// Whether keys are omitted that are in a longer prefix of the list.
        package var isRest: Bool
        package var keys: Int
        /// The number of revisions of these keys in the database.
        package var revisions: Int
        /// The size of the latest revisions in bytes.
        package var live: Int64
        /// The size of older revisions and of deletions, in bytes.
        package var history: Int64

        package init(prefix: KeyText, isRest: Bool, keys: Int, revisions: Int, live: Int64, history: Int64) {
            self.prefix = prefix
            self.isRest = isRest
            self.keys = keys
            self.revisions = revisions
            self.live = live
            self.history = history
        }
    }

    /// Objects of Kubernetes with something in common.
    package struct Group: Sendable, Codable {
        package var name: String
        package var keys: Int
        package var revisions: Int
        package var live: Int64
        package var history: Int64

        package init(name: String, keys: Int, revisions: Int, live: Int64, history: Int64) {
            self.name = name
            self.keys = keys
            self.revisions = revisions
            self.live = live
            self.history = history
        }
    }

    /// A key that is written often, and the programs that write it.
    package struct BusyKey: Sendable, Codable {
        package var key: KeyText
        package var version: Int64
        package var writers: [String]

        package init(key: KeyText, version: Int64, writers: [String]) {
            self.key = key
            self.version = version
            self.writers = writers
        }
    }

    /// A key that uses much space.
    package struct LargeKey: Sendable, Codable {
        package var key: KeyText
        package var size: Int64
        /// How often it was written since its creation.
        package var version: Int64

        package init(key: KeyText, size: Int64, version: Int64) {
            self.key = key
            self.size = size
            self.version = version
        }
    }
}
