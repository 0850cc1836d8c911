import PlaybookRecord

extension TextPage {
    /// The command of a remedy with the operator's connection flags; nothing if it could reach another cluster.
    mutating func addCommand(of remedy: Remedy, indent: Int) {
        guard let parts = style.invocation.parts(of: remedy) else { return }
        let head = "next: "
        let margin = indent + head.count
        var rows: [String] = []
        for part in parts.map(VisibleText.line) {
            // In a log, a command stays on one line, because each line may get a prefix.
            if let last = rows.last, !style.wrapsResult || margin + last.count + part.count + 3 <= style.width {
                rows[rows.count - 1] += " " + part
            } else {
                rows.append(part)
            }
        }
        let label = style.paint(head, .quoted)
        line(Self.spaces(indent) + label + rows.joined(separator: " \\\n" + Self.spaces(margin)))
    }
}
