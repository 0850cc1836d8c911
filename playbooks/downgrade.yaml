# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: downgrade
description: Go back to an older version of etcd, one member at a time, the leader last.

# Without a command, the run tells you what to do for each member. If it ends early, resume it or run it again: members
# that are done are skipped. See docs/tasks/upgrading.md.

inputs:
  to:
    type: string
    required: true
    description: The previous minor version, such as 3.5, or an older patch of the current version, such as 3.5.26.
  command:
    type: list
    of: string
    default: []
    description: Installs the older version on {host}, and restarts etcd there. It needs --allow-command.
  backups:
    type: path
    default: backups
    description: The directory for a snapshot before the first change.
  encrypt_for:
    type: list
    of: string
    default: []
    description: The age public keys, such as age1…, that can decrypt the snapshot; none by default.
  even_if_plain:
    type: boolean
    default: false
    description: Without encrypt_for, save a snapshot although the directory has encrypted backups, or a variable has a key.
  rest:
    type: duration
    default: 0s
    description: How long to wait between two members, if command is set.
  member_timeout:
    type: duration
    default: 2h
    description: How long to wait for each member.

steps:
  - id: health
    name: Every member is healthy
    action: check-health
    with: {max-lag: 1000}

  - id: check
    name: The cluster can be downgraded
    action: downgrade
    needs: [health]
    with: {validate: "${{ inputs.to }}"}

  - id: backup
    name: Take and verify a snapshot
    action: snapshot
    needs: [check]
    with:
      to: ${{ inputs.backups }}/before-downgrade-${{ run.stamp }}.db
      encrypt-for: ${{ inputs.encrypt_for }}
      even-if-plain: ${{ inputs.even_if_plain }}
    timeout: 30m

  - id: prepare
    name: Let members of the older version join
    action: downgrade
    needs: [backup]
    with: {enable: "${{ inputs.to }}"}

  - id: members
    name: Downgrade the members, the leader last
    needs: [check, prepare]
    for-each:
      members: all
      where: inputs.to not in [member.version, member.minor_version]
    block:
      - name: Every member is healthy
        action: check-health
        with: {max-lag: 1000}
        retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

      - name: Wait until the member runs the older version
        action: pause
        when: len(inputs.command) == 0
        with:
          message: >-
            Install etcd ${{ steps.check.outputs.install }} on the host of ${{ member.name }} (${{ member.client_url }}),
            which runs ${{ member.version }}. Remove flags that the older version does not know, then restart etcd there,
            with the same data directory. From 3.5 to 3.4, add --next-cluster-version-compatible.
          until: inputs.to in [member(member.id).version, member(member.id).minor_version] and member(member.id).healthy
          interval: 2s
        timeout: ${{ inputs.member_timeout }}

      - name: Restart the member with the older version
        action: restart
        when: len(inputs.command) > 0
        with:
          members: ["id:${{ member.id }}"]
          command: ${{ inputs.command }}
          until: inputs.to in [member.version, member.minor_version]
          member-timeout: ${{ inputs.member_timeout }}
          rest: ${{ inputs.rest }}
          # One or two members cannot be restarted without an outage.
          allow-downtime: ${{ len(cluster.voters) < 3 }}

      - name: All members hold the same data
        action: check-hash
        retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

  - id: healthy
    name: Every member is healthy
    action: check-health
    needs: [members]
    with: {max-lag: 1000}
    retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

  - name: The whole cluster runs the older version
    action: check-release
    needs: [healthy]
    with: {release: "${{ inputs.to }}"}
    retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}
