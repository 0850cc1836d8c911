import BackupStorage
import Foundation
import SystemTools
import TestSupport

/// A store in memory that takes batches, as a remote of rclone does.
struct BatchedStore: BatchStore {
    let files: MemoryStore
    /// Has the files that are sent.
    let host: MemoryStore

    func send(_ names: [String], from local: String, to folder: String) async throws(BackupProblem) {
        for name in names.sorted() {
            let file = files.create(folder + name, replacing: true, metadata: [:])
            try await file.write(try host.start(of: local + name, count: .max))
            try await file.commit()
        }
    }

    func fetch(_ names: [String], from folder: String, to local: String) throws(BackupProblem) {
        for name in names {
            let path = "\(local)/\(name)"
            try? FileManager.default.createDirectory(atPath: parentFolder(of: path), withIntermediateDirectories: true)
            if let bytes = files[folder + name] { try? writeFile(path, bytes) }
        }
    }

    func delete(_ names: [String], in folder: String) throws(BackupProblem) {
        for name in names { try files.delete(folder + name) }
    }

    func list(_ prefix: String, withFolders: Bool) throws(BackupProblem) -> Listing {
        try files.list(prefix, withFolders: withFolders)
    }

    func facts(of name: String) throws(BackupProblem) -> StoredFacts? { try files.facts(of: name) }
    func start(of name: String, count: Int) throws(BackupProblem) -> [UInt8] { try files.start(of: name, count: count) }

    func read(_ name: String, _ take: ([UInt8], StoredFacts) async throws(BackupProblem) -> Void)
        async throws(BackupProblem)
    { try await files.read(name, take) }

    func check(_ name: String, replacing: Bool) throws(BackupProblem) { try files.check(name, replacing: replacing) }

    func create(_ name: String, replacing: Bool, metadata: [String: String]) -> any UnfinishedFile {
        files.create(name, replacing: replacing, metadata: metadata)
    }

    func delete(_ name: String) throws(BackupProblem) { try files.delete(name) }
    func path(of name: String) -> String? { nil }
}
