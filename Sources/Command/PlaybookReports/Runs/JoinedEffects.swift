import PlaybookRecord

/// New users and roles as a reviewer reads them: one line for each, with its roles or permissions.
///
/// In a long list, those that differ only in their names also share a line, and so do the new keys of one directory that
/// show the same value. The one that is not like the others then stands out, however many there are.
enum JoinedEffects {
    /// The effects of one step, with one record for each line.
    ///
    /// - Parameter mostNames: how many names a shared line lists. Of more, it has only a few.
    static func joining(_ effects: [EffectRecord], mostNames: Int) -> [EffectRecord] {
        guard effects.contains(where: { $0.access != nil || $0.diff != nil }) else { return effects }
        var lines: [Line] = []
        var places: [Change: Int] = [:]
        for effect in effects {
            if effect.access == .grants, let place = places[effect.change], lines[place].takes(effect) {
                lines[place].grants.append(effect)
                continue
            }
            if effect.access == .creates { places[effect.change] = lines.count }
            lines.append(Line(first: effect))
        }
        return lines.count > ShownEffects.mostOfStep ? folding(lines, mostNames) : lines.map(\.record)
    }

    private static func folding(_ lines: [Line], _ mostNames: Int) -> [EffectRecord] {
        let forms = lines.map(\.form)
        let alike = Dictionary(grouping: lines.indices) { forms[$0] }
        return lines.indices.compactMap { index in
            guard forms[index] != nil, let same = alike[forms[index]], same.count >= fewestFolded else {
                return lines[index].record
            }
            guard index == same.first, let name = lines[index].name else { return nil }
            let others = same.dropFirst().compactMap { lines[$0].name }.sorted()
            var record = lines[index].record
            let names = others.count <= mostNames ? others.joined(separator: ", ") : HumanValue.sample(others)
            let rest = "likewise \(others.count) more, with their names in place of \(name): \(names)"
            record.after = [record.stateInWords, rest].compactMap(\.self).joined(separator: "; ")
            return record
        }
    }

    private static let fewestFolded = 4

    /// An effect, with what is granted to the user or the role that it creates.
    private struct Line {
        let first: EffectRecord
        var grants: [EffectRecord] = []

        func takes(_ grant: EffectRecord) -> Bool {
            grant.outcome == first.outcome && grant.certainty == first.certainty
        }

        var name: String? {
            switch first.change {
            case .auth(.role(let name)), .auth(.user(let name)): name
            case .key(let key): "\(key)".split(separator: "/").last.map(String.init)
            default: nil
            }
        }

        var record: EffectRecord {
            guard !grants.isEmpty else { return first }
            var record = first
            // The ID says whether the line has a grant that must not be left out.
            record.id = grants.first(where: \.grantsEverything)?.id ?? first.id
            record.after = ([first.stateInWords] + grants.map(\.after)).compactMap(\.self).joined(separator: ", ")
            return record
        }

        /// What it has in common with the lines that it may be folded with; nil if it must have its own.
        var form: [String]? {
            let isShownKey = first.before == nil && first.diff != nil
            guard first.access != nil || isShownKey, !record.grantsEverything, let name else { return nil }
            let words = [first.id, first.outcome.rawValue, "\(first.certainty)", record.after ?? ""]
            return words.map { $0.replacingWord(name, with: "\0") } + (first.diff ?? [])
        }
    }
}

extension EffectRecord {
    /// Its new state; nil if that only says that a user or a role exists.
    fileprivate var stateInWords: String? { [StoredPhrase.newRole, StoredPhrase.user].contains(after) ? nil : after }
}

extension String {
    /// The text with another one wherever a word stands between characters that are no letters or digits.
    func replacingWord(_ word: String, with other: String) -> String {
        guard !word.isEmpty else { return self }
        func continuesWord(_ character: Character?) -> Bool {
            character?.isLetter == true || character?.isNumber == true
        }
        var text = ""
        var start = startIndex
        for range in ranges(of: word)
        where !continuesWord(self[..<range.lowerBound].last) && !continuesWord(self[range.upperBound...].first) {
            text += self[start..<range.lowerBound] + other
            start = range.upperBound
        }
        return text + self[start...]
    }
}

extension HumanValue {
    /// "a, b, c", or "a, b, ..., z" for more than a few names.
    static func sample(_ names: [String]) -> String {
        (names.count <= 4 ? names : names.prefix(2) + ["..."] + names.suffix(1)).joined(separator: ", ")
    }
}
