/// A list from a file of inputs that an empty variable or an empty `--set` has replaced.
///
/// The input is then an empty list, as `[]` would make it. But a CI job sets an empty variable for each optional parameter,
/// so it may be an accident.
package struct EmptiedList: Sendable {
    /// The name of the input.
    package var input: String
    /// `--set`, or the name of the variable.
    package var source: String
    /// The list of the file.
    package var replaced: Value
}

extension Scope {
    /// The scope that the playbook would have with the lists of its file of inputs.
    package func restoring(_ lists: [EmptiedList]) -> Scope {
        var scope = self
        for list in lists { scope.set("inputs.\(list.input)", list.replaced) }
        return scope
    }
}
