import Synchronization
import SystemTools

/// Fetches files with changes in batches, one batch ahead of their reader.
///
/// It only saves time: a file that it does not have is read alone, and that read says what is wrong.
final class SegmentBatches: Sendable {
    private typealias Files = [BackupAddress: [UInt8]]

    private let store: any BatchStore
    private let batches: [[ContinuousBackupStore.Segment]]
    private let indexes: [BackupAddress: Int]
    /// The batches that are in use, and how many were begun.
    private let state = Mutex<(tasks: [Int: Task<Files, Never>], begun: Int)>(([:], 0))

    /// Begins with the first batch. Nil if the store is read as fast without.
    ///
    /// - Parameter segments: in the order in which they will be read.
    init?(_ segments: [ContinuousBackupStore.Segment], _ stores: BackupStores) {
        guard segments.count > 1, let store = stores.of(segments[0].address) as? any BatchStore else { return nil }
        let most = min(32 << 20, (UnnamedFile.room ?? .max) / 4)
        var batches: [[ContinuousBackupStore.Segment]] = [[]]
        var bytes: Int64 = 0
        var indexes: [BackupAddress: Int] = [:]
        for segment in segments where segment.bytes <= most {
            // A file takes at least a block.
            let size = max(segment.bytes, 4096)
            if bytes + size > most {
                batches.append([])
                bytes = 0
            }
            batches[batches.count - 1].append(segment)
            indexes[segment.address] = batches.count - 1
            bytes = bytes + size
        }
        self.store = store
        self.batches = batches
        self.indexes = indexes
        _ = task(for: -1)
    }

    deinit { cancel() }

    /// The file as it is stored; nil if it must be read alone.
    func bytes(of file: BackupAddress) async -> [UInt8]? {
        guard let task = indexes[file].flatMap(task(for:)) else { return nil }
        return await withTaskCancellationHandler {
            await task.value[file]
        } onCancel: {
            cancel()
        }
    }

    private func cancel() { for task in state.withLock({ $0.tasks.values }) { task.cancel() } }

    private func task(for index: Int) -> Task<Files, Never>? {
        state.withLock { state in
            while state.begun < min(index + 2, batches.count) {
                let before = state.tasks[state.begun - 1]
                let batch = batches[state.begun]
                state.tasks[state.begun] = Task { [store] in
                    _ = await before?.value
                    return await Self.fetch(batch, from: store)
                }
                state.tasks[state.begun - 3] = nil
                state.begun += 1
            }
            return state.tasks[index]
        }
    }

    private static func fetch(_ batch: [ContinuousBackupStore.Segment], from store: any BatchStore) async -> Files {
        guard var top = batch.first?.address.name, !Task.isCancelled, let folder = ScratchFolder() else { return [:] }
        top = RcloneStore.parts(top).folder
        while !batch.allSatisfy({ $0.address.name.hasPrefix(top) }) {
            top = RcloneStore.parts(String(top.dropLast())).folder
        }
        let names = batch.map { String($0.address.name.dropFirst(top.count)) }
        try? await store.fetch(names, from: top, to: folder.path)
        return await FileThread.shared.run {
            var files: Files = [:]
            for (segment, name) in zip(batch, names) where FileFacts("\(folder.path)/\(name)")?.bytes == segment.bytes {
                files[segment.address] = try? OpenFile("\(folder.path)/\(name)").read(
                    from: 0, count: Int(segment.bytes))
            }
            return files
        }
    }
}
