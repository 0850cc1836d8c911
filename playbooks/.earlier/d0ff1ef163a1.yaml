# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: upgrade
description: Upgrade etcd, one member at a time, the leader last.

# You install the new release on the hosts yourself. The run pauses for each member, says what to do, and continues when the
# member responds with the new release.
#
# If the run ends before that, continue it with "etcd-playbook resume", or run the same command again: members that
# already run the new release are skipped. docs/upgrading.md has the details.

inputs:
  to:
    type: string
    required: true
    description: The release to upgrade to, such as 3.6 or 3.5.30.
  backups:
    type: path
    default: backups
    description: The folder for a snapshot before the first change.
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
    with: {to: "${{ inputs.backups }}/before-upgrade-${{ run.stamp }}.db"}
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

      - name: Wait until the member runs the new release
        action: pause
        with:
          message: >-
            Install etcd ${{ steps.check.outputs.install }}, or a later ${{ steps.check.outputs.minor_version }} release, on
            the host of ${{ member.name }} (${{ member.client_url }}), which runs ${{ member.version }}. Then restart etcd
            there, with the same data folder.
          until: >-
            member(member.id).version >= inputs.to and
            member(member.id).minor_version == steps.check.outputs.minor_version and member(member.id).healthy
          interval: 2s
        timeout: ${{ inputs.member_timeout }}

      - name: All members hold the same data
        action: check-hash
        retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

  - id: health
    name: Every member is healthy
    action: check-health
    needs: [members]
    with: {max-lag: 1000}
    retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

  - name: The whole cluster works as the new release
    action: check-release
    needs: [health]
    with: {release: "${{ inputs.to }}"}
    retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}
