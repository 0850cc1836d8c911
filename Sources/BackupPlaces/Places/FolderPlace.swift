import Glibc
import SystemTools

/// The files of this host. A name is a path.
struct FolderPlace: Place {
    func list(_ prefix: String, entering enters: @escaping @Sendable (String) -> Bool) async throws(BackupProblem)
        -> [StoredFile]
    {
        let folder = prefix.lastIndex(of: "/").map { String(prefix[...$0]) } ?? ""
        return try await Self.onFileThread { () throws(FileProblem) in
            try Self.files(in: folder, below: "", enters).filter { $0.name.hasPrefix(prefix) }
        }
    }

    private static func files(
        in top: String, below: String, _ enters: (String) -> Bool
    ) throws(FileProblem) -> [StoredFile] {
        let folder = top + below
        let names: [String]
        do throws(FileProblem) {
            names = try namesInFolder(folder.count > 1 ? String(folder.dropLast()) : folder.isEmpty ? "." : folder)
        } catch {
            // A folder beside ours can be closed, as lost+found is.
            guard error.isMissing || error.code == EACCES && below.count(where: { $0 == "/" }) == 1 else { throw error }
            return []
        }
        var found: [StoredFile] = []
        for name in names {
            if let facts = FileFacts(folder + name) {
                found.append(StoredFile(name: folder + name, bytes: facts.bytes))
            } else if enters(below + name), isFolder(folder + name) {
                found += try files(in: top, below: below + name + "/", enters)
            }
        }
        return found
    }

    func facts(of name: String) async -> StoredFacts? {
        await FileThread.shared.run { FileFacts(name) }.map { StoredFacts(bytes: $0.bytes, modified: $0.modified) }
    }

    func start(of name: String, count: Int) async throws(BackupProblem) -> [UInt8] {
        try await Self.onFileThread { () throws(FileProblem) in try OpenFile(name).read(from: 0, count: count) }
    }

    func read(
        _ name: String, _ take: ([UInt8], StoredFacts) async throws(BackupProblem) -> Void
    ) async throws(BackupProblem) {
        let file = try await Self.onFileThread { () throws(FileProblem) in try OpenFile(name) }
        let facts = await facts(of: absolutePath(name)) ?? StoredFacts(bytes: 0, modified: nil)
        // Most files are small, and a buffer is filled with zeros first.
        let size = Int(min(max(facts.bytes + 1, 4096), 1 << 20))
        for place in stride(from: 0, to: .max, by: size) {
            let piece = try await Self.onFileThread { () throws(FileProblem) in try file.read(from: place, count: size)
            }
            if !piece.isEmpty { try await take(piece, facts) }
            if piece.count < size { return }
        }
    }

    func check(_ name: String, replacing: Bool) async throws(BackupProblem) {
        try await Self.onFileThread { () throws(FileProblem) in
            try AtomicFile.checkCreatingFolder(name, replacing: replacing)
        }
    }

    func create(
        _ name: String, replacing: Bool, metadata: [String: String]
    ) async throws(BackupProblem) -> any UnfinishedFile {
        do throws(FileProblem) {
            return NewFile(try await AtomicFile.createWithFolder(name, replacing: replacing))
        } catch { throw BackupProblem(error) }
    }

    func delete(_ name: String) async throws(BackupProblem) {
        try await Self.onFileThread { () throws(FileProblem) in
            guard unlink(name) == 0 || errno == ENOENT else { throw FileProblem(name, "cannot be deleted", errno) }
        }
    }

    func path(of name: String) -> String? { name }

    private static func onFileThread<Value: Sendable>(
        _ work: @escaping @Sendable () throws(FileProblem) -> Value
    ) async throws(BackupProblem) -> Value {
        do throws(FileProblem) { return try await FileThread.shared.run(work) } catch { throw BackupProblem(error) }
    }
}

private final class NewFile: UnfinishedFile {
    private let file: AtomicFile

    init(_ file: AtomicFile) { self.file = file }

    func write(_ bytes: [UInt8]) async throws(BackupProblem) {
        do throws(FileProblem) { try await file.write(bytes) } catch { throw BackupProblem(error) }
    }

    func commit() async throws(BackupProblem) {
        do throws(FileProblem) { try await file.commit() } catch { throw BackupProblem(error) }
    }

    func discard() { file.discard() }
}
