/// A value that is never shown: printing it always gives `***`.
package struct Secret: Sendable, Hashable, CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    private let bytes: [UInt8]

    package init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// The value itself, for the call that needs it.
    package func reveal() -> [UInt8] { bytes }

    /// The value as text; nil if it is not UTF-8.
    package func revealText() -> String? { String(validating: bytes, as: UTF8.self) }

    package var isEmpty: Bool { bytes.isEmpty }
    package var description: String { "***" }
    package var debugDescription: String { "***" }
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}

extension Secret {
    /// What a secret of one line has at its edge that nobody sees, as in "ends with a space"; nil if it has nothing
    /// there, if it is binary, or if it has several lines.
    package var strayEdge: String? {
        guard isOneLine, let scalars = revealText()?.unicodeScalars else { return nil }
        if let first = scalars.first, first.isUnseen { return "begins with \(first.unseenName)" }
        return scalars.last.flatMap { $0.isUnseen ? "ends with \($0.unseenName)" : nil }
    }

    /// Whether it is text that has neither line breaks nor control characters between its visible characters.
    package var isOneLine: Bool {
        guard let scalars = revealText().map({ Array($0.unicodeScalars) }), !scalars.contains("\0") else {
            return false
        }
        let inner = scalars.drop(while: \.isUnseen).reversed().drop(while: \.isUnseen)
        return !inner.contains { $0.properties.generalCategory == .control && $0 != "\t" }
    }
}

extension Unicode.Scalar {
    fileprivate var isUnseen: Bool {
        switch properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .spaceSeparator: true
        default: false
        }
    }

    fileprivate var unseenName: String {
        switch self {
        case " ": "a space"
        case "\t": "a tab"
        case "\n", "\r": "a line break"
        default: "an invisible character"
        }
    }
}
