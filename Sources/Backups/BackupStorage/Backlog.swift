import Digests
import Glibc
import SystemTools

/// The pieces of a backup that its store has not taken yet, in their order: some in memory, and the rest in `TMPDIR`.
///
/// What is on the disk has no name, and is encrypted with a key that only this value has. That also shows if the disk
/// changes it. One task may add while another one takes.
actor Backlog {
    private enum Piece {
        case memory([UInt8])
        case disk(UnnamedFile, Range<Int>, nonce: [UInt8])
    }

    private var pieces: ArraySlice<Piece> = []
    private var inMemory = 0
    private var onDisk = 0
    /// The file that takes the next piece. A file is gone when its last piece is taken.
    private var file: (content: UnnamedFile, size: Int)?
    private var usesDisk = true
    private var sealed: UInt64 = 0
    private let key = (0..<32).map { _ in UInt8.random(in: 0 ... .max) }

    private static let memory = 8 << 20
    private static let fileSize = 64 << 20
    /// What always stays free: the disk can be that of etcd.
    private static let reserve = 256 << 20

    /// False if there is no room for it at the moment.
    func add(_ bytes: [UInt8]) async -> Bool {
        if inMemory < Self.memory {
            inMemory += bytes.count
            pieces.append(.memory(bytes))
            return true
        }
        guard let (content, start) = fileWithRoom() else { return false }
        sealed += 1
        let nonce = [0, 0, 0, 0] + withUnsafeBytes(of: sealed) { Array($0) }
        guard let secret = Sealing.seal(bytes[...], key: key, nonce: nonce), (try? await content.write(secret)) != nil
        else {
            file = nil
            usesDisk = false
            return false
        }
        file = (content, start + secret.count)
        onDisk = onDisk + secret.count
        pieces.append(.disk(content, start..<(start + secret.count), nonce: nonce))
        return true
    }

    /// The oldest piece; nil if there is none at the moment.
    func take() async throws(BackupProblem) -> [UInt8]? {
        guard let piece = pieces.first else { return nil }
        // A slice keeps what it has dropped.
        pieces[pieces.startIndex] = .memory([])
        pieces.removeFirst()
        switch piece {
        case .memory(let bytes):
            inMemory -= bytes.count
            return bytes
        case .disk(let file, let range, let nonce):
            onDisk -= range.count
            let secret = await FileThread.shared.run { try? file.read(from: range.lowerBound, count: range.count) }
            if let secret, let bytes = Sealing.open(secret[...], key: key, nonce: nonce) { return bytes }
            throw BackupProblem(
                .store, "part of the backup was buffered in \(UnnamedFile.folder) and cannot be read back",
                advice: "check that disk, or set TMPDIR to another disk")
        }
    }

    /// It uses at most half of the free space.
    private func fileWithRoom() -> (content: UnnamedFile, size: Int)? {
        if let file, file.size < Self.fileSize { return file }
        file = nil
        guard usesDisk, UnnamedFile.room ?? 0 >= max(onDisk, Self.reserve) + 2 * Self.fileSize else { return nil }
        file = (try? UnnamedFile()).flatMap { Self.isInMemory($0) ? nil : ($0, 0) }
        usesDisk = file != nil
        return file
    }

    /// A file of tmpfs counts against the memory limit of a service or a pod. Only such files answer `F_GET_SEALS`.
    private static func isInMemory(_ file: UnnamedFile) -> Bool {
        let descriptor = open(file.path, O_RDONLY | O_CLOEXEC)
        defer { close(descriptor) }
        return fcntl(descriptor, 1034) >= 0
    }
}
