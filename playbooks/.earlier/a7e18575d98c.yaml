# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: replace-member
description: Replace a member that is gone for good by a new one, without ever losing quorum.

# The failed member goes before the new one comes: with both of them the cluster would count one voter more, and could
# spare none. The new one comes as a learner, which counts for nothing until it has caught up.
#
# Starting etcd on the new machine is up to you: the run pauses, says how, and goes on by itself once the member
# answers. If it ends before that, because its time was over or you stopped it, run it again in the same way: what is
# done already is left as it is.

inputs:
  failed:
    type: string
    required: true
    description: The member that failed, as name:m3, id:8e9e05c52164694d or peer:https://10.0.0.3:2380.
  name:
    type: string
    required: true
    description: The name of the new member. Not that of the failed one, or a second run would take the one for the other.
  peer_url:
    type: url
    required: true
    description: The peer URL of the new member.
  backups:
    type: path
    default: backups
    description: The folder that gets a snapshot before anything is changed.

steps:
  - id: backup
    name: Keep a snapshot of how it was
    action: snapshot
    with: {to: "${{ inputs.backups }}/replace-member-${{ run.stamp }}.db"}
    timeout: 10m

  - id: remove
    name: Remove the failed member
    action: member-remove
    needs: [backup]
    with: {member: "${{ inputs.failed }}"}

  - id: add
    name: Add the new member as a learner
    action: member-add
    needs: [remove]
    with:
      name: ${{ inputs.name }}
      peer-urls: ["${{ inputs.peer_url }}"]
      learner: true

  - id: start
    name: Wait until the new member runs
    action: pause
    needs: [add]
    with:
      message: >-
        Start etcd on the new machine, with an empty data folder and this environment:
        ${{ steps.add.outputs.environment }}
      until: member(steps.add.outputs.id).started and member(steps.add.outputs.id).reachable
      interval: 2s
    timeout: 30m

  - id: promote
    name: Give the new member its vote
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
