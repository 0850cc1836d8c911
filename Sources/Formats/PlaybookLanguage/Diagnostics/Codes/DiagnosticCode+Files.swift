// EP00xx: the file and its YAML.

extension DiagnosticCode {
    static let ofFiles = [
        unreadableFile, fileTooLarge, encoding, forbiddenCharacter, yamlSyntax, tab, severalDocuments, emptyDocument,
        yamlTag, mergeKey, keyNotText, alias, limit, unusedAnchor, yamlDirective, typography,
    ]

    package static let unreadableFile = error(
        "EP0001", "the file cannot be read",
        """
        The file does not exist, you have no permission to read it, or it is not a regular file but a pipe, device \
        or socket. If you pass a directory, all YAML files in it are read. For standard input, write "-".
        """,
        wrong: PageExample(nil, arguments: ["validate", "playbok.yaml"]),
        right: .steps("- action: check-health"))

    package static let fileTooLarge = error(
        "EP0002", "the file is too large",
        """
        A playbook can have at most 1 MiB. Larger files are not read. Put large values into their own files: value: \
        {file: PATH}.
        """,
        wrong: .steps(
            "- action: check-health\n# A comment that stands in this file forty thousand times.", repetitions: 40_000),
        right: .steps("- action: check-health"))

    package static let encoding = error(
        "EP0003", "the file is not Unicode text",
        """
        Playbooks must be UTF-8, UTF-16 or UTF-32, with or without a byte-order mark. The message shows the position \
        of the first invalid byte. Invalid bytes are not guessed or replaced, because that could write a wrong key \
        or password. Write bytes that are not text as {hex: 00ff} or {base64: AP8=}.
        """,
        wrong: PageExample(
            """
            version: 2
            name: sauvegarde-d'été
            steps:
              - action: check-health
            """, encoding: .latin1),
        right: """
            version: 2
            name: sauvegarde-d'été
            steps:
              - action: check-health
            """)

    package static let forbiddenCharacter = error(
        "EP0004", "a character that is not allowed",
        """
        Playbooks must not contain control characters, NUL, a carriage return without a line feed, Unicode line \
        separators, or a byte-order mark after the start of the file. Editors do not show them and count lines \
        differently, and a key that contains one looks like another key. In a value, write them as an escape in \
        double quotes.
        """,
        wrong: .steps("- action: put\n  with: {key: /config/title, value: one\u{2028}two}"),
        right: .steps("- action: put\n  with: {key: /config/title, value: \"one\\u2028two\"}"))

    package static let yamlSyntax = error(
        "EP0005", "not YAML",
        """
        The text cannot be read as YAML, and the rest of the file is not checked. Usual causes are a ": " or " #" \
        inside a value without quotes, a quote or bracket that is not closed, a line with wrong indentation, or a \
        value that starts with one of @ ` % & * ! | > [ ] { } without quotes.
        """,
        wrong: """
            version: 2
            name: backup: nightly
            steps:
              - action: check-health
            """,
        right: """
            version: 2
            name: "backup: nightly"
            steps:
              - action: check-health
            """)

    package static let tab = error(
        "EP0006", "a tab where YAML requires spaces",
        """
        YAML allows only spaces for indentation. Configure your editor to insert two spaces for a tab in YAML files.
        """,
        wrong: """
            version: 2
            name: example
            steps:
            \t- action: check-health
            """,
        right: .steps("- action: check-health"))

    package static let severalDocuments = error(
        "EP0007", "more than one YAML document in a file",
        """
        A playbook is one YAML document. Some tools would read the text after a second "---", and others would \
        ignore it. Put each playbook into its own file; validate accepts several files and directories.
        """,
        wrong: """
            version: 2
            name: first
            steps:
              - action: check-health
            ---
            version: 2
            name: second
            steps:
              - action: check-hash
            """,
        right: """
            version: 2
            name: first
            steps:
              - action: check-health
            """)

    package static let emptyDocument = error(
        "EP0008", "the file is empty",
        """
        The file is empty or contains only comments. etcd-playbook init writes a starter playbook.
        """,
        wrong: "# version: 2\n# name: example",
        right: .steps("- action: check-health"))

