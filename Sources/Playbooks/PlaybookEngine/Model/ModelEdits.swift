package import EtcdClient

/// What a step does to keys, leases, users and roles, for the model on which later steps are planned.
///
/// A step can change millions of keys. Beyond the first thousand, only those that later steps read are kept.
package struct ModelEdits: Sendable, Equatable {
    package enum Edit: Sendable {
        /// `replacing` is the pair that the step has found; nil if the key does not exist.
        case put(KeyValue, replacing: KeyValue?)
        /// A single key must exist.
        case delete(KeyRange)
        /// The id is nil if the server chooses it.
        case grant(lease: Int64?, seconds: Int64)
        /// The step makes sure that this lease exists. Only the run reads its time to live from another lease.
        case copy(lease: Int64)
        case revoke(lease: Int64)
        case access(AuthChange)
        /// The name of the member that the step adds.
        case member(name: String?)
    }

    /// For which keys the edits are known.
    enum Extent: Sendable {
        case everything
        case ranges([KeyRange])
        case nothing
    }

    private(set) var all: [Edit]
    private(set) var extent: Extent
    private var bytes = 0
    private let readLater: @Sendable () -> [KeyRange]

    /// The edits of a step that cannot tell them. Later steps that read what it changes have a doubt.
    package static let unknown = ModelEdits(extent: .nothing) { [] }

    /// All edits of a step.
    package init(_ edits: [Edit]) {
        self.init(extent: .everything) { [] }
        all = edits
    }

    /// - Parameter readLater: finds the keys that later steps read.
    init(extent: Extent, readLater: @escaping @Sendable () -> [KeyRange]) {
        all = []
        self.extent = extent
        self.readLater = readLater
    }

    /// Whether it is worth adding more.
    package var isKept: Bool { if case .nothing = extent { false } else { true } }

    /// The name of the member that the step adds; nil if it adds none, or gives it no name.
    var memberName: String? { if case .member(let name)? = all.first { name } else { nil } }

    /// Adds one of possibly very many edits.
    package mutating func add(_ edit: Edit) {
        guard keeps(edit) else { return }
        all.append(edit)
        bytes += edit.bytes
        if case .everything = extent, all.count > 1_000 || bytes > 8 << 20 {
            let ranges = readLater()
            let before = all
            all = []
            bytes = 0
            extent = ranges.isEmpty ? .nothing : .ranges(ranges)
            for edit in before { add(edit) }
        } else if all.count > 100_000 || bytes > 32 << 20 {
            all = []
            extent = .nothing
        }
    }

    private func keeps(_ edit: Edit) -> Bool {
        switch (extent, edit) {
        case (.nothing, _): false
        case (.ranges(let ranges), .put(let pair, _)): ranges.contains { $0.contains(pair.key) }
        case (.ranges(let ranges), .delete(let range)): ranges.contains { $0.overlaps(range) }
        default: true
        }
    }

    /// Edits follow from an observation, and do not make two observations differ.
    package static func == (left: Self, right: Self) -> Bool { true }
}

extension ModelEdits.Edit {
    fileprivate var bytes: Int {
        switch self {
        case .put(let pair, let old): pair.key.count + pair.value.count + (old?.value.count ?? 0)
        case .delete(let range): range.key.count
        default: 0
        }
    }
}
