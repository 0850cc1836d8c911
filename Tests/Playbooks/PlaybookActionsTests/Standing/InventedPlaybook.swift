import TestSupport

/// A random playbook whose writes can be told apart in the history: no two have the same key and value.
///
/// `@` stands for the prefix of one trial. An application takes the keys below `order/`, and writes those below `old/` again
/// after they were deleted. The steps of a block below `flag/N` write values that start with `under-N`.
struct InventedPlaybook {
    private(set) var steps = ""
    /// The playbooks that the steps call, by their paths.
    private(set) var called: [String: String] = [:]
    /// The entries of `steps`.
    private var list: [String] = []
    /// The keys that exist before the run, with their values.
    private(set) var seeded: [String: String] = [:]
    /// The files to import, by their names.
    private(set) var files: [String: [String: String]] = [:]
    /// Whether a run can take a course from which `resume` cannot go back.
    private(set) var hasWayOut = false
    /// Whether a block is repeated as a whole after a failure.
    private(set) var repeatsBlocks = false
    let version: Int
    private var random: SeededGenerator
    private var count = 0

    init(seed: UInt64) {
        random = SeededGenerator(seed: seed)
        version = random.number(1...2)
        // Each kind of group comes in one of six consecutive seeds.
        let list = [action(""), group(Int(seed % 6), "", depth: 1), step("", depth: 1)]
        self.list = list.shuffled(using: &random)
        steps = self.list.map { "- " + $0 }.joined(separator: "\n")
    }

    /// The playbook with further transactions, written out; and the same with calls and repeated entries.
    var inBothForms: (written: InventedPlaybook, composed: InventedPlaybook) {
        func put(_ key: String) -> String { "put: {key: '@order/\(key)', value: v}" }
        var written = self
        for name in ["x", "y"] {
            written.steps += "\n- {action: txn, with: {then: [{\(put(name + "a"))}, {\(put(name + "b"))}]}}"
        }
        let repeated = "{action: txn, with: {then: [{for-each: [a, b], \(put("${{ item }}"))}]}}"
        var composed = self
        let calls = list.enumerated().map { composed.call("\($0).yaml", of: $1, passing: "@") }
        let inLoop = composed.call(
            "loop.yaml", of: repeated.replacing("@order/", with: "@"), passing: "@order/${{ item }}")
        composed.steps = (calls + ["for-each: [x, y], " + inLoop]).map { "- {\($0)}" }.joined(separator: "\n")
        return (written, composed)
    }

    /// Moves a step to a playbook of its own, whose input replaces `@`; returns the keys of the call.
    private mutating func call(_ path: String, of step: String, passing prefix: String) -> String {
        let steps = step.replacing("@", with: "${{ inputs.prefix }}")
        called[path] = "version: \(version)\nname: part\ninputs: {prefix: {type: string}}\nsteps: [\(steps)]\n"
        return "include: \(path), with: {prefix: '\(prefix)'}"
    }

    private mutating func name() -> String {
        count += 1
        return "n\(count)"
    }

    /// - Parameter mark: what the values start with.
    private mutating func step(_ mark: String, depth: Int) -> String {
        depth < 3 && random.once(in: 3) ? group(random.number(0...5), mark, depth: depth) : action(mark)
    }

    private mutating func block(_ mark: String, depth: Int) -> String {
        [step(mark, depth: depth + 1), action(mark)].joined(separator: ", ")
    }

    private mutating func group(_ kind: Int, _ mark: String, depth: Int) -> String {
        let name = name()
        hasWayOut = hasWayOut || kind != 3
        switch kind {
        case 0:
            return "{block: [{action: put, with: {key: '@flag/\(name)', value: up}}, "
                + "\(block("under-\(name)-" + mark, depth: depth))], "
                + "always: [{action: delete, with: {key: '@flag/\(name)'}}]}"
        case 1:
            let rescue = "{action: put, with: {key: '@order/\(name)', value: rescued, always: true}}"
            let then = random.pick(["continue", "fail"], or: "")
            return "{block: [\(block(mark, depth: depth))], "
                + (then == "fail" ? "rescue: [\(rescue)]}" : "rescue: {then: continue, steps: [\(rescue)]}}")
        case 2:
            let lease = "'${{ steps.\(name).outputs.id }}'"
            return "{block: [{id: \(name), action: lease-grant, with: {ttl: 1h}}, {keep-alive: \(lease), block: ["
                + "{action: put, with: {key: '@flag/\(name)', value: up, lease: \(lease)}}, "
                + "\(action("under-\(name)-" + mark))], always: [{action: lease-revoke, with: {id: \(lease)}}]}]}"
        case 3:
            repeatsBlocks = true
            return "{retry: \(Self.retry), block: [\(action(mark)), \(action(mark))]}"
        case 4:
            return "{block: [{id: \(name), on-failure: continue, action: put, with: {key: '@order/\(name)', "
                + "value: '\(mark)v'}}, {needs: [\(name)], \(action(mark).dropFirst())]}"
        default:
            // The block fails in every run.
            return "{block: [\(action(mark)), {action: assert, with: {that: [not cluster.healthy]}}], "
                + "rescue: {then: continue, steps: [\(action(mark))]}}"
        }
    }

    private mutating func action(_ mark: String) -> String {
        let name = name()
        let order = "'@order/\(name)"
        let old = "'@old/\(name)"
        let value = "'\(mark)v'"
        let retry = random.once(in: 2) ? "retry: \(Self.retry), " : ""
        switch random.number(0...8) {
        case 0: return "{\(retry)action: put, with: {key: \(order)', value: \(value)}}"
        case 1:
            seeded["order/\(name)"] = "seeded"
            return "{\(retry)action: put, with: {key: \(order)', value: \(value), always: true}}"
        case 2:
            return "{\(retry)for-each: [a, b], action: put, with: {key: \(order)/${{ item }}', value: \(value)}}"
        case 3:
            seeded["old/\(name)"] = "seeded"
            return "{action: txn, with: {then: [{put: {key: \(order)', value: \(value)}}, {delete: {key: \(old)'}}]}}"
        case 4:
            seeded["old/\(name)"] = "seeded"
            return "{\(retry)action: delete, with: {key: \(old)'}}"
        case 5:
            for key in ["a", "b"] { seeded["old/\(name)/\(key)"] = "seeded" }
            return "{\(retry)action: delete, with: {prefix: \(old)/'}}"
        case 6:
            files[name] = Dictionary(uniqueKeysWithValues: ["a", "b", "c"].map { ("order/\(name)/\($0)", mark + "v") })
            return "{\(retry)action: import, with: {from: '#\(name).json', batch: 2}}"
        case 7:
            seeded["old/\(name)"] = mark + "v"
            return "{\(retry)action: rename, with: {key: \(old)', to: \(order)'}}"
        default:
            return "{action: txn, with: {if: [{key: \(order)', version: {eq: 0}}], "
                + "then: [{put: {key: \(order)', value: \(value)}}]}}"
        }
    }

    private static let retry = "{attempts: 3, backoff: 1ms, on: [unknown, unreachable]}"
}
