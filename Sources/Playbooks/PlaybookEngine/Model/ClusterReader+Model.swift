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
