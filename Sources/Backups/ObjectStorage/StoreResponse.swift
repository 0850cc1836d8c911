import CurlHTTP
import Glibc

/// A response of a store. Its text is XML with few, flat elements.
struct StoreResponse {
    var status: Int
    var fields: [HTTPField]
    var body: [UInt8]

    var isGood: Bool { (200..<300).contains(status) }
    var errorCode: String { text(of: "Code") ?? "" }
    /// The store's own words, in one line.
    var errorText: String {
        let words = [errorCode, text(of: "Message") ?? ""].filter { !$0.isEmpty }.joined(separator: ": ")
        let line = words.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        return line.isEmpty ? "no reason is given" : String(line.prefix(300))
    }

    /// Whether only its text says that the store is full: MinIO rejects a part with status 500, and B2 with 403.
    var saysFull: Bool {
        let words = text(of: "Message")?.lowercased() ?? ""
        return ["no space left on device", "storage cap exceeded"].contains { words.contains($0) }
    }

    func value(of field: String) -> String? { fields.value(of: field) }

    /// The text of the first element with this name.
    func text(of element: String) -> String? { elements(element).first?.unescaped }

    /// What is inside of each element with this name, which must not contain another of that name.
    func elements(_ name: String) -> [XMLPart] {
        XMLPart(text: String(decoding: body, as: UTF8.self)[...]).elements(name)
    }

    /// Whether an object is under a lock, as in "x-amz-object-lock-retain-until-date: 2027-01-31T00:00:00Z".
    func isLocked(now: Int) -> Bool {
        if value(of: "x-amz-object-lock-legal-hold") == "ON" { return true }
        guard let end = value(of: "x-amz-object-lock-retain-until-date") else { return false }
        return RequestSigner.timestamp(now) < end.filter { $0 != "-" && $0 != ":" }
    }

    /// The store's own time, in seconds since 1970.
    var seconds: Int? { value(of: "date").flatMap(Self.seconds) }

    /// A date such as "Thu, 24 Dec 2026 08:20:55 GMT", in seconds since 1970.
    static func seconds(_ date: String) -> Int? {
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let words = date.split { $0 == " " || $0 == ":" }
        guard words.count == 8, let day = Int32(words[1]), let month = months.firstIndex(of: String(words[2])),
            let year = Int32(words[3]), let hour = Int32(words[4]), let minute = Int32(words[5]), year > 1900
        else { return nil }
        var parts = tm()
        parts.tm_year = year - 1900
        parts.tm_mon = Int32(month)
        parts.tm_mday = day
        parts.tm_hour = hour
        parts.tm_min = minute
        parts.tm_sec = Int32(words[6]) ?? 0
        return timegm(&parts)
    }
}

/// A part of an XML text.
struct XMLPart {
    var text: Substring

    func elements(_ name: String) -> [XMLPart] {
        let opening = Array("<\(name)>".utf8)
        let closing = Array("</\(name)>".utf8)
        // A listing has megabytes, and a search by characters would take longer than its transfer.
        let bytes = Array(text.utf8)
        func find(_ tag: [UInt8], from start: Int) -> Int? {
            guard bytes.count - start >= tag.count else { return nil }
            return (start...bytes.count - tag.count).first { offset in
                bytes[offset] == tag[0] && tag.indices.allSatisfy { bytes[offset + $0] == tag[$0] }
            }
        }
        var parts = [XMLPart]()
        var offset = 0
        while let start = find(opening, from: offset).map({ $0 + opening.count }), let end = find(closing, from: start)
        {
            parts.append(XMLPart(text: String(decoding: bytes[start..<end], as: UTF8.self)[...]))
            offset = end + closing.count
        }
        return parts
    }

    /// The text, without the escapes of XML.
    var unescaped: String {
        guard text.utf8.contains(UInt8(ascii: "&")) else { return String(text) }
        return String(text).replacing(/&(#x?)?([0-9A-Za-z]+);/) { match in
            let word = String(match.output.2)
            guard let kind = match.output.1 else {
                return ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"][word] ?? String(match.output.0)
            }
            let scalar = UInt32(word, radix: kind == "#" ? 10 : 16).flatMap(Unicode.Scalar.init)
            return scalar.map { String(Character($0)) } ?? String(match.output.0)
        }
    }
}
