import PlaybookLanguage
import PlaybookRecord

extension DocumentChange {
    /// A plan lists this many paths of one key.
    private static let mostLines = 1_000
    private static let longestValue = 400

    /// Whether the document is a Kubernetes Secret, whose values no flag shows.
    var isSecretOfKubernetes: Bool { kind == "Secret" }

    /// One line for each path, in the form of ``ValueDiff``. `?` marks a path that cannot be compared.
    ///
    /// - Parameter redact: removes secrets, before a value is shortened.
    func lines(showingValues: Bool, _ redact: (String) -> String) -> [String] {
        let paths = entries.prefix(Self.mostLines).map { entry in
            let path = entry.path.isEmpty ? "the document" : redact(entry.path)
            let value = showingValues ? entry.value.map { ": " + Self.shortened(redact($0)) } ?? "" : ""
            switch entry.kind {
            case .added: return "+ \(path)\(value)"
            case .changed: return "~ \(path)\(value)"
            case .unknown where comparison == .oldIsUnknown: return "? \(path)\(value)"
            case .unknown: return "? \(path)\(value) (unknown without its secret)"
            case .removed(let count): return "- \(HumanValue.count(count, "member")) of \(path)"
            }
        }
        let rest = entries.count > paths.count ? ["  ... and \(entries.count - paths.count) more paths"] : []
        return [remark].compactMap(\.self) + paths + rest
    }

    private var remark: String? {
        switch comparison {
        case .compared: entries.isEmpty ? "  ... no path changes" : nil
        case .oldIsNotJSON: "  ... the old value is not JSON"
        case .oldIsUnknown: "  ... not compared: this plan does not know the old value"
        }
    }

    private static func shortened(_ value: String) -> String {
        guard value.count > longestValue else { return value }
        return value.prefix(longestValue) + "[\(value.count - longestValue) characters not shown]"
    }
}
