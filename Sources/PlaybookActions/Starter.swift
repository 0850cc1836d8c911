/// A kind of playbook that `init` can write.
package enum Starter: String, Sendable, CaseIterable {
    case defragmentation, backup, auth
    case replaceMember = "replace-member"
    case spaceRecovery = "space-recovery"
    case recoverQuorum = "recover-quorum"
    case kubeadmWeekly = "kubeadm-weekly"
    case put

    /// What the playbook does, in one sentence.
    package var summary: String {
        switch self {
        case .defragmentation: "Return free space to the file system, one member at a time."
        case .backup: "Save a verified snapshot, and keep the newest ones."
        case .auth: "Create roles and users, and enable authentication."
        case .replaceMember: "Replace a member that failed permanently, without losing quorum."
        case .spaceRecovery: "Bring back a cluster that ran out of space and refuses writes."
        case .recoverQuorum:
            "Save the newest data of a cluster that lost its quorum, and prepare a new cluster with it."
        case .kubeadmWeekly: "Weekly maintenance of the etcd of a Kubernetes control plane."
        case .put: "Write keys unless they already hold their values."
        }
    }

    /// The playbook, with comments that explain what to change.
    package var text: String { self == .kubeadmWeekly ? body : Self.head(rawValue, summary) + body }

    private var body: String {
        switch self {
        case .defragmentation: Self.defragmentationText
        case .backup: Self.backupText
        case .auth: Self.authText
        case .replaceMember: Self.replaceMemberText
        case .spaceRecovery: Self.spaceRecoveryText
        case .recoverQuorum: Self.recoverQuorumText
        case .kubeadmWeekly: Self.kubeadmWeeklyText
        case .put: Self.putText
        }
    }

    private static func head(_ name: String, _ summary: String) -> String {
        """
        # An editor completes and checks this file with the schema that "etcd-playbook explain schema" prints:
        # yaml-language-server: $schema=playbook.schema.json

        version: 2

        # You type the name to confirm changes that cannot be undone.
        name: \(name)
        description: \(summary)

        # The connection to the cluster. Without it, flags such as --endpoints are used, or --cluster FILE, or the
        # ETCDCTL_* variables of a shell that is set up for etcdctl. Secrets are references, never the secret itself.
        #
        # cluster:
        #   endpoints: [https://10.0.0.1:2379, https://10.0.0.2:2379, https://10.0.0.3:2379]
        #   trusted-ca-file: /etc/etcd/ca.pem
        #   username: root
        #   password: {env: ETCD_ROOT_PASSWORD}


        """
    }
}

// The part of each starter after the common head. Each starter is a complete playbook without findings.

extension Starter {
    static let defragmentationText = """
        # Inputs, which can be set for each run: --set min_reclaim=100MiB
        inputs:
          min_reclaim:
            type: size
            default: 64MiB
            description: Skip members that would reclaim less than this.

        steps:
          # NOSPACE is ignored here, because defragmentation is part of the repair.
          - id: health
            name: Every member is healthy
            action: check-health
            with: {ignore-alarms: [NOSPACE]}

          # A member is unavailable while it is defragmented. Followers come first and the leader last. The next member
          # starts after the cluster is healthy again.
          - id: defrag
            name: Defragment every member
            action: defragment
            needs: [health]
            with:
              members: all
              order: leader-last
              min-reclaim: ${{ inputs.min_reclaim }}
              member-timeout: 5m

          - name: All members still hold the same data
            action: check-hash

        """

    static let backupText = """
        # Inputs, which can be set for each run: --set folder=/var/backups/etcd
        inputs:
          folder:
            type: path
            default: backups
            description: The folder that holds the snapshots.
          keep:
            type: integer
            default: 8
            description: The number of snapshots to keep. Older ones are deleted after the new one is verified.

        steps:
          # run.stamp is the time of the run in UTC. keep needs it in the name, to tell older files.
          - id: snapshot
            name: Take and verify a snapshot
            action: snapshot
            with:
              to: ${{ inputs.folder }}/etcd-${{ run.stamp }}.db
              keep: ${{ inputs.keep }}
            timeout: 10m

        """

    static let authText = """
        # Run it as root from the start, with --user root or the settings above. The login is not used while
        # authentication is off, so the same command works again afterwards.

        steps:
          - id: health
            name: Every member is healthy
            action: check-health

          # The lists of each role and user are complete: whatever is not listed is revoked. Roles and users that are not
          # listed here stay unchanged, unless prune: true is set.
          - id: auth
            name: Roles, users, and authentication
            action: auth-bootstrap
            needs: [health]
            with:
              roles:
                - name: app
                  permissions:
                    - readwrite: {prefix: /app/}
                - name: viewer
                  permissions:
                    - read: {prefix: /app/}
              users:
                # Authentication needs a user root with the role root.
                - name: root
                  password: {env: ETCD_ROOT_PASSWORD}
                  roles: [root]
                - name: app
                  password: {env: ETCD_APP_PASSWORD}
                  roles: [app]
                # A user that is known by the common name of a client certificate.
                - name: dashboard
                  no-password: true
                  roles: [viewer]
              enable: true

        """

