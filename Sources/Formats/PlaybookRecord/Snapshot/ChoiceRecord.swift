/// Which backup was chosen in a folder, or which moment of a followed cluster.
package struct ChoiceRecord: Sendable, Codable {
    /// The snapshot, or the history that has the moment.
    package var path: String
    /// The id of the cluster that was followed, in lower-case hexadecimal.
    package var cluster: String?
    package var time: Timestamp
    /// Nil if the file does not say it before it is read.
    package var revision: Int64?
    /// In seconds.
    package var age: Int64
    /// Why it may not be the wanted one.
    package var doubts: [String]

    package init(path: String, cluster: String?, time: Timestamp, revision: Int64?, doubts: [String]) {
        self.path = path
        self.cluster = cluster
        self.time = time
        self.revision = revision
        self.doubts = doubts
        age = max(0, (Timestamp.now().milliseconds - time.milliseconds) / 1000)
    }

    /// The same in one line.
    package var words: String {
        let facts = [
            cluster.map { "cluster \($0)" }, revision.map { "revision \($0)" }, "\(time)", HumanValue.age(age),
        ]
        return "\(path): \(facts.compactMap(\.self).joined(separator: ", "))"
    }
}
