# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: backup
description: Save a verified snapshot and keep the newest ones.

inputs:
  folder:
    type: path
    default: backups
    description: The folder that holds the snapshots.
  keep:
    type: integer
    default: 8
    description: The number of snapshots to keep.
  notify:
    type: string
    default: ""
    description: The URL of a webhook to notify if the run does not succeed; none by default.

notify:
  url: ${{ inputs.notify }}
  on: [failed, refused, unreachable, locked]

steps:
  - id: snapshot
    name: Take and verify a snapshot
    action: snapshot
    with:
      to: ${{ inputs.folder }}/etcd-${{ run.stamp }}.db
      keep: ${{ inputs.keep }}
    timeout: 10m