    static let replaceMemberText = """
        # These inputs have no default: set them for each run.
        inputs:
          failed:
            type: string
            required: true
            description: The member that failed, as name:m3, id:8e9e05c52164694d or peer:https://10.0.0.3:2380.
          name:
            type: string
            required: true
            description: The name of the new member.
          peer_url:
            type: url
            required: true
            description: The peer URL of the new member.
          command:
            type: list
            of: string
            default: []
            description: Starts etcd on {host}, with the ETCD_ variables that it is given. It needs --allow-command.
          removed:
            type: boolean
            default: false
            description: Set this if an earlier run has already removed the failed member.

        steps:
          - id: backup
            name: Keep a snapshot of how it was
            action: snapshot
            with: {to: "backups/replace-member-${{ run.stamp }}.db"}
            timeout: 10m

          # Refused if the member responds, or if the others have no majority without it.
          - id: remove
            name: Remove the failed member
            action: member-remove
            # If a healthy member has the name and the URL, an earlier run has added it in place of the failed one.
            when: >-
              default(member(inputs.failed).id, "removed") != default(member(inputs.peer_url).id, "new")
              or not member(inputs.failed).healthy
            with:
              member: ${{ inputs.failed }}
              # Allows running the same command again.
              even-if-missing: ${{ inputs.removed or cluster.healthy or exists(member(inputs.peer_url).id) }}

          # A learner has no vote, so it cannot endanger quorum while it catches up.
          - id: add
            name: Add the new member as a learner
            action: member-add
            with:
              name: ${{ inputs.name }}
              peer-urls: ["${{ inputs.peer_url }}"]
              learner: true
              command: ${{ inputs.command }}

          # Without a command, you start etcd on the new host. This step waits for it.
          - id: start
            name: Wait until the new member runs
            action: pause
            needs: [add]
            with:
              message: |-
                Start etcd on the new host, with an empty data folder.
                Add the TLS flags and other settings that the other members have:

                ${{ steps.add.outputs.command }}
              until: member(steps.add.outputs.id).started and member(steps.add.outputs.id).reachable
              interval: 2s
            timeout: 30m

          - id: promote
            name: Promote the new member to a voter
            action: member-promote
            needs: [start]
            with: {member: "id:${{ steps.add.outputs.id }}"}
            timeout: 10m

          - name: Every member is healthy
            action: check-health

        """

    static let spaceRecoveryText = """
        # Inputs, which can be set for each run: --set keep_revisions=10000
        inputs:
          keep_revisions:
            type: integer
            default: 1000
            description: The number of revisions to keep for watchers that lag behind. Fewer are kept if the data does not fit.
          allow_downtime:
            type: boolean
            default: false
            description: >-
              Accept that the cluster is unavailable while a member is defragmented. That is needed if it has one or two
              members, or if some are down.
          remove_learners:
            type: boolean
            default: false
            description: Remove learners, because etcd does not defragment them; add them again afterwards.

        steps:
          - id: backup
            name: Keep a snapshot of how it was
            action: snapshot
            with: {to: "backups/space-recovery-${{ run.stamp }}.db"}
            timeout: 10m

          # Frees pages inside the database. Under Kubernetes the API server does that by itself, but cannot while the
          # alarm is raised.
          - id: compact
            name: Discard old revisions
            action: compact
            needs: [backup]
            with: {keep-revisions: "${{ inputs.keep_revisions }}", below: 80%}

          # Returns the free pages to the file system, one member at a time.
          - id: defrag
            name: Return the space to the file system
            action: defragment
            needs: [compact]
            with: {members: all, allow-downtime: "${{ inputs.allow_downtime }}"}

          # A learner with a full database would raise the alarm again.
          - id: learners
            name: Remove learners
            for-each: {members: all, where: member.learner}
            when: inputs.remove_learners
            action: member-remove
            needs: [defrag]
            with: {member: "id:${{ member.id }}", only-if: learner}

          # Only if every database is well below its quota. Otherwise the next write would raise the alarm again.
          - id: disarm
            name: Allow writes again
            action: alarm-disarm
            needs: [defrag]
            with: {alarm: NOSPACE, below: 80%}

          - name: Every member is healthy
            action: check-health

        """

    static let putText = """
        # Inputs, which can be set for each run: --set mode=green
        inputs:
          mode:
            type: string
            enum: [blue, green]
            default: blue
            description: Which of the two sides is live.

        steps:
          # Nothing changes if the key already holds this value. If another client writes the key at the same time, the step
          # reads it again before it writes.
          - id: mode
            name: Choose the live side
            action: put
            with: {key: /config/mode, value: "${{ inputs.mode }}"}

          # In YAML, true, false and null are not strings. Write them in quotes.
          - name: Enable the feature unless the key exists
            action: put
            with: {key: /config/feature, value: "true", only-if: absent}

          # Several keys at once, or none of them: etcd-playbook explain txn

        """

    static let recoverQuorumText = """
        # For a cluster that has lost more than half of its voters for good. If they can come back, wait for them instead.
        inputs:
          name:
            type: string
            required: true
            description: The name of the first member of the new cluster.
          peer_url:
            type: url
            required: true
            description: The peer URL of that member.
          folder:
            type: path
            default: recovery
            description: The folder for the snapshot, and for the data of the new member.

        steps:
          # The run ends here if the cluster still has a leader, because then no data is lost.
          - name: The cluster has no quorum
            action: assert
            with:
              that:
                - not exists(cluster.leader)
              message: This cluster has a leader. Use the playbook replace-member, which keeps it running.

          - id: save
            name: Save the data of the member that has the newest
            action: snapshot
            with:
              to: ${{ inputs.folder }}/snapshot-${{ run.stamp }}.db
            timeout: 30m

          # This writes the folder on this host. docs/quorum-lost.md says how to start the member with it.
          - id: restore
            name: Write the data folder of the new member
            action: restore
            needs: [save]
            with:
              from: ${{ steps.save.outputs.path }}
              data-dir: ${{ inputs.folder }}/${{ inputs.name }}.etcd
              name: ${{ inputs.name }}
              initial-cluster: ${{ inputs.name }}=${{ inputs.peer_url }}
              # Clients that watch or cache keys notice that they must read again.
              bump-revision: auto
            timeout: 30m

        """
}
