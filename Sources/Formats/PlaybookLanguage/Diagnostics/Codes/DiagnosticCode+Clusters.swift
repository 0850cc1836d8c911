// EP06xx: cluster and secrets.

extension DiagnosticCode {
    static let ofClusters = [
        badEndpoint, mixedEndpoints, literalSecret, literalSecretAllowed, conflictingSettings, insecureSetting,
        badSecretWord,
    ]

    package static let badEndpoint = error(
        "EP0601", "not an endpoint",
        """
        An endpoint is the client URL of a member: http or https, a host and a port, for example \
        https://10.0.0.1:2379. It has no path, user name or password. For a member that listens on a Unix socket of \
        this host, write unix:///path, or unixs:///path with TLS, with an absolute path.
        """,
        wrong: cluster("endpoints: [10.0.0.1]"), right: cluster("endpoints: [https://10.0.0.1:2379]"))

    package static let mixedEndpoints = error(
        "EP0602", "http and https endpoints together",
        """
        All endpoints must use TLS, or none of them. With a mixture, the password would be sent to some members \
        unencrypted.
        """,
        wrong: cluster("endpoints: [https://10.0.0.1:2379, http://10.0.0.2:2379]"),
        right: cluster("endpoints: [https://10.0.0.1:2379, https://10.0.0.2:2379]"))

    package static let literalSecret = error(
        "EP0603", "a secret written in the playbook",
        """
        Playbooks are stored in repositories, shown in reviews and copied into tickets. Use a reference to the \
        secret instead: {env: NAME}, {file: PATH}, or {command: [program, argument]}, which requires \
        --allow-command. The secret is read only when it is needed, never by validate, and does not appear in any \
        output.
        """,
        wrong: cluster("endpoints: [https://10.0.0.1:2379]\n  username: root\n  password: hunter2"),
        right: cluster("endpoints: [https://10.0.0.1:2379]\n  username: root\n  password: {env: ETCD_ROOT_PASSWORD}"))

    package static let literalSecretAllowed = warning(
        "EP0604", "a secret written in the playbook, allowed by a flag",
        """
        --allow-literal-secrets allows passwords written in the playbook. It is meant for sandboxes and tests.
        """,
        wrong: cluster(
            "endpoints: [https://10.0.0.1:2379]\n  username: root\n  password: hunter2",
            arguments: PageExample.validate + ["--allow-literal-secrets"]),
        right: cluster("endpoints: [https://10.0.0.1:2379]\n  username: root\n  password: {env: ETCD_ROOT_PASSWORD}"))

    package static let conflictingSettings = error(
        "EP0605", "conflicting settings",
        """
        Two connection settings contradict each other, or the playbook has its own cluster: although --cluster FILE \
        sets one. A playbook must not be able to send the operator's credentials to another cluster.
        """,
        wrong: cluster("endpoints: [https://10.0.0.1:2379]\n  insecure-transport: true"),
        right: cluster("endpoints: [http://10.0.0.1:2379]\n  insecure-transport: true"))

    package static let insecureSetting = warning(
        "EP0606", "a setting that disables a protection",
        """
        The connection is still encrypted, but the server's identity is not checked. Set the CA that signed the \
        members' certificates instead, and server-name if the certificates have another name than the host.
        """,
        wrong: cluster("endpoints: [https://10.0.0.1:2379]\n  insecure-skip-tls-verify: true"),
        right: cluster("endpoints: [https://10.0.0.1:2379]\n  trusted-ca-file: /etc/etcd/ca.pem"))

    package static let badSecretWord = error(
        "EP0607", "a value that cannot be part of a reference to a secret",
        """
        An expression in a reference to a secret must give one plain word: letters, digits, _, - and ., with a letter \
        or a digit first. Any other value could leave the directory of the secrets, or become an option of the \
        program. Values from inputs are checked before the plan is made.
        """,
        wrong: cluster(
            "endpoints: [https://10.0.0.1:2379]\n  username: root\n  password: {file: \"secrets/${{ '../root' }}\"}"),
        right: cluster(
            "endpoints: [https://10.0.0.1:2379]\n  username: root\n  password: {file: \"secrets/${{ 'root' }}\"}"))

    private static func cluster(_ settings: String, arguments: [String] = PageExample.validate) -> PageExample {
        PageExample(
            """
            version: 2
            name: example
            cluster:
              \(settings)
            steps:
              - action: check-health
            """, arguments: arguments)
    }
}
