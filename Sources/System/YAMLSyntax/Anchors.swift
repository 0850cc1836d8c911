/// The anchors of a document, and which of them were used.
struct Anchors {
    struct Target {
        var node: Node
        /// The number of nodes that an alias of it represents.
        var cost: Int
        /// The nesting depth; 0 for a scalar.
        var height: Int
        /// The bytes of text that an alias of it represents.
        var bytes: Int
        var range: SourceRange
        var isUsed = false
    }

    var collectionAliases = 0
    /// The total bytes of text that aliases represent.
    var aliasedBytes = 0
    private var targets: [String: Target] = [:]
    private var openNames: Set<String> = []
    /// Anchors that are used inside themselves: invalid, but not unused.
    private var recursiveNames: Set<String> = []

    mutating func open(_ name: String) { openNames.insert(name) }
    mutating func close(_ name: String) { openNames.remove(name) }
    func isOpen(_ name: String) -> Bool { openNames.contains(name) }

    /// Adds an anchor; returns the position of an earlier one with the same name.
    mutating func define(_ name: String, _ node: Node, cost: Int, height: Int, at range: SourceRange) -> SourceRange? {
        let earlier = targets[name]
        let position = SourceRange(
            line: range.start.line, column: range.start.column, length: name.unicodeScalars.count + 1)
        targets[name] = Target(
            node: node, cost: cost, height: height, bytes: node.textBytes, range: position,
            isUsed: earlier?.isUsed ?? false)
        return earlier?.range
    }

    /// The node for an alias; nil inside the anchor itself, and if there is no such anchor.
    mutating func use(_ name: String) -> Target? {
        guard !openNames.contains(name) else {
            recursiveNames.insert(name)
            return nil
        }
        targets[name]?.isUsed = true
        return targets[name]
    }

    var unused: [(name: String, range: SourceRange)] {
        targets.filter { !$0.value.isUsed && !recursiveNames.contains($0.key) }.map { ($0.key, $0.value.range) }.sorted
        { $0.range < $1.range }
    }
}

extension Node {
    /// The nesting depth, including this collection.
    var height: Int {
        switch content {
        case .scalar: 0
        case .sequence(let items): 1 + (items.map(\.height).max() ?? 0)
        case .mapping(let entries): 1 + (entries.map(\.value.height).max() ?? 0)
        }
    }

    /// The bytes of all its texts, including keys.
    var textBytes: Int {
        switch content {
        case .scalar(let scalar): scalar.text.utf8.count
        case .sequence(let items): items.reduce(0) { $0 + $1.textBytes }
        case .mapping(let entries): entries.reduce(0) { $0 + $1.key.utf8.count + $1.value.textBytes }
        }
    }

    /// A placeholder for a node that could not be created.
    static func faulty(at range: SourceRange) -> Node {
        var node = Node(.scalar(Scalar("", style: .plain, start: range.start)), range: range)
        node.isFaulty = true
        return node
    }
}
