# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: replace-ca
description: Replace the CA of a cluster without an outage, in three stages.

# Run it once for each stage, and change the clients in between. docs/tasks/certificates.md describes the whole change.
#
#   trust   every member trusts the old and the new CA
#   issue   every certificate is from the new CA
#   finish  every member trusts only the new CA
#
# Without a command, the run tells you what to do for each member. If it ends early, resume it.

inputs:
  stage:
    type: string
    enum: [trust, issue, finish]
    required: true
    description: The stage to run.
  authority:
    type: path
    required: true
    description: A file with the certificate of the new CA.
  command:
    type: list
    of: string
    default: []
    description: Changes the files of the stage on {host}, and restarts etcd there. It needs --allow-command.
  rest:
    type: duration
    default: 0s
    description: How long to wait between two members, if command is set.
  member_timeout:
    type: duration
    default: 2h
    description: How long to wait for each member.

steps:
  - id: health
    name: Every member is healthy
    action: check-health

  - id: trust
    name: Every member trusts both CAs
    when: inputs.stage == "trust"
    needs: [health]
    for-each: {members: all}
    block:
      - name: Wait until the member was restarted
        action: pause
        when: len(inputs.command) == 0
        with:
          message: >-
            On the host of ${{ member.name }} (${{ member.client_url }}), put the certificates of the old and the new
            CA together into the files of --trusted-ca-file and --peer-trusted-ca-file. Then restart etcd there.
          until: member(member.id).running_since > run.started and member(member.id).healthy
          interval: 2s
        timeout: ${{ inputs.member_timeout }}
      - &restart
        name: Restart the member
        action: restart
        when: len(inputs.command) > 0
        with:
          members: ["id:${{ member.id }}"]
          command: ${{ inputs.command }}
          member-timeout: ${{ inputs.member_timeout }}
          rest: ${{ inputs.rest }}
          # One or two members cannot be restarted without an outage.
          allow-downtime: ${{ len(cluster.voters) < 3 }}
      - name: The member accepts certificates of both CAs
        action: check-certificates
        with: {accepted: "${{ inputs.authority }}", accepted-by: "${{ member.id }}", valid-for: 1h}
      - name: Every member is healthy
        action: check-health
        retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}

  # Members read their certificates again for each connection, so they need no restart for this.
  - id: issue
    name: Every certificate is from the new CA
    when: inputs.stage in ["issue", "finish"]
    needs: [health]
    action: check-certificates
    with: {issued-by: "${{ inputs.authority }}", valid-for: 1h}

  - id: finish
    name: Every member trusts only the new CA
    when: inputs.stage == "finish"
    needs: [issue]
    for-each: {members: all}
    block:
      - name: Wait until the member was restarted
        action: pause
        when: len(inputs.command) == 0
        with:
          message: >-
            On the host of ${{ member.name }} (${{ member.client_url }}), remove the certificate of the old CA from
            the files of --trusted-ca-file and --peer-trusted-ca-file. Then restart etcd there.
          until: member(member.id).running_since > run.started and member(member.id).healthy
          interval: 2s
        timeout: ${{ inputs.member_timeout }}
      - *restart
      - name: The member accepts certificates of the new CA only
        action: check-certificates
        with: {accepted: "${{ inputs.authority }}", accepted-by: "${{ member.id }}", accepted-only: true, valid-for: 1h}
      - name: Every member is healthy
        action: check-health
        retry: {attempts: 15, backoff: 2s, on: [failed, unreachable, timed-out]}
