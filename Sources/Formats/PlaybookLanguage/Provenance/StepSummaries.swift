import YAMLSyntax

// Each iteration of a loop asks the same questions about its step, and a loop has a use for each written item. So the
// answers are worked out once.

/// What the arguments of a step say, as they are written.
struct ArgumentSummary: Sendable {
    let nameAFile: Bool
    let mentionCluster: Bool

    init(_ arguments: Node) {
        nameAFile = arguments.namesAFile
        mentionCluster = arguments.mentionsCluster
    }
}

/// What the uses of a step say about it.
struct UseSummary: Sendable {
    var argumentsReadTheRun = false
    var itemsReadTheRun = false
    var entryConditionsUseCluster = false
    var copiesValueOfKey = false
    var argumentsNameRun = false
    var valuesNameRun = false
    var argumentsUseSizes = false

    init(_ uses: [ValueUse]) {
        for use in uses {
            if use.keys.first == RepeatedEntry.key, use.readsTheRun { itemsReadTheRun = true }
            if use.isInArguments { add(argument: use) }
        }
    }

    private mutating func add(argument use: ValueUse) {
        if use.readsTheRun { argumentsReadTheRun = true }
        if use.origin.isValueOfKey, use.isInValue { copiesValueOfKey = true }
        if use.origin.fields.contains(where: Mention.sizeNames.contains) { argumentsUseSizes = true }
        if use.origin.root == .cluster, !use.isFromItem, use.keys.last == RepeatedEntry.conditionKey {
            entryConditionsUseCluster = true
        }
        guard use.namesRun, !use.isInForEach else { return }
        argumentsNameRun = true
        if !use.keys.contains("key") { valuesNameRun = true }
    }
}

extension ValueUse {
    /// Whether it is the outcome of a step or the state of the cluster, and has not come as an item.
    fileprivate var readsTheRun: Bool {
        switch origin.root {
        case .result, .cluster: !isFromItem
        default: false
        }
    }
}

extension PlaybookStep {
    /// Whether its arguments are known only at run time: they use the outcome of a step or the cluster, or name a file,
    /// which an earlier step may write. Whether the items of a loop are known is a fact of that loop.
    package var argumentsReadTheRun: Bool { useSummary.argumentsReadTheRun || argumentSummary.nameAFile }

    /// The same for the items of its own loop.
    package var itemsReadTheRun: Bool { useSummary.itemsReadTheRun || loop?.node.namesAFile == true }

    /// Whether its arguments, or the conditions of their entries, use the state of the cluster.
    package var argumentsUseCluster: Bool { useSummary.entryConditionsUseCluster || argumentSummary.mentionCluster }

    /// Whether it writes a value that an earlier step has read from a key.
    package var copiesValueOfKey: Bool { useSummary.copiesValueOfKey }

    /// Whether its arguments use the run's ID or time.
    package var argumentsNameRun: Bool { useSummary.argumentsNameRun }

    /// Whether they do so elsewhere than in the name of a key.
    package var valuesNameRun: Bool { useSummary.valuesNameRun }

    /// Whether its arguments use the size of a database, which every write changes.
    package var argumentsUseSizes: Bool { useSummary.argumentsUseSizes }
}
