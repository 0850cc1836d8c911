/// A place that stores nothing. Writing a backup to it shows how large that backup is.
private struct DiscardingPlace: Place {
    func list(_ prefix: String, entering enters: @escaping @Sendable (String) -> Bool) -> Listing { Listing() }
    func facts(of name: String) -> StoredFacts? { nil }
    func start(of name: String, count: Int) throws(BackupProblem) -> [UInt8] { throw missing(name) }

    func read(_ name: String, _ take: ([UInt8], StoredFacts) async throws(BackupProblem) -> Void) throws(BackupProblem)
    {
        throw missing(name)
    }

    func check(_ name: String, replacing: Bool) {}
    func create(_ name: String, replacing: Bool, metadata: [String: String]) -> any UnfinishedFile { DiscardedFile() }
    func delete(_ name: String) {}
    func path(of name: String) -> String? { nil }

    private func missing(_ name: String) -> BackupProblem { BackupProblem(.missing, "\(name) was not stored") }
}

private final class DiscardedFile: UnfinishedFile {
    func write(_ bytes: [UInt8]) {}
    func commit() {}
    func discard() {}
}

extension Places {
    /// An address at which a backup is measured and not stored, with the places that know it.
    package static func discarding() -> (address: BackupAddress, places: Places) {
        (.object(bucket: "nowhere", name: "snapshot"), Places { _ in DiscardingPlace() })
    }
}