    package static let yamlTag = error(
        "EP0009", "YAML tags are not allowed",
        """
        In YAML, a word that starts with "!" is a tag, which sets the type of a value. In a playbook, the key \
        determines the type of its value, so tags are not needed.

        If a condition starts with "!", write "not" instead.
        """,
        wrong: .steps("- action: move-leader\n  when: !cluster.healthy"),
        right: .steps("- action: move-leader\n  when: not cluster.healthy"))

    package static let mergeKey = error(
        "EP0010", "YAML merge keys are not allowed",
        """
        The merge key "<<" was part of YAML 1.1 and is not part of YAML 1.2. Some tools merge the keys, others read \
        a key named "<<". Aliases of whole values are allowed. If steps share only some keys, write them out, so \
        that a reviewer sees what each step does.
        """,
        wrong: .steps(
            """
            - action: put
              with: &first {key: /config/a, value: on}
            - action: put
              with: {<<: *first, key: /config/b, value: off}
            """),
        right: .steps(
            """
            - action: put
              with: {key: /config/a, value: on}
            - action: put
              with: {key: /config/b, value: off}
            """))

    package static let keyNotText = error(
        "EP0011", "a key that is not text",
        """
        In YAML, a key can be a list or a mapping. In a playbook, every key must be a string.
        """,
        wrong: .steps("- action: put\n  with: {key: /config/a, value: on, [lease]: 7}"),
        right: .steps("- action: put\n  with: {key: /config/a, value: on}"))

    package static let alias = error(
        "EP0012", "an invalid alias",
        """
        "*name" refers to the value marked with "&name" earlier in the file. Either there is no such mark before the \
        alias, the alias is inside the value that it refers to, or the name is defined twice.
        """,
        wrong: .steps("- action: put\n  with: {key: /config/a, value: *mode}"),
        right: .steps(
            """
            - action: put
              with: {key: /config/a, value: &mode blue}
            - action: put
              with: {key: /config/b, value: *mode}
            """))

    package static let limit = error(
        "EP0013", "a limit on the size of a file is exceeded",
        """
        Limits protect against broken and malicious files. Lists and mappings can be nested at most 64 deep, and \
        expressions at most 50 deep. A file can have at most 50,000 values, where aliases count as the values that \
        they stand for, and at most 100 aliases of lists and mappings. All aliases together can stand for at most 4 \
        MiB of text. A value can have at most 256 KiB, also if expressions compose it for a call or a loop. \
        Elsewhere, expressions can compute 8 MiB for one value, and 128 MiB for all values of a step. The \
        files that a playbook includes can have at most 4 MiB together. \
        After a thousand findings the check stops, and at most fifty findings of a file are shown.
        """,
        wrong: .steps(
            "- action: assert\n  with: {that: "
                + String(repeating: "[", count: 63) + "true" + String(repeating: "]", count: 63) + "}"),
        right: .steps("- action: assert\n  with: {that: [cluster.healthy]}"))

    package static let unusedAnchor = warning(
        "EP0014", "an unused anchor",
        """
        "&name" marks a value, so that "*name" can refer to it later in the file. There is no such alias. Remove the \
        anchor, or correct the name of the alias.
        """,
        wrong: .steps("- action: put\n  with: {key: /config/a, value: &mode blue}"),
        right: .steps("- action: put\n  with: {key: /config/a, value: blue}"))

    package static let yamlDirective = error(
        "EP0015", "YAML directives are not allowed",
        """
        A line that starts with "%" selects a YAML version or declares tags. Playbooks are always read as YAML 1.2.
        """,
        wrong: """
            %YAML 1.1
            ---
            version: 2
            name: example
            steps:
              - action: check-health
            """,
        right: .steps("- action: check-health"))

    package static let typography = warning(
        "EP0016", "typographic quotes or spaces",
        """
        Word processors and web pages replace quotes with “ and ” and spaces with non-breaking spaces. YAML treats \
        them as ordinary letters: the key “a” is not the key a, and a value can end with an invisible character. \
        They are allowed inside a value. If you need them at the start or end of a value, put the value in straight \
        quotes. In or next to a key of the playbook, they are an error.
        """,
        wrong: .steps("- action: put\n  with: {key: “/config/mode”, value: blue}"),
        right: .steps("- action: put\n  with: {key: \"/config/mode\", value: blue}"))
}
