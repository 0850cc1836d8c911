import ClusterReading
import EtcdClient
import PlaybookLanguage
import PlaybookRecord

extension ExpectedError {
    /// Whether this is the failure that the step expects.
    ///
    /// - Parameter changes: whether the step is one that changes the cluster. A read with a rejected login still fits,
    ///   because playbooks check in that way that an old password no longer works.
    func fits(_ failure: StepFailure, changes: Bool) -> Bool {
        if changes, isOnlyLogin(failure) { return false }
        guard let kind = failure.errorClass, kind != .unknown else { return false }
        return (`class` == nil || `class`?.value == kind)
            && (message.map { failure.message.contains($0.value) } ?? true)
    }

    /// Turns the expected failure into a success, and a success into a failure. Other failures remain.
    ///
    /// - Parameter changes: whether the step is one that changes the cluster.
    func judge(_ result: StepResult, changes: Bool) -> StepResult {
        var judged = result
        judged.outputs = [:]
        if let failure = result.failure {
            guard fits(failure, changes: changes) else {
                var result = result
                if isOnlyLogin(failure) { result.failure?.help = Self.untested }
                return result
            }
            if isOnlyLogin(failure) { judged.notes.append(.warning(Self.untested)) }
            judged.failure = nil
            judged.notes.append("failed as expected: \(failure.withoutAdvice)")
        } else {
            let isDone = changes && result.effects.isEmpty
            let what = isDone ? "there was nothing to do" : "it succeeded"
            judged.failure = StepFailure(.failed, "\(what), but \(words) was expected")
        }
        return judged
    }

    private func isOnlyLogin(_ failure: StepFailure) -> Bool { failure.code == .authFailed && message == nil }

    private static let untested = """
        the login was rejected, so no permission was tested. Correct the credentials; or, to test the login itself, add \
        message: "authentication failed" to expect-error
        """

    /// "a failure of class "denied" with "permission" in its message"
    var words: String {
        "a failure" + (`class`.map { " of class \"\($0.value.rawValue)\"" } ?? "")
            + (message.map { " whose message contains \"\($0.value)\"" } ?? "")
    }
}

extension StepFailure {
    /// What has happened, for a failure that needs no repair. The message of a rejected call ends with advice.
    var withoutAdvice: String { serverMessage ?? message }

    /// The error class of the failure in playbooks; nil for failures that a playbook cannot name, such as a refusal by
    /// a guard.
    var errorClass: ErrorClass? { ErrorClass(rawValue: kind.rawValue) }
}
