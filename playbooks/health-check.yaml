# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: health-check
description: Check whether the cluster is healthy. Changes nothing.

inputs:
  voters:
    type: integer
    default: 3
    description: The number of voters that the cluster should have.
  compare_hashes:
    type: boolean
    default: true
    description: Compare the members' data. Hashing pauses each member, so turn this off for frequent checks.
  notify:
    type: string
    default: ""
    description: The URL of a webhook to notify if the run does not succeed, or needs attention; none by default.
  heartbeat:
    type: string
    default: ""
    description: A URL to call after each successful run, so that a monitor notices if the runs stop; none by default.
  accept:
    type: list
    of: string
    default: []
    description: The codes of expected problems; etcd-playbook explain attention lists them.

notify:
  url: ${{ inputs.notify }}
  on: [failed, refused, unreachable, locked, attention]
  heartbeat: ${{ inputs.heartbeat }}

accept: ${{ inputs.accept }}

steps:
  - id: status
    name: Status of the members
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
    when: inputs.compare_hashes

  - name: No alarm is raised
    action: assert
    with:
      that:
        - len(cluster.alarms) == 0
      message: an alarm is raised
