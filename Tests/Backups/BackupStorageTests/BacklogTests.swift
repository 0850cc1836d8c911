import Foundation
import Synchronization
import SystemTools
import TestSupport
import Testing

@testable import BackupStorage

@Suite("What a slow store has not taken yet")
struct BacklogTests {
    @Test("Pieces come back in their order, and none can be read on the disk")
    func order() async throws {
        var random = SeededGenerator(seed: 3)
        let backlog = Backlog()
        let secret = Array(UUID().uuidString.utf8)
        var waiting: [[UInt8]] = []
        for number in 0..<60 {
            let piece = secret + [UInt8](repeating: UInt8(number), count: random.number(1...1_000_000))
            // Without room in TMPDIR, it takes only what fits into its memory.
            if await backlog.add(piece) { waiting.append(piece) }
            guard random.once(in: 3), !waiting.isEmpty else { continue }
            let isNext = try await backlog.take() == waiting.removeFirst()
            #expect(isNext)
        }
        for name in try namesInFolder("/proc/self/fd") {
            let path = "/proc/self/fd/\(name)"
            guard (try? FileManager.default.destinationOfSymbolicLink(atPath: path))?.hasSuffix("(deleted)") == true,
                let start = try? OpenFile(path).read(from: 0, count: 2 << 20)
            else { continue }
            #expect(Data(start).range(of: Data(secret)) == nil)
        }
        for piece in waiting {
            let isNext = try await backlog.take() == piece
            #expect(isNext)
        }
        #expect(try await backlog.take() == nil)
    }

    @Test(
        "A failure of the store ends the backup, and leaves nothing", arguments: ["200 OK", "507 Insufficient Storage"])
    func failure(status: String) async throws {
        let isGood = status == "200 OK"
        let server = try BucketServer { !isGood && $0.query["partNumber"] == "2" ? status : nil }
        let places = BackupStores(environment: server.environment)
        let pieces = (0..<20).map { [UInt8](repeating: $0, count: 1_000_000) }
        var problem: BackupProblem?
        do throws(BackupProblem) {
            try await places.write(BackupAddress("s3://backups/a.db"), replacing: false, spools: true) {
                file async throws(BackupProblem) in
                for piece in pieces { try await file.write(piece) }
            }
        } catch { problem = error }
        let isStored = server.objects["a.db"]?.bytes == (isGood ? pieces.flatMap { $0 } : nil)
        #expect(isStored && problem?.isFull == (isGood ? nil : true) && server.openUploads == 0)
    }
}
