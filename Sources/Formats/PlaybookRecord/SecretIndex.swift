/// Finds any number of byte strings in one pass over a text. Each has at least two bytes.
struct SecretIndex: Sendable {
    private var forms: Set<ArraySlice<UInt8>> = []
    /// The lengths of the forms, by their first two bytes.
    private var lengths: [UInt16: Set<Int>] = [:]
    /// Whether a form begins with a byte. Most places of a text are ruled out by that.
    private var beginsForm = [Bool](repeating: false, count: 256)

    init(_ forms: some Sequence<[UInt8]> = []) {
        for form in forms { insert(form) }
    }

    mutating func insert(_ form: [UInt8]) {
        forms.insert(form[...])
        lengths[Self.pair(form[0], form[1]), default: []].insert(form.count)
        beginsForm[Int(form[0])] = true
    }

    /// Every place of every form, also those that overlap.
    func ranges(in text: UnsafeRawBufferPointer) -> [Range<Int>] {
        guard !forms.isEmpty else { return [] }
        var found: [Range<Int>] = []
        var start = 0
        while start < text.count - 1 {
            if beginsForm[Int(text[start])], let known = lengths[Self.pair(text[start], text[start + 1])] {
                for length in known where start + length <= text.count {
                    let position = start..<start + length
                    if forms.contains(ArraySlice(text[position])) { found.append(position) }
                }
            }
            start += 1
        }
        return found
    }

    private static func pair(_ first: UInt8, _ second: UInt8) -> UInt16 { UInt16(first) << 8 | UInt16(second) }
}
