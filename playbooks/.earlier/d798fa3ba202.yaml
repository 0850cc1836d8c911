# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: replace-member
description: Replace a member that failed permanently, without losing quorum.

# The failed member is removed before the new one is added: with both, the cluster would have one more voter and could not
# tolerate another failure. The new member is added as a learner, which has no vote until it has caught up.
#
# Without a command, the run tells you how to start etcd on the new host. If it ends early, run it again: it skips what
# is already done.

inputs:
  failed:
    type: string
    required: true
    description: The member that failed, as name:m3, id:8e9e05c52164694d or peer:https://10.0.0.3:2380.
  name:
    type: string
    required: true
    description: The name of the new member. It can be the name of the failed one.
  peer_url:
    type: url
    required: true
    description: The peer URL of the new member.
  command:
    type: list
    of: string
    default: []
    description: Starts etcd on {host}, with the ETCD_ variables that it is given. It needs --allow-command.
  also_failed:
    type: list
    of: string
    default: []
    description: >-
      Other members that are gone for good. They are removed as well, because etcd before 3.5.30 adds a member only while
      every voter is up; replace them with further runs.
  removed:
    type: boolean
    default: false
    description: Set this if the run finds no member that failed, because an earlier run has already removed it.
  backups:
    type: path
    default: backups
    description: The folder for a snapshot before the first change.

steps:
  - id: backup
    name: Keep a snapshot of how it was
    action: snapshot
    with: {to: "${{ inputs.backups }}/replace-member-${{ run.stamp }}.db"}
    timeout: 10m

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

  - id: others
    name: Remove the others that failed
    for-each: ${{ inputs.also_failed }}
    action: member-remove
    with: {member: "${{ item }}", even-if-missing: true}

  - id: add
    name: Add the new member as a learner
    action: member-add
    with:
      name: ${{ inputs.name }}
      peer-urls: ["${{ inputs.peer_url }}"]
      command: ${{ inputs.command }}

  - id: start
    name: Wait until the new member runs
    action: pause
    needs: [add]
    with:
      message: |-
        Start etcd on the new machine, with an empty data folder.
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

  - id: health
    name: Every member is healthy
    action: check-health
    retry: {attempts: 5, on: [failed, unreachable, timed-out]}

  - name: All members hold the same data
    action: check-hash
