import Glibc
import PlaybookActions
import PlaybookHost
import PlaybookJobs
import SystemTools

extension PlaybookSource {
    /// Uses the built-in playbook that has the name in `path`, unless a file or a directory of playbooks has that name.
    ///
    /// - Parameter output: is told which playbook is used; nil to tell nobody.
    mutating func findBuiltIn(_ output: CommandOutput?) {
        shipped = Starter.shipped.map(\.text)
        var facts = stat()
        guard Starter.shipped.contains(where: { $0.name == path }),
            lstat(path, &facts) != 0 || (try? PlaybookFiles.expand(path)) == nil
        else { return }
        if let own = [path + ".yaml", path + ".yml"].first(where: isRegularFile) {
            output?.warnEvenIfQuiet("using the built-in playbook \(path), not your file; for that, write \(own)")
        } else {
            output?.announce("Using the built-in playbook \(path).")
        }
        path = BuiltInPlaybook.path(of: path)
    }
}
