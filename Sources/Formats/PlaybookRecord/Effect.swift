package import PlaybookLanguage

/// One predicted change of a step, with the state before and after it.
package struct Effect: Sendable, Hashable, Codable {
    /// Unique within its step. Plan, journal and report use it to identify the effect.
    package var id: String
    package var change: Change
    /// The current state, in words; nil if there is nothing yet.
    package var before: String?
    /// The state afterwards, in words; nil if nothing is left.
    package var after: String?
    package var certainty: Certainty
    /// The risks that the playbook accepts for this effect; guards check them.
    package var overrides: Set<RiskOverride>
    /// Whether it removes a member whose hash differs from that of a majority under a CORRUPT alarm. It is not stored.
    package var removesDivergent = false
    /// The value that is written, if the plan knows it; only saved plans keep it.
    package var value: ValueDigest?
    /// The values of a key before and after; no journal keeps them.
    package var contents = Contents(old: nil, new: nil)
    /// Whether it deletes a user or a role, or disables authentication.
    package var dropsAccessRule = false

    /// What a plan knows of the data that an effect concerns. It is not part of the identity of an effect.
    package struct Contents: Sendable, Hashable {
        /// The values of a key; nil for a key that does not exist.
        package var old: [UInt8]?
        package var new: [UInt8]?
        /// Whether the key is written from a secret, so that no flag shows either value.
        package var isSecret = false
        /// Whether the key is written from a template. No flag shows the old value, because the template may have had a
        /// secret.
        package var isTemplate = false
        /// The paths of a JSON document that change. A plan shows them instead of either value.
        package var document: DocumentChange?
        /// The keys of its step whose new values come from an encrypted file.
        package var decrypted = DecryptedKeys.listed([])
        /// None of the keys that the effect overwrites or deletes was written after this revision. Nil if it loses no
        /// value of a key.
        package var oldRevision: Int64?

        /// The keys of an effect that changes only some keys of its range; nil for other effects.
        package var keys: ChangedKeys?
        /// What else the effect sets or removes, such as `lease=77` or `role read of user ann`. The run of a saved plan may
        /// have fewer of them, but no others. Saved plans have their digests, so their spelling must stay.
        package var terms: [String]
        /// What saved plans of version 2 are bound to instead of keys and terms: sizes, counts, leases or permissions.
        package var facts: [String]

        package init(
            old: [UInt8]? = nil, new: [UInt8]? = nil, oldRevision: Int64? = nil, keys: ChangedKeys? = nil,
            terms: [String] = [], facts: [String] = []
        ) {
            self.old = old
            self.new = new
            self.oldRevision = oldRevision
            self.keys = keys
            self.terms = terms
            self.facts = facts
        }

        package static func == (left: Self, right: Self) -> Bool { true }
        package func hash(into hasher: inout Hasher) {}
    }

    private enum CodingKeys: String, CodingKey {
        case id, change, before, after, certainty
        case overrides = "consents"
    }

    package init(
        _ id: String, _ change: Change, before: String? = nil, after: String? = nil, certainty: Certainty = .will,
        overrides: Set<RiskOverride> = [], value: ValueDigest? = nil, contents: Contents = Contents(old: nil, new: nil)
    ) {
        self.value = value
        self.contents = contents
        self.id = id
        self.change = change
        self.before = before
        self.after = after
        self.certainty = certainty
        self.overrides = overrides
    }
}

/// The keys whose values come from an encrypted file. Only `--show-values` shows these.
package enum DecryptedKeys: Sendable, Equatable {
    /// A single file need not fit into memory.
    case all
    case listed(Set<[UInt8]>)

    package func contains(_ key: [UInt8]) -> Bool {
        guard case .listed(let keys) = self else { return true }
        return keys.contains(key)
    }
}

