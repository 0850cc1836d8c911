import PlaybookLanguage
import Testing
import YAMLSyntax

private func playbook(_ text: String, calling files: [String: String] = [:], version: Int = 2) throws -> Playbook {
    @Sendable func whole(_ name: String, _ text: String) -> [UInt8] {
        Array("version: \(version)\nname: \(name)\n\(text)\n".utf8)
    }
    let anything = ActionDeclaration(
        name: "anything", summary: "Take any value.", arguments: One<AnyNode>.self, outputs: NoOutputs.self)
    let checker = PlaybookChecker(actions: TestActions.all + [anything]) { path, _ in
        guard let text = files[path] else { return .failure(UnreadableContent("no such file")) }
        return .success(IncludedFile(name: path, identity: path, bytes: whole("part", text)))
    }
    let checked = checker.check(whole("main", text), name: "p.yaml")
    return try #require(checked.playbook, "\(checked.findings.map(short))")
}

extension PlaybookStep {
    /// The inputs and results that it uses, such as `with.key: inputs.tenants.name`.
    fileprivate var sources: Set<String> {
        let lines = uses.compactMap { use -> String? in
            let root: String
            switch use.origin.root {
            case .input(let name): root = "inputs.\(name)"
            case .result(let step): root = "step \(step)"
            default: return nil
            }
            return use.keys.joined(separator: ".") + ": " + ([root] + use.origin.fields).joined(separator: ".")
        }
        return Set(lines)
    }
}

@Suite("Where the values of a step come from")
struct ProvenanceTests {
    private static let consumers = "inputs: {consumers: {type: list, of: {app: string, secret: string, note: string}}}"

    @Test("A field keeps its origin through a loop, two calls and a repeated entry")
    func fields() throws {
        let files = [
            "outer.yaml": """
            inputs: {a: {type: string}, b: {type: string}}
            steps: [{include: inner.yaml, with: {pairs: [{key: "${{ inputs.a }}", value: "${{ inputs.b }}"}]}}]
            """,
            "inner.yaml": """
            inputs: {pairs: {type: list, of: {key: string, value: string}}}
            steps:
              - action: txn
                with:
                  then: [{for-each: "${{ inputs.pairs }}", put: {key: "/${{ item.key }}", value: "${{ item.value }}"}}]
            """,
        ]
        let steps = try playbook(
            """
            \(Self.consumers)
            steps:
              - {for-each: "${{ inputs.consumers }}", include: outer.yaml, with: {a: "${{ item.app }}", b: "${{ item.secret }}"}}
            """, calling: files
        ).allSteps
        #expect(steps[0].sources == ["for-each: inputs.consumers"])
        #expect(steps[1].sources == [])
        #expect(
            steps[2].sources.filter { !$0.contains("for-each") }.sorted() == [
                "with.then.put.key: inputs.consumers.app", "with.then.put.value: inputs.consumers.secret",
            ])
    }

    @Test("A result is known by its step, although a called playbook has the same ID and a text has its name")
    func results() throws {
        let files = [
            "part.yaml": """
            inputs: {done: {type: boolean}}
            steps:
              - {id: mode, action: put, with: {key: a, value: steps.mode.status}}
              - {action: assert, needs: [mode], with: {that: [inputs.done], message: inputs.done}}
            """
        ]
        let steps = try playbook(
            """
            steps:
              - {id: mode, action: put, with: {key: a, value: b}}
              - {include: part.yaml, with: {done: "${{ steps.mode.status == 'succeeded' }}"}}
            """, calling: files
        ).allSteps
        #expect(steps[2].sources == [])
        #expect(steps[3].sources == ["needs: step 3.status", "with.that: step 1.status"])
    }

    @Test(
        "Arguments tell whether they read what only the run knows",
        arguments: [
            ("{key: k, value: '${{ steps .backup.outputs.path }}'}", true), ("[a, 'x-${{ cluster.healthy }}']", true),
            ("${{ inputs.count + len(cluster . members) }}", true), ("${{ member(\"a\").id }}", true),
            ("{then: [{put: {key: k, value: {file: f}}}]}", true), ("{value: {hex: ff}}", false),
            ("${{ inputs.names[0] }}", false), ("steps.backup cluster.healthy member(a)", false),
            ("$${{ cluster.healthy }}", false), ("${{ \"cluster.healthy\" }}", false),
        ])
    func readsTheRun(yaml: String, isSo: Bool) throws {
        let steps = try playbook(
            """
            inputs: {count: {type: integer}, names: {type: list, of: string}}
            steps:
              - {id: backup, action: snapshot, with: {to: a}}
              - action: anything
                with:
                  value: \(yaml)
            """
        ).steps
        #expect(steps[1].argumentsReadTheRun == isSo)
    }

    @Test("A size is found through a call, and not in a text that only looks like one")
    func sizes() throws {
        let files = [
            "part.yaml":
                "inputs: {most: {type: size}}\nsteps: [{action: defragment, with: {min-reclaim: '${{ inputs.most }}'}}]"
        ]
        let steps = try playbook(
            """
            steps:
              - {action: put, with: {key: stats.db_size, value: x}}
              - {for-each: "${{ cluster.members }}", include: part.yaml, with: {most: "${{ item.db_size }}"}}
            """, calling: files
        ).allSteps
        #expect(steps.map(\.argumentsUseSizes) == [false, false, true])
    }

    @Test("A field that only values use is hidden in every loop over its list")
    func hiddenFields() throws {
        let steps = try playbook(
            """
            \(Self.consumers)
            steps:
              - for-each: ${{ inputs.consumers }}
                when: item.secret != ""
                action: put
                with: {key: "/${{ item.app }}/${{ len(inputs.consumers) }}", value: "${{ item.app }}:${{ item.secret }}"}
              - {for-each: "${{ inputs.consumers }}", action: check-health}
            """
        ).steps
        for step in steps {
            #expect(step.loop?.fields.hidden == [["secret"]])
            #expect(step.loop?.fields.naming == ["app"])
        }
    }

    @Test(
        "A value that stands in the playbook is hidden only in version 1, whose plans never show it", arguments: [1, 2])
    func writtenValues(version: Int) throws {
        let steps = try playbook(
            """
            steps:
              - {for-each: [{name: a, port: x}], action: put, with: {key: "${{ item.name }}", value: "${{ item.port }}"}}
            """, version: version
        ).steps
        #expect(steps[0].loop?.fields.hidden == (version == 1 ? [["port"]] : []))
    }

    @Test(
        "Only an empty text that replaces the list of a file is noted",
        arguments: [
            ("names: [a]", "", ["names"]), ("names: [a]", "[]", []), ("names: []", "", []), ("{}", "", []),
        ] as [(String, String, [String])])
    func emptiedLists(file: String, text: String, emptied: [String]) throws {
        let inputs = try playbook(
            """
            inputs: {names: {type: list, of: string, default: [b]}}
            steps: [{for-each: "${{ inputs.names }}", action: check-health}]
            """
        ).inputs
        let document = YAMLDocument.parse(file, name: "inputs.yaml")
        let resolver = InputResolver(inputs)
        let results = [
            resolver.resolve(playbook: "p", settings: [("names", text)], file: document),
            resolver.resolve(playbook: "p", file: document, environment: ["ETCD_PLAYBOOK_INPUT_NAMES": text]),
        ]
        for result in results {
            #expect(result.values["names"] == .list([]))
            #expect(result.emptied.map(\.input) == emptied)
        }
    }
}
