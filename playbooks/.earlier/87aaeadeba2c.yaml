# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: space-recovery
description: Bring a cluster back that ran out of space and refuses writes (alarm NOSPACE).

inputs:
  keep_revisions:
    type: integer
    default: 1000
    description: How many revisions of history stay readable for watchers that lag.
  below:
    type: percent
    default: 80%
    description: Disarm only where every database is below this share of its quota.
  backup:
    type: path
    default: backups
    description: The folder that gets a snapshot before anything is changed.

steps:
  - id: backup
    name: Keep a snapshot of how it was
    action: snapshot
    with: {to: "${{ inputs.backup }}/space-recovery-${{ run.stamp }}.db"}
    timeout: 10m

  - id: compact
    name: Forget old revisions
    action: compact
    needs: [backup]
    with: {keep-revisions: "${{ inputs.keep_revisions }}"}

  - id: defrag
    name: Give the space back
    action: defragment
    needs: [compact]
    with: {members: all, order: leader-last}

  - id: disarm
    name: Allow writes again
    action: alarm-disarm
    needs: [defrag]
    with: {alarm: NOSPACE, below: "${{ inputs.below }}"}

  - id: health
    name: Every member is healthy
    action: check-health
