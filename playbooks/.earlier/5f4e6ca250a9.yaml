# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: space-recovery
description: Recover a cluster that ran out of space and rejects writes (alarm NOSPACE).

inputs:
  keep_revisions:
    type: integer
    default: 1000
    description: The number of revisions to keep for watchers that lag behind.
  allow_downtime:
    type: boolean
    default: false
    description: >-
      Accept that the cluster answers nobody while a member is defragmented. That is needed if it has one or two members,
      or if some are down.
  remove_learners:
    type: boolean
    default: false
    description: Remove learners, because etcd does not defragment them; add them again when the cluster takes writes.
  below:
    type: percent
    default: 80%
    description: Disarm the alarm only if every database is below this share of its quota.
  backup:
    type: path
    default: backups
    description: The folder for a snapshot before the first change.

steps:
  - id: backup
    name: Keep a snapshot of how it was
    action: snapshot
    with: {to: "${{ inputs.backup }}/space-recovery-${{ run.stamp }}.db"}
    timeout: 10m

  - id: compact
    name: Discard old revisions
    action: compact
    needs: [backup]
    with: {keep-revisions: "${{ inputs.keep_revisions }}"}

  - id: defrag
    name: Return the space to the file system
    action: defragment
    needs: [compact]
    with: {members: all, allow-downtime: "${{ inputs.allow_downtime }}"}

  - id: learners
    name: Remove learners
    for-each: {members: all, where: member.learner}
    when: inputs.remove_learners
    action: member-remove
    needs: [defrag]
    with: {member: "id:${{ member.id }}", only-if: learner}

  - id: disarm
    name: Allow writes again
    action: alarm-disarm
    needs: [defrag]
    with: {alarm: NOSPACE, below: "${{ inputs.below }}"}

  - id: health
    name: Every member is healthy
    action: check-health
