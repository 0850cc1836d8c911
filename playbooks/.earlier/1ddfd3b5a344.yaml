# yaml-language-server: $schema=../schemas/playbook.schema.json
# Proves every night that the newest backup can be restored. It needs an etcd program, and no cluster:
#   etcd-playbook rehearse rehearse-backup.yaml --snapshot /var/backups/etcd
version: 2
name: rehearse-backup
description: Check that a restored backup is complete and works.

inputs:
  max_age:
    type: duration
    required: false
    description: How old the newest backup may be; by default 26 hours, or more if backups are taken less often.
  prefix:
    type: string
    default: ""
    description: A prefix under which keys must exist, for example /registry/.
  notify:
    type: string
    default: ""
    description: The URL of a webhook to notify if anything is wrong.

notify:
  url: ${{ inputs.notify }}
  on: [failed, refused, unreachable, locked]

steps:
  - name: The backup is recent
    when: exists(run.backup_age)
    action: assert
    with:
      that:
        - run.backup_age <= default(inputs.max_age, run.max_backup_age)
      message: The newest backup is too old. Check the job that takes the backups.

  - name: All members are healthy
    action: check-health

  - name: All members have the same data
    action: check-hash

  - id: keys
    name: The keys can be read
    action: get
    with:
      prefix: ${{ inputs.prefix }}
      count-only: true

  - name: There are keys
    action: assert
    with:
      that:
        - steps.keys.outputs.count > 0

  - id: write
    name: The cluster accepts writes
    action: put
    with:
      key: etcd-playbook/rehearsal
      value: ${{ run.stamp }}

  - name: The databases can be defragmented
    action: defragment
    with:
      min-reclaim: 0B
      # A copy with one member is unavailable for a moment.
      allow-downtime: true
