import ClusterReading
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord

/// What to do with a key that had a lease in its source, if this cluster does not have that lease.
enum MissingLease: String, PlaybookEnum {
    case fail, skip, permanent

    /// What a step does that may have written keys already. It has found all leases before its first write, so a
    /// missing lease has ended since then, and its keys would be gone by now.
    func orSkipOnceBegun(_ cluster: ClusterReader) -> MissingLease {
        let hasWritten = cluster.totals["written"] ?? .integer(0) != .integer(0)
        let isResumed = cluster.earlierCalls.contains { $0.isMade || $0.isOpen }
        return self == .fail && (hasWritten || isResumed) ? .skip : self
    }

    /// What the report says about the keys whose leases are missing.
    ///
    /// - Throws: `refused` if the operator has not said what to do with them.
    func notes(on keys: KeyTally, of source: String) throws(StepFailure) -> [StepNote] {
        guard keys.count > 0 else { return [] }
        switch self {
        case .fail: throw .leasesMissing(keys, source)
        case .skip: return ["left out, because this cluster does not have the lease of \(keys.words)"]
        case .permanent: return ["made permanent, because this cluster does not have the lease of \(keys.words)"]
        }
    }
}

extension StepFailure {
    fileprivate static func leasesMissing(_ keys: KeyTally, _ source: String) -> StepFailure {
        let help = "to leave such keys out, set the argument missing-lease to skip"
        let override = Remedy.Override(["missing-lease": "permanent"], to: "write them as keys that never expire")
        return StepFailure(
            .refused, "\(source) shows a lease that this cluster does not have for \(keys.words)", help: help
        ).offering(override)
    }
}
