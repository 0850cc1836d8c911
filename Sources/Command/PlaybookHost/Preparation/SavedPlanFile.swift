import FoundationEssentials
import Glibc
package import PlaybookRecord
import YAMLSyntax

/// Checks whether a path is a saved plan, and reads it.
package enum SavedPlanFile {
    /// The maximum size of a saved plan. The largest allowed playbook is far smaller.
    private static let limit = 16 << 20
    private static let byteOrderMark = Array("\u{FEFF}".utf8)

    private struct Form: Decodable {
        var savedPlan: Int
    }

    /// The plan in the file; nil if it is something else, such as a playbook.
    package static func read(_ path: String) throws(SessionFailure) -> SavedPlan? {
        guard path != "-", beginsAsObject(path), let bytes = try? YAMLFile.read(path, limit: limit) else { return nil }
        let data = Data(bytes.trimmingPrefix(byteOrderMark))
        guard let form = try? JSONDecoder().decode(Form.self, from: data) else { return nil }
        guard (1...SavedPlan.version).contains(form.savedPlan) else {
            throw SessionFailure(
                .invalid,
                """
                \(path) has plan format version \(form.savedPlan), but this command reads only versions 1 to \
                \(SavedPlan.version)
                """,
                help: "make a new plan with this version of etcd-playbook")
        }
        let plan: SavedPlan
        do { plan = try JSONDecoder().decode(SavedPlan.self, from: data) } catch {
            throw SessionFailure(.invalid, "the saved plan \(path) is corrupt", help: "make a new plan with plan --out")
        }
        if let known = plan.inputsDigest, known != digest(of: plan.inputs) {
            throw SessionFailure(
                .refused, "the inputs in the saved plan \(path) were changed after the plan was made",
                help: "make a new plan with plan --out")
        }
        return plan
    }

    /// The digest of a plan's own inputs.
    package static func digest(of inputs: GivenInputs) -> String {
        PlaybookFiles.digest(Array(inputs.canonicalText.utf8))
    }

    /// Whether a regular file starts with a brace. Most playbooks do not, and need no further check.
    private static func beginsAsObject(_ path: String) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return false }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var start = [UInt8](repeating: 0, count: 4)
        return Glibc.read(descriptor, &start, 4) > 0 && start.trimmingPrefix(byteOrderMark).first == UInt8(ascii: "{")
    }
}
