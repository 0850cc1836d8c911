# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: upgrade
description: Upgrade etcd, one member at a time, the leader last.

# Without a command, the run tells you what to do for each member. If it ends early, resume it or run it again: members
# that are done are skipped. See docs/tasks/upgrading.md.

inputs:
  to:
    type: string
    required: true
    description: The version to upgrade to, such as 3.6 or 3.5.30.
  command:
    type: list
    of: string
    default: []
    description: Installs the new version on {host}, and restarts etcd there. It needs --allow-command.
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
  - id: check
    name: Nothing prevents the upgrade
    action: check-upgrade
    with: {to: "${{ inputs.to }}"}
    timeout: 30m

  - id: backup
    name: Take and verify a snapshot
    action: snapshot
    needs: [check]
    with:
      to: ${{ inputs.backups }}/before-upgrade-${{ run.stamp }}.db
      encrypt-for: ${{ inputs.encrypt_for }}
      even-if-plain: ${{ inputs.even_if_plain }}
    timeout: 30m

  - id: members
    name: Upgrade the members, the leader last
    needs: [check, backup]
    for-each:
      members: all
      where: member.version < inputs.to
    block:
      - name: Every member is healthy
        action: check-health
        with: {max-lag: 1000}
        retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

      - name: Wait until the member runs the new version
        action: pause
        when: len(inputs.command) == 0
        with:
          message: >-
            Install etcd ${{ steps.check.outputs.install }}, or a later ${{ steps.check.outputs.minor_version }} release, on
            the host of ${{ member.name }} (${{ member.client_url }}), which runs ${{ member.version }}. Then restart etcd
            there, with the same data directory.
          until: >-
            member(member.id).version >= inputs.to and
            member(member.id).minor_version == steps.check.outputs.minor_version and member(member.id).healthy
          interval: 2s
        timeout: ${{ inputs.member_timeout }}

      - name: Restart the member with the new version
        action: restart
        when: len(inputs.command) > 0
        with:
          members: ["id:${{ member.id }}"]
          command: ${{ inputs.command }}
          until: member.version >= inputs.to and member.minor_version == steps.check.outputs.minor_version
          member-timeout: ${{ inputs.member_timeout }}
          rest: ${{ inputs.rest }}
          # One or two members cannot be restarted without an outage.
          allow-downtime: ${{ len(cluster.voters) < 3 }}

      - name: All members hold the same data
        action: check-hash
        retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

  - id: health
    name: Every member is healthy
    action: check-health
    needs: [members]
    with: {max-lag: 1000}
    retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

  - name: The whole cluster runs the new version
    action: check-release
    needs: [health]
    with: {release: "${{ inputs.to }}"}
    retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}
