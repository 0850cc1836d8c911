import ClusterReading
import Glibc
import PlaybookEngine
import Synchronization
import SystemTools

/// Certificates and keys from pipes, as in `--cacert <(vault read …)`. A pipe can be read only once, and each new
/// connection reads its files again.
enum PipedFiles {
    private static let copies = Mutex<[String: UnnamedFile]>([:])

    /// The path of a copy in memory if this is a pipe, and otherwise the path itself.
    static func readable(_ path: String?) async throws(StepFailure) -> String? {
        var facts = stat()
        guard let path, stat(path, &facts) == 0, facts.st_mode & S_IFMT == S_IFIFO else { return path }
        if let copy = copies.withLock({ $0[path] }) { return copy.path }
        do throws(FileProblem) {
            guard let text = try readWholeFile(path, mebibytes: 4), text.contains("-----BEGIN") else {
                throw FileProblem(path, "is a pipe that has delivered no PEM data")
            }
            let copy = try UnnamedFile(in: "/dev/shm")
            try await copy.write(Array(text.utf8))
            copies.withLock { $0[path] = copy }
            return copy.path
        } catch {
            throw StepFailure(
                .configuration, error.description, help: "check the command that writes it, or use a file")
        }
    }
}