/// The keys behind an effect that stands for many. Plans name the first ones, and a saved plan is bound to them.
package struct ChangedKeys: Sendable, Equatable {
    /// The first keys; at most ``limit``.
    package var entries: [Entry] = []
    package var count = 0
    package let limit: Int
    /// The size of the largest value that is written.
    package var largestValue = 0

    /// The change of one key.
    package struct Entry: Sendable {
        package var key: [UInt8]
        /// The digest of the new value; nil for a deletion, and if the value is not known.
        package var value: String?
        /// When the key was last written; 0 if it does not exist.
        package var oldRevision: Int64
        /// The key of this cluster from which the value is copied; nil if it comes from elsewhere.
        package var origin: (key: [UInt8], revision: Int64)?
        /// When the key expires from which the value is copied; nil if it does not.
        package var expiry: Expiry?
        /// The values themselves, only for the keys that a report shows.
        package var shown: (old: [UInt8]?, new: [UInt8]?)

        package init(key: [UInt8], value: String?, oldRevision: Int64) {
            self.key = key
            self.value = value
            self.oldRevision = oldRevision
        }
    }

    package enum Expiry: Sendable, Codable {
        /// With a lease of its own cluster. The ID is decimal text, because other readers of JSON round large numbers.
        case lease(id: String)
        /// A key of the v2 API has a time instead.
        case time(at: Timestamp)

        package init?(lease: Int64) { if lease == 0 { return nil } else { self = .lease(id: String(lease)) } }
    }

    package init(limit: Int = 0) { self.limit = limit }

    /// How many keys the reports for people show, and how many the JSON has.
    package static let mostShown = 10
    package static let mostNamed = 100

    /// The keys follow from an observation, and do not make two observations differ.
    package static func == (left: Self, right: Self) -> Bool { true }
}

/// The digest of a value, so that a saved plan can tell whether the same value would be written again.
///
/// It is computed only when it is needed, and is not part of the identity of an effect.
package struct ValueDigest: Sendable, Hashable {
    private let compute: @Sendable () -> String

    package init(_ compute: @escaping @Sendable () -> String) { self.compute = compute }

    /// SHA-256, in hexadecimal.
    package var text: String { compute() }

    package static func == (left: Self, right: Self) -> Bool { true }
    package func hash(into hasher: inout Hasher) {}
}

/// How certain a plan is that an effect will be made.
package enum Certainty: Sendable, Hashable, Codable {
    case will
    /// It depends on something that is known only at run time; the text says on what.
    case may(String)
}

/// A risk that the playbook accepts with an argument of the action.
package enum RiskOverride: String, Sendable, Hashable, Codable, CaseIterable {
    /// `allow-downtime`: the cluster may lose quorum while a member is defragmented.
    case downtime
    /// `even-if-healthy`: a healthy member may be removed.
    case removalOfHealthy
    /// `even-if-unproven`: a member that does not respond may be removed although no other member confirms that it is
    /// down.
    case removalOfUnproven
    /// `allow-risky-release`: a release with a known bug may be defragmented.
    case riskyRelease
    /// `even-if-worse`: a member may lead although it cannot reach every voter, or has a much slower disk.
    case worseLeader
}

/// The severity of an effect, for its confirmation.
package enum EffectKind: String, Sendable, Hashable, Codable, Comparable {
    /// A local file; the cluster remains unchanged.
    case file
    case write
    /// A member is unavailable for a while.
    case blocking
    /// It is irreversible.
    case destructive

    package static func < (left: Self, right: Self) -> Bool { left.rank < right.rank }

    private var rank: Int {
        switch self {
        case .file: 0
        case .write: 1
        case .blocking: 2
        case .destructive: 3
        }
    }
}

/// A part of the cluster that a step reads or changes.
package enum Subject: Sendable, Hashable {
    /// The keys from the first up to, but not including, the second. An empty end means only the first key; a single
    /// zero byte means all keys from the first onwards.
    case keys([UInt8], end: [UInt8])
    /// The current revision of the key space.
    case revision
    /// The oldest revision that is available.
    case compaction
    /// The list of leases.
    case leases
    /// Whether this lease exists.
    case lease(String)
    /// The members and their state.
    case members
    /// Only which members there are, and their peer URLs.
    case memberList
    case leader
    case alarms
    /// The sizes of the members' databases.
    case storage
    /// The database size of one member, by its id.
    case memberStorage(String)
    case auth
    /// What the v2 API holds.
    case v2Data
    case file(String)

    package var isFile: Bool { if case .file = self { true } else { false } }
}
