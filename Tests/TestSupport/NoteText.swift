package import PlaybookRecord

// Tests search the notes of a step as a JSON report has them.
extension StepNote {
    package func contains(_ part: String) -> Bool { description.contains(part) }

    package func hasPrefix(_ start: String) -> Bool { description.hasPrefix(start) }
}

extension Sequence<StepNote> {
    package var texts: [String] { map(\.description) }
}
