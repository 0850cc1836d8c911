import SystemTools

extension RcloneStore: BatchStore {
    func send(_ names: [String], from local: String, to folder: String) async throws(BackupProblem) {
        // The caller deletes its files after a success.
        guard !isDryRun else {
            throw BackupProblem(
                .configuration, "the environment variable RCLONE_DRY_RUN is set, so rclone would not upload any files",
                advice: "unset it")
        }
        let habits = try await habits(of: folder)
        // One after the other, so that a reader never finds a file without the one before it.
        let flags = ["--ignore-times", "--check-first", "--order-by", "name", "--transfers", "1", "--checkers", "1"]
        let isDirect = !habits.renames || habits.hidesCopies == true
        let first = isDirect ? folder : Self.hidden(String(folder.dropLast()), "unfinished")
        var isStored = try await rclone.run(
            ["copy", "--error-on-no-transfer"] + flags, only: names, .file(local), rclone.address(first))
        if isStored, !isDirect {
            isStored = try await rclone.run(
                ["move"] + flags, only: names, rclone.address(first), rclone.address(folder))
        }
        guard isStored else { throw unwritten(folder) }
    }

    func fetch(_ names: [String], from folder: String, to local: String) async throws(BackupProblem) {
        // OpenSSH begins to refuse logins if more than ten are under way.
        let width = ["transfers", "checkers"].filter { rclone.environment["RCLONE_\($0.uppercased())"] == nil }
        // Each file has a digest of its own.
        let flags = ["copy", "--ignore-checksum", "--retries", "1"] + width.map { "--\($0)=8" }
        _ = try await rclone.run(flags, only: names, rclone.address(folder), .file(local))
    }

    func facts(of files: [StoredFile], in folder: String) async throws(BackupProblem) -> [StoredFacts]? {
        // With RCLONE_DRY_RUN, or without room in TMPDIR, no file would arrive.
        guard !isDryRun, let scratch = ScratchFolder() else { return nil }
        let names = files.map { Self.hidden($0.name, "notes") }
        do throws(BackupProblem) { try await fetch(names, from: folder, to: scratch.path) } catch {
            guard error.isFull else { throw error }
            return nil
        }
        return await FileThread.shared.run {
            zip(files, names).map { file, name in
                var facts = StoredFacts(bytes: file.bytes, modified: nil)
                let notes = try? OpenFile("\(scratch.path)/\(name)").read(from: 0, count: 65536)
                facts.metadata = Self.metadata(in: notes ?? [])
                return facts
            }
        }
    }

    private var isDryRun: Bool {
        !["", "0", "f", "false"].contains(rclone.environment["RCLONE_DRY_RUN"]?.lowercased() ?? "")
    }

    func delete(_ names: [String], in folder: String) async throws(BackupProblem) {
        let notes = names.filter { !$0.hasSuffix(".seg") }.map { Self.hidden($0, "notes") }
        _ = try await rclone.run(["delete"], only: names + notes, rclone.address(folder))
    }
}
