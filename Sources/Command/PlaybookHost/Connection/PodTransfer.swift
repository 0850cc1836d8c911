import Digests
package import KubernetesPods
import PlaybookRecord
import SystemTools

/// Copies a file out of a pod whose image has nothing but this program. `kubectl exec` can end early without an error,
/// so the bytes are followed by their checksum.
package enum PodTransfer {
    /// The part in the pod: writes the file to standard output.
    package static func send(_ path: String, to console: Console) throws(SessionFailure) {
        var hasher = SHA256Hasher()
        var offset = 0
        let file = try reading { () throws(FileProblem) in try OpenFile(path) }
        while true {
            let piece = try reading { () throws(FileProblem) in try file.read(from: offset, count: 1 << 20) }
            if piece.isEmpty { break }
            guard try console.write(data: piece) else { return }
            hasher.update(piece)
            offset += piece.count
        }
        _ = try console.write(data: hasher.finalize())
    }

    private static func reading<Value>(_ body: () throws(FileProblem) -> Value) throws(SessionFailure) -> Value {
        do throws(FileProblem) { return try body() } catch { throw SessionFailure(.inputMissing, "\(error)") }
    }

    /// The part on this host: runs kubectl, and creates the file only if all of it has arrived.
    ///
    /// - Returns: its size.
    package static func receive(
        _ path: String, from kubectl: Kubectl, _ arguments: [String]
    ) async throws(SessionFailure) -> Int64 {
        var launch = ChildLaunch(
            collecting: "kubectl", Array(kubectl.words.dropFirst()) + arguments, environment: kubectl.environment)
        launch.errors = .inherited
        launch.hasTerminal = false
        let end: Result<Int64, SessionFailure>
        do throws(FileProblem) {
            let file = try await AtomicFile.create(path, replacing: false)
            defer { file.discard() }
            let child = try await ChildProcess.start(launch)
            do throws(FileProblem) { end = try await copy(child, to: file) } catch {
                await child.kill()
                throw error
            }
        } catch { throw SessionFailure(.outputUnwritable, "\(error)") }
        return try end.get()
    }

    /// The size, or why the pod has not delivered the file.
    private static func copy(_ child: ChildProcess, to file: AtomicFile) async throws(FileProblem) -> Result<
        Int64, SessionFailure
    > {
        var hasher = SHA256Hasher()
        var size: Int64 = 0
        var tail: [UInt8] = []
        while case let piece = await child.read(), !piece.isEmpty {
            let bytes = tail + piece
            let content = Array(bytes.dropLast(SHA256Hasher.digestLength))
            tail = Array(bytes.suffix(SHA256Hasher.digestLength))
            hasher.update(content)
            size += Int64(content.count)
            try await file.write(content)
        }
        let status = await child.finish()
        guard status != .exited(Verdict.inputMissing.exitCode) else {
            let help = "to list the backups, leave out the name"
            return .failure(SessionFailure(.inputMissing, "\(file.path) was not written", help: help))
        }
        guard status == .exited(0), tail == hasher.finalize() else {
            let cause = "the backup has not arrived completely, so \(file.path) was not written"
            return .failure(SessionFailure(.failed, cause, help: "try again"))
        }
        try await file.commit()
        return .success(size)
    }
}
