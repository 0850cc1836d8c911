/// The commands that change a cluster and that a note, a warning or a help can name within a sentence.
///
/// Pasted without the operator's connection flags, such a command would change another cluster. JSON and journals keep
/// only the sentence, so a text report finds the command there by ``description``, and prints it with the flags.
/// Write every such command by interpolating a case, or give it to a ``Remedy``.
package enum RepairCommand: String, Sendable, CaseIterable, CustomStringConvertible {
    case breakLock = "lock break"
    case recoverSpace = "run space-recovery"
    case disarmAlarm = "do alarm-disarm"
    case defragment = "do defragment"
    case rebuild = "do rebuild"
    case promoteMember = "do member-promote"
    case removeMember = "do member-remove"

    /// The arguments, without the name of the program.
    package var words: [String] { rawValue.split(separator: " ").map(String.init) }

    /// The command as a sentence has it.
    package var description: String { Remedy.line(words) }
}
