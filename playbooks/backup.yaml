# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: backup
description: Save a verified snapshot and delete old snapshots.

inputs:
  folder:
    type: path
    default: backups
    description: The directory that holds the snapshots, or s3://BUCKET/PREFIX.
  second_folder:
    type: string
    default: ""
    description: A second place, which gets its own snapshots even if the first place fails; none by default.
  keep:
    type: integer
    default: 8
    description: The number of snapshots to keep.
  keep_daily:
    type: integer
    default: 0
    description: Also keep the last snapshot of each of this many days.
  keep_weekly:
    type: integer
    default: 0
    description: Also keep the last snapshot of each of this many weeks.
  keep_monthly:
    type: integer
    default: 0
    description: Also keep the last snapshot of each of this many months.
  keep_yearly:
    type: integer
    default: 0
    description: Also keep the last snapshot of each of this many years.
  detect_mass_deletion:
    type: boolean
    default: true
    description: Also keep the last snapshot before a mass deletion of keys. Turn this off for a cluster that holds a queue.
  compress:
    type: boolean
    default: false
    description: Compress the snapshots with zstd. Their names still end in .db.
  encrypt_for:
    type: list
    of: string
    default: []
    description: The age public keys, such as age1…, that can decrypt the snapshots; none for snapshots that are not encrypted.
  even_if_plain:
    type: boolean
    default: false
    description: Without encrypt_for, save a snapshot although the directory has encrypted backups, or a variable has a key.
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
  - id: snapshot
    name: Take and verify a snapshot
    action: snapshot
    with:
      to: ${{ inputs.folder }}/etcd-${{ run.stamp }}.db
      keep: ${{ inputs.keep }}
      keep-daily: ${{ inputs.keep_daily }}
      keep-weekly: ${{ inputs.keep_weekly }}
      keep-monthly: ${{ inputs.keep_monthly }}
      keep-yearly: ${{ inputs.keep_yearly }}
      detect-mass-deletion: ${{ inputs.detect_mass_deletion }}
      compress: ${{ inputs.compress }}
      encrypt-for: ${{ inputs.encrypt_for }}
      even-if-plain: ${{ inputs.even_if_plain }}
    timeout: 10m

  - id: second_snapshot
    name: Take and verify a snapshot for the second place
    action: snapshot
    when: len(inputs.second_folder) > 0
    with:
      to: ${{ inputs.second_folder }}/etcd-${{ run.stamp }}.db
      keep: ${{ inputs.keep }}
      keep-daily: ${{ inputs.keep_daily }}
      keep-weekly: ${{ inputs.keep_weekly }}
      keep-monthly: ${{ inputs.keep_monthly }}
      keep-yearly: ${{ inputs.keep_yearly }}
      detect-mass-deletion: ${{ inputs.detect_mass_deletion }}
      compress: ${{ inputs.compress }}
      encrypt-for: ${{ inputs.encrypt_for }}
      even-if-plain: ${{ inputs.even_if_plain }}
    timeout: 10m
