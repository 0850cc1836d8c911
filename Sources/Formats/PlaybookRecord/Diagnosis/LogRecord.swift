/// One log that `diagnose` has read.
package struct LogRecord: Sendable, Hashable, Codable {
    /// Its path, or the command that printed it.
    package var source: String
    /// The names of the members whose lines it has.
    package var members: [String] = []
    /// Its lines, without empty ones.
    package var lines = 0
    /// The lines that other programs have written.
    package var ofOtherPrograms = 0
    /// The lines in no known format.
    package var notUnderstood = 0
    /// The times of etcd's first and last line.
    package var first: Timestamp?
    package var last: Timestamp?
    /// Whether it has times without a zone, which were read as UTC.
    package var lacksTimeZone = false
    /// Why its rest could not be read.
    package var problem: String?

    package init(_ source: String) { self.source = source }
}

/// The lines behind a finding.
package struct LogEvidence: Sendable, Hashable, Codable {
    package var first: Timestamp
    package var last: Timestamp
    package var count: Int
    /// The most telling one, without the fields that could hold the keys or values of a request.
    package var line: String
    /// Whether the logs show that it has ended.
    package var isOver: Bool

    package init(first: Timestamp, last: Timestamp, count: Int, line: String, isOver: Bool) {
        self.first = first
        self.last = last
        self.count = count
        self.line = line
        self.isOver = isOver
    }
}

/// Something that has happened, according to the logs.
package struct TimelineEvent: Sendable, Hashable, Codable {
    package enum Kind: String, Sendable, Codable {
        case cause, symptom, election, restart, end
    }

    package var kind: Kind
    package var first: Timestamp
    package var last: Timestamp
    package var members: [String]
    package var text: String

    package init(_ kind: Kind, first: Timestamp, last: Timestamp, members: [String], text: String) {
        self.kind = kind
        self.first = first
        self.last = last
        self.members = members
        self.text = text
    }
}

/// Warnings or errors with the same message and error, which no finding explains.
package struct UnexplainedLines: Sendable, Hashable, Codable {
    package var members: [String]
    package var first: Timestamp
    package var last: Timestamp
    package var count: Int
    /// One of them, without the fields that could hold the keys or values of a request.
    package var line: String

    package init(members: [String], first: Timestamp, last: Timestamp, count: Int, line: String) {
        self.members = members
        self.first = first
        self.last = last
        self.count = count
        self.line = line
    }
}
