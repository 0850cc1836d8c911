import PlaybookLanguage

/// The pages of `explain` about the playbook language.
package enum LanguageManual {
    package static var names: [String] {
        Set(LanguageKeys.all.flatMap(\.fields).map(\.name) + ["language"] + ofExpressions).sorted()
    }

    private static var ofExpressions: [String] {
        ["functions", "expressions", "member", "run"] + ExpressionFunction.all.map(\.name)
    }

    /// The page for one of ``names``.
    package static func page(of name: String, style: ReportStyle) -> String {
        var page = TextPage(style)
        var told: Set<String> = []
        for (location, fields) in LanguageKeys.all {
            let new = fields.filter { told.insert($0.name + $0.help).inserted }
            if name == "language" {
                page.line(style.paint("\(new.count < fields.count ? "Further keys" : "Keys") of \(location)", .strong))
                page.add(MessageText.list(new.map { ("  " + $0.name, $0.help) }, style: style))
            } else {
                page.add("In \(location)", FieldRow.rows(of: new.filter { $0.name == name }))
            }
        }
        if ofExpressions.contains(name) || ["when", "require", "cluster"].contains(name) { addExpressions(to: &page) }
        if let example = examples[name] {
            page.line()
            page.line(style.paint("Example", .strong))
            for line in example.split(separator: "\n") { page.line("    " + line) }
        }
        return String(page.text.drop(while: \.isNewline))
    }

    private static func addExpressions(to page: inout TextPage) {
        page.line()
        page.prose(
            """
            Write a condition as it is, and any other expression inside ${{ }}. It can use inputs.NAME, \
            steps.ID.outputs.NAME, cluster, run, and in a loop member, or item, index and outer.item. The value of a \
            key can also use secrets.NAME. The operators are and, or, not, in, comparisons and arithmetic.
            """)
        page.line()
        page.line(page.style.paint("Fields", .strong))
        let records: KeyValuePairs = [
            "cluster": Scope.clusterFields, "member": Scope.memberFields, "run": Scope.runFields,
        ]
        for (name, fields) in records {
            page.prose(fields.keys.sorted().joined(separator: ", "), head: "\(name): ", tone: .quoted, indent: 2)
        }
        page.prose("cluster.leader and the items of cluster.members have the fields of member.", indent: 2)
        page.line()
        page.line(page.style.paint("Functions", .strong))
        for function in ExpressionFunction.all { page.prose(function.usage, indent: 2) }
    }

    /// Each is the rest of a valid playbook, after its version and its name.
    package static let examples = [
        "inputs": """
        inputs:
          mode: {type: string, default: normal}
        steps:
          - action: put
            with: {key: /config/mode, value: "${{ inputs.mode }}"}
        """,
        "secrets": """
        secrets:
          database: {env: DATABASE_PASSWORD}
        steps:
          - action: put
            with: {key: /shop/database, value: '{"password": "${{ secrets.database }}"}'}
        """,
        "contexts": """
        contexts: [staging, prod-*]
        steps:
          - action: check-health
        """,
        "for-each": """
        steps:
          - action: assert
            for-each: {members: all}
            with: {that: [member.db_size < 2GiB]}
          - action: delete
            for-each: [a, b]
            with: {key: "/cache/${{ item }}"}
        """,
        "include": """
        steps:
          - include: built-in:backup
            with: {folder: "backups/${{ run.context }}", keep: 30}
          - include: built-in:rolling-defragmentation
            when: len(cluster.voters) >= 3
        """,
        "when": """
        steps:
          - action: defragment
            when: len(cluster.voters) >= 3
        """,
        "retry": """
        steps:
          - action: check-health
            retry: {attempts: 15, backoff: 2s, on: [failed, unreachable]}
        """,
    ]
}
