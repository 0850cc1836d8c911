// EP01xx: keys and structure.

extension DiagnosticCode {
    static let ofKeys = [unknownKey, duplicateKey, missingKey, wrongKind, emptyValue, keyCombination, version]

    package static let unknownKey = error(
        "EP0101", "unknown key",
        """
        Unknown keys are errors, so that a misspelled key is not ignored. The message lists the allowed keys. \
        etcd-playbook explain NAME lists the arguments of an action.
        """,
        wrong: .steps("- action: check-health\n  timout: 30s"),
        right: .steps("- action: check-health\n  timeout: 30s"))

    package static let duplicateKey = error(
        "EP0102", "a key that appears twice",
        """
        The same key appears twice in one mapping, with or without quotes. YAML tools differ in which of the two \
        they use. Both positions are shown.
        """,
        wrong: .steps(
            """
            - action: put
              with:
                key: /config/a
                value: on
                key: /config/b
            """),
        right: .steps("- action: put\n  with:\n    key: /config/a\n    value: on"))

    package static let missingKey = error(
        "EP0103", "a required key is missing",
        """
        The mapping that starts here needs this key, and there is no default for it.
        """,
        wrong: """
            version: 2
            steps:
              - action: check-health
            """,
        right: .steps("- action: check-health"))

    package static let wrongKind = error(
        "EP0104", "a mapping, list or single value of the wrong kind",
        """
        A mapping has keys with values, a list has items after dashes or in brackets, and a single value has \
        neither. A list with one item is still a list: [a].
        """,
        wrong: """
            version: 2
            name: example
            steps:
              action: check-health
            """,
        right: .steps("- action: check-health"))

    package static let emptyValue = error(
        "EP0105", "a key without a value",
        """
        The key has no value, or its value is "~" or "null", which YAML reads as no value. To set an empty string, \
        write "". Otherwise remove the key.
        """,
        wrong: .steps("- action: put\n  with:\n    key: /config/a\n    value:"),
        right: .steps("- action: put\n  with:\n    key: /config/a\n    value: \"\""))

    package static let keyCombination = error(
        "EP0106", "keys that cannot be combined",
        """
        One of several keys is required, two keys exclude each other, or a key requires another one. The message \
        names them.
        """,
        wrong: .steps("- action: get\n  with: {key: /config/a, prefix: /config/}"),
        right: .steps("- action: get\n  with: {prefix: /config/}"))

    package static let version = error(
        "EP0107", "the version of the playbook language",
        """
        The playbook language has the versions 1 and 2. Use 2 for new playbooks. Both have the same rules, but \
        version 1 hides the values that are written in it.
        """,
        wrong: """
            version: 9
            name: example
            steps:
              - action: check-health
            """,
        right: .steps("- action: check-health"))
}
