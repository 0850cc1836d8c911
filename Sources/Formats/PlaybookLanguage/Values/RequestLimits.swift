/// What etcd accepts in a transaction by default. Servers can be started with higher limits, so more is only a warning.
package enum RequestLimits {
    /// The warning for a transaction; nil if servers accept it.
    ///
    /// - Parameters:
    ///   - operations: the length of its longest list.
    ///   - bytes: the size of the keys and values that it writes.
    package static func problem(operations: Int, bytes: Int = 0) -> FieldProblem? {
        let isTooLarge = bytes > 3 << 19
        guard operations > 128 || isTooLarge else { return nil }
        let size = isTooLarge ? "writes \(ByteSize(Int64(bytes)))" : "has \(operations) operations"
        return FieldProblem(
            nil, "the transaction \(size), and by default servers accept \(isTooLarge ? "1.5MiB" : "128")",
            help: "to write many keys, use import", code: .largeRequest)
    }
}
