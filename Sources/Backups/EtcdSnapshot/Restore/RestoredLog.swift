import Digests

/// The raft log of a restored member: one entry for each member of the new cluster, all of them committed in term 1.
struct RestoredLog {
    let cluster: RestoredCluster

    /// The term of the entries.
    static let term: UInt64 = 1
    /// The index of the last entry.
    var index: UInt64 { UInt64(cluster.identified.count) }

    /// The members that vote, as raft writes them.
    var configuration: [UInt8] {
        var message = MessageWriter()
        for member in cluster.identified { message.add(1, member.id) }
        message.add(5, 0)
        return message.bytes
    }

    /// The first file of a write-ahead log, `0000000000000000-0000000000000000.wal`.
    func file(of member: UInt64) -> [UInt8] {
        var file = LogFile()
        file.addStart()
        file.add(.metadata) { message in
            message.add(1, member)
            message.add(2, cluster.id)
        }
        file.add(.snapshot) { message in
            message.add(1, 0)
            message.add(2, 0)
        }
        for (position, member) in cluster.identified.enumerated() {
            file.add(.entry) { add(member, position, to: &$0) }
        }
        file.add(.state) { message in
            message.add(1, Self.term)
            message.add(2, cluster.identified[0].id)
            message.add(3, index)
        }
        file.add(.snapshot) { message in
            message.add(1, index)
            message.add(2, Self.term)
            message.add(3, configuration)
        }
        return file.bytes
    }

    /// An entry that adds a member.
    private func add(_ member: DatabaseMember, _ position: Int, to message: inout MessageWriter) {
        var change = MessageWriter()
        change.add(1, 0)
        change.add(2, 0)
        change.add(3, member.id)
        change.add(4, Array(MemberText.json(member).utf8))
        message.add(1, 1)
        message.add(2, Self.term)
        message.add(3, UInt64(position + 1))
        message.add(4, change.bytes)
    }
}

/// The records of a write-ahead log.
private struct LogFile {
    enum Kind: UInt64 {
        case metadata = 1
        case entry, state, start, snapshot
    }

    private(set) var bytes: [UInt8] = []
    private var checksum = CRC32C()

    /// The first record has the checksum of the previous file, which does not exist.
    mutating func addStart() {
        var record = MessageWriter()
        record.add(1, Kind.start.rawValue)
        record.add(2, 0)
        append(record.bytes)
    }

    mutating func add(_ kind: Kind, _ write: (inout MessageWriter) -> Void) {
        var data = MessageWriter()
        write(&data)
        checksum.update(data.bytes)
        var record = MessageWriter()
        record.add(1, kind.rawValue)
        record.add(2, UInt64(checksum.value))
        record.add(3, data.bytes)
        append(record.bytes)
    }

    /// The length with the number of zeros that follow the record, then both.
    private mutating func append(_ record: [UInt8]) {
        let padding = (8 - record.count % 8) % 8
        var head = ByteWriter()
        head.add64(UInt64(record.count) | (padding == 0 ? 0 : UInt64(0x80 | padding) << 56))
        bytes += head.bytes + record + [UInt8](repeating: 0, count: padding)
    }
}

/// The `.snap` file of a restored member. Servers up to 3.6 read the members from it.
struct RestoredRaftSnapshot {
    let log: RestoredLog

    /// The name, with the term and the index of the log's last entry.
    var name: String { "\(Self.digits(RestoredLog.term))-\(Self.digits(log.index)).snap" }

    var file: [UInt8] {
        var metadata = MessageWriter()
        metadata.add(1, log.configuration)
        metadata.add(2, log.index)
        metadata.add(3, RestoredLog.term)
        var snapshot = MessageWriter()
        snapshot.add(1, Array(store.utf8))
        snapshot.add(2, metadata.bytes)
        var checksum = CRC32C()
        checksum.update(snapshot.bytes)
        var file = MessageWriter()
        file.add(1, UInt64(checksum.value))
        file.add(2, snapshot.bytes)
        return file.bytes
    }

    /// The store of the old v2 API, which has the members below `/0/members`, and no events.
    private var store: String {
        let members = log.cluster.identified.map { member in
            let path = "/0/members/\(String(member.id, radix: 16))"
            let urls = MemberText.string(#"{"peerURLs":\#(MemberText.list(member.peerURLs))}"#)
            return node(path, [node(path + "/raftAttributes", value: urls)])
        }
        let root = node("/", [node("/0", [node("/0/members", members)]), node("/1", [])])
        let events = Array(repeating: "null", count: Self.events).joined(separator: ",")
        let queue = #"{"Events":[\#(events)],"Size":0,"Front":0,"Back":0,"Capacity":\#(Self.events)}"#
        let history = #"{"Queue":\#(queue),"StartIndex":0,"LastIndex":0}"#
        return #"{"Root":\#(root),"WatcherHub":{"EventHistory":\#(history)},"CurrentIndex":\#(log.index),"#
            + #""Stats":{},"CurrentVersion":2}"#
    }

    private func node(_ path: String, _ children: [String] = [], value: String? = nil) -> String {
        let name = MemberText.string(path.split(separator: "/").last.map(String.init) ?? "/")
        // Only a folder has children, even if there are none.
        let list = value == nil ? "{\(children.joined(separator: ","))}" : "null"
        let node =
            #"{"Path":\#(MemberText.string(path)),"CreatedIndex":0,"ModifiedIndex":0,"#
            + #""ExpireTime":"0001-01-01T00:00:00Z","Value":\#(value ?? "\"\""),"Children":\#(list)}"#
        return path == "/" ? node : "\(name):\(node)"
    }

    private static let events = 1000

    private static func digits(_ number: UInt64) -> String {
        let digits = String(number, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

/// Members as JSON, in the form that etcd writes.
enum MemberText {
    /// A member, as in the bucket `members`.
    static func json(_ member: DatabaseMember) -> String {
        #"{"id":\#(member.id),"peerURLs":\#(list(member.peerURLs)),"name":\#(string(member.name))}"#
    }

    static func list(_ texts: [String]) -> String { "[" + texts.map(string).joined(separator: ",") + "]" }

    static func string(_ text: String) -> String {
        var json = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"", "\\": json += "\\" + String(scalar)
            case _ where scalar.value < 0x20:
                let digits = String(scalar.value, radix: 16)
                json += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            default: json.unicodeScalars.append(scalar)
            }
        }
        return json + "\""
    }
}
