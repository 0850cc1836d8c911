// EP04xx: steps and actions.

extension DiagnosticCode {
    static let ofSteps = [
        unknownAction, badStepID, duplicateStepID, unknownStep, tooManySteps, noSteps, tooManyIterations,
    ]

    package static let unknownAction = error(
        "EP0401", "unknown action",
        """
        There is no action with this name. etcd-playbook explain actions lists all actions, and etcd-playbook explain NAME \
        describes one. No action runs commands on other hosts: start etcd there yourself, and use pause to wait for \
        it.
        """,
        wrong: .steps("- action: defrag"),
        right: .steps("- action: defragment"))

    package static let badStepID = error(
        "EP0402", "an invalid step id",
        """
        The id of a step starts with a lower-case letter, followed by lower-case letters, digits and underscores, at \
        most 64 characters. "-" is not allowed, because it means subtraction in expressions. Use name for free-form \
        text that is shown in reports.
        """,
        wrong: .steps("- id: health-check\n  action: check-health"),
        right: .steps("- id: health_check\n  action: check-health"))

    package static let duplicateStepID = error(
        "EP0403", "a step's id used twice",
        """
        Every id must be unique, so that expressions can refer to one step. Both positions are shown.
        """,
        wrong: .steps("- id: health\n  action: check-health\n- id: health\n  action: check-hash"),
        right: .steps("- id: health\n  action: check-health\n- id: hashes\n  action: check-hash"))

    package static let unknownStep = error(
        "EP0404", "a step that does not exist",
        """
        needs refers to earlier steps by their id. No earlier step has this id.
        """,
        wrong: .steps(
            """
            - id: backup
              action: snapshot
              with: {to: backup.db}
            - action: defragment
              needs: [bakcup]
            """),
        right: .steps(
            """
            - id: backup
              action: snapshot
              with: {to: backup.db}
            - action: defragment
              needs: [backup]
            """))

    package static let tooManySteps = error(
        "EP0405", "too many steps",
        """
        A playbook can have at most 1000 steps, besides those of the playbooks that it calls. A for-each can have at \
        most 1000 items, and make at most 10000 entries in the lists of one step. Split the work into several \
        playbooks. To write many keys, use txn or import.
        """,
        wrong: .steps("- action: check-health", repetitions: 1001),
        right: .steps("- action: check-health"))

    package static let noSteps = warning(
        "EP0406", "a playbook without steps",
        """
        The playbook is valid, but does nothing.
        """,
        wrong: """
            version: 2
            name: example
            steps: []
            """,
        right: .steps("- action: check-health"))
}

extension DiagnosticCode {
    package static let tooManyIterations = warning(
        "EP0407", "more steps than a plan can have",
        """
        A plan or a run can have at most 10,000 steps, and each iteration of a loop counts. It is refused unless \
        conditions, --only or --skip leave out enough of them. Split the loops into several playbooks.
        """,
        wrong: .steps(
            """
            - for-each: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
              block:
                - for-each: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
                  block:
                    - for-each: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
                      block:
                        - for-each: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
                          action: check-health
            """),
        right: .steps(
            """
            - for-each: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
              action: check-health
            """))
}

// EP042x and above: composing steps.

extension DiagnosticCode {
    static let ofComposing = [unsafeRetry, tooDeep, include, endlessWait, unusedSection]

    package static let unsafeRetry = warning(
        "EP0420", "a retry of an action that is not idempotent",
        """
        Running this action twice can have another effect than running it once. If the connection is lost during a \
        call, it is unknown whether the call was applied, and the step is not retried. After other failures, each \
        attempt may make the change again. Remove the retry, and use wait-for to wait for the step's preconditions \
        first.
        """,
        wrong: .steps("- action: move-leader\n  retry: {attempts: 3}"),
        right: .steps(
            """
            - action: wait-for
              with: {until: cluster.healthy}
              timeout: 1m
            - action: move-leader
            """))

    package static let tooDeep = error(
        "EP0421", "groups are nested too deeply",
        """
        Groups can be nested at most four deep. Deeper nesting is hard to follow when something goes wrong. Put \
        groups one after another instead, and let a later group need an earlier one by its id.
        """,
        wrong: .steps(
            """
            - block:
                - block:
                    - block:
                        - block:
                            - block:
                                - action: check-health
            """),
        right: .steps(
            """
            - id: look
              block:
                - action: check-health
            - needs: [look]
              block:
                - action: check-hash
            """))

    package static let include = error(
        "EP0422", "a file that cannot be included",
        """
        An include inserts the steps of a file, or calls a playbook. Its path is relative to the file that includes \
        it, and must lead to a file below the playbook's directory or the working directory. built-in:NAME calls a \
        built-in playbook. A file must not include itself, directly or through other files. Only a playbook that is \
        a file can include others, because standard input has no directory. The same rules apply to the path of \
        a {template: PATH}.

        A run has one cluster and one maintenance window. If a called playbook has such a section, the playbook that \
        is run must have the same one.
        """,
        wrong: .steps("- include: ../look.yaml", files: ["look.yaml": included]),
        right: .steps("- include: look.yaml", files: ["look.yaml": included]))

    package static let endlessWait = warning(
        "EP0423", "a step that may wait forever",
        """
        This action waits for an event that may never happen. The run would then hold its lock forever, and \
        scheduled runs could not start. Set a timeout on the step, on a group around it, or in defaults. \
        When the timeout expires, the step fails, and a rescue can handle it.
        """,
        wrong: .steps("- action: wait-for\n  with: {until: cluster.healthy}"),
        right: .steps("- action: wait-for\n  with: {until: cluster.healthy}\n  timeout: 5m"))

    package static let unusedSection = warning(
        "EP0424", "a section of a called playbook that does not apply",
        """
        A run uses the lock of the playbook that is run, and also its webhook if it has one. A called playbook has other \
        settings, which are not used. If you need them, write the same section in the calling playbook.
        """,
        wrong: .steps("- include: look.yaml", files: ["look.yaml": "name: look\nlock: {ttl: 3m}\n" + included]),
        right: .steps("- include: look.yaml", files: ["look.yaml": "name: look\n" + included]))

    private static let included = "version: 2\nsteps:\n  - action: check-health\n"
}
