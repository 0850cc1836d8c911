import ClusterBackup
import TestSupport
import Testing

@Suite("Keys that are sorted in a file")
struct SortedEntriesTests {
    @Test("They are those of a dictionary, also across several runs and after removals", arguments: UInt64(1)...3)
    func model(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var entries = try SortedEntries()
        var model = [[UInt8]: [UInt8]]()
        for _ in 0..<2 {
            for number in 0..<6_000 {
                let key = (0..<Int.random(in: 1...6, using: &random)).map { _ in
                    [0, 1, 127, 255][Int.random(in: 0..<4, using: &random)] as UInt8
                }
                let size = Int.random(in: 0..<4, using: &random) == 0 ? 0 : Int.random(in: 1..<6_000, using: &random)
                let content = [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: size)
                try key.withUnsafeBytes { try entries.add($0, content) }
                model[key] = content.isEmpty ? nil : content
            }
            var told = [[UInt8]]()
            var read = [[[UInt8]]]()
            try entries.finish { key, _ in told.append(Array(key)) }
            for page in 0..<entries.pageCount { try entries.page(page).visit { read.append([Array($0), Array($1)]) } }
            let expected = model.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            #expect(told == expected.map(\.key))
            let isEqual = read == expected.map { [$0.key, $0.value] }
            #expect(isEqual)
        }
    }
}
