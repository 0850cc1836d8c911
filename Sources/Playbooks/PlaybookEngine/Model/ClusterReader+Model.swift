package import PlaybookRecord

/// What an action can ask about the earlier steps of its plan. In a run, they have happened.
extension ClusterReader {
    /// Reads the cluster as it is before the run.
    package var base: ClusterReader { ClusterReader(context.seeing(nil)) }

    /// Collects the edits of a step that may have very many; in a run, it keeps none.
    package var edits: ModelEdits {
        guard let reader = context.plan?.model, reader.model.isComplete else { return .unknown }
        return ModelEdits(extent: .everything, readLater: reader.readLater)
    }

    /// Whether an earlier step of the plan provides this lease for copies, and no later one has revoked it.
    package func hasCopiedLease(_ id: Int64) -> Bool {
        guard let model = context.plan?.model?.model else { return false }
        return model.copiedLeases.contains(id) && model.leases[id] == nil
    }

    /// The revision to which an earlier step of the plan compacts; nil if none does.
    package var plannedCompaction: Int64? { context.plan?.model?.model.compactedTo }

    /// Whether an earlier step of the plan defragments a member.
    package var followsDefragmentation: Bool { context.plan?.model?.model.hasDefragmented == true }

    /// Whether an earlier step of the plan changes, or may change, one of these.
    package func followsChange(of subjects: [Subject]) -> Bool {
        guard let reader = context.plan?.model, reader.model.isComplete else { return false }
        return reader.touched.step(touching: subjects) != nil
    }
}
