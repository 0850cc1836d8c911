# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: health-check
description: Say whether the cluster is well; changes nothing.

inputs:
  voters:
    type: integer
    default: 3
    description: How many voting members there should be.

steps:
  - id: status
    name: What the members say of themselves
    action: status

  - id: health
    name: Every member is healthy
    action: check-health
    with:
      voters: ${{ inputs.voters }}
      max-lag: 1000

  - id: hashes
    name: All members hold the same data
    action: check-hash

  - name: There is room left
    action: assert
    with:
      that:
        - len(cluster.alarms) == 0
      message: an alarm is raised
