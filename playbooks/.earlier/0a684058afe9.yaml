# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: add-member
description: Add a member, first as a learner, and give it a vote after it has caught up.

inputs:
  name:
    type: string
    required: true
    description: The name of the new member.
  peer_url:
    type: url
    required: true
    description: The peer URL of the new member.
  command:
    type: list
    of: string
    default: []
    description: Starts etcd on {host}, with the ETCD_ variables that it is given. It needs --allow-command.

steps:
  - id: add
    name: Add the member as a learner
    action: member-add
    with:
      name: ${{ inputs.name }}
      peer-urls: ["${{ inputs.peer_url }}"]
      command: ${{ inputs.command }}

  - id: start
    name: Wait until the member runs
    action: pause
    needs: [add]
    with:
      message: |-
        Start etcd on the host of the new member, with an empty data folder.
        Add the TLS flags and other settings that the other members have:

        ${{ steps.add.outputs.command }}
      until: member(steps.add.outputs.id).started and member(steps.add.outputs.id).reachable
      interval: 2s
    timeout: 30m

  - id: promote
    name: Give the member a vote
    action: member-promote
    needs: [start]
    with: {member: "id:${{ steps.add.outputs.id }}"}
    timeout: 10m

  - name: Every member is healthy
    action: check-health
    retry: {attempts: 5, on: [failed, unreachable, timed-out]}

  - name: All members have the same data
    action: check-hash
