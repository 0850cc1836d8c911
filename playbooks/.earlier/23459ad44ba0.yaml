# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: rolling-defragmentation
description: Give freed space back to the file system, one member at a time, the leader last.

inputs:
  min_reclaim:
    type: size
    default: 1MiB
    description: Leave a member alone that would give back less than this.
  member_timeout:
    type: duration
    default: 3m
    description: How long one member may be blocked.

steps:
  - id: health
    name: Every member is healthy
    action: check-health
    with: {ignore-alarms: [NOSPACE]}

  - id: defrag
    name: Defragment every member
    action: defragment
    needs: [health]
    with:
      members: all
      order: leader-last
      min-reclaim: ${{ inputs.min_reclaim }}
      member-timeout: ${{ inputs.member_timeout }}

  - id: hashes
    name: All members still hold the same data
    action: check-hash
