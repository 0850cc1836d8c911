import Synchronization
import YAMLSyntax

/// Counts the text that expressions produce for the arguments of one step, so that a mistake ends with a finding and
/// not with a lack of memory.
///
/// The limits lie well above what etcd accepts by default, which is 1.5 MiB in a request.
final class ComputedSize: Sendable {
    /// The maximum number of bytes that expressions can insert into one value.
    static let ofValue = 8 << 20
    /// The same for all values of a step.
    static let ofStep = 128 << 20

    private let bytes = Atomic(0)

    var isExceeded: Bool { bytes.load(ordering: .relaxed) > Self.ofStep }

    /// Counts a text. Lists and records are passed on without a copy, so they cost nothing.
    func add(_ value: Value) {
        switch value {
        case .string(let text): bytes.add(text.utf8.count, ordering: .relaxed)
        case .bytes(let content): bytes.add(content.count, ordering: .relaxed)
        default: break
        }
    }
}

extension Value {
    /// The size of all texts in it, in bytes.
    var textSize: Int {
        switch self {
        case .string(let text): text.utf8.count
        case .bytes(let content): content.count
        case .list(let elements): elements.reduce(0) { $0 + $1.textSize }
        case .record(let fields): fields.values.reduce(0) { $0 + $1.textSize }
        default: 0
        }
    }
}

extension Diagnostic {
    static func computedValueTooLarge(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .limit, at: range.firstLine,
            "this value would be larger than \(ByteSize(Int64(ComputedSize.ofValue))), which is the limit for a "
                + "computed value", help: "split it into several keys; by default, etcd accepts 1.5MiB in a request")
    }

    static func computedArgumentsTooLarge(at range: SourceRange) -> Diagnostic {
        Diagnostic(
            .limit, at: range.firstLine,
            "the computed values of this step would be larger than \(ByteSize(Int64(ComputedSize.ofStep))) together, "
                + "which is the limit for one step", help: "split the step, or write the keys from a file with import")
    }
}
