# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: backup
description: Take a verified snapshot and keep the newest ones.

inputs:
  folder:
    type: path
    default: backups
    description: The folder that holds the snapshots.
  keep:
    type: integer
    default: 8
    description: How many snapshots stay.

steps:
  - id: snapshot
    name: Take and verify a snapshot
    action: snapshot
    with:
      to: ${{ inputs.folder }}/etcd-${{ run.stamp }}.db
      keep: ${{ inputs.keep }}
    timeout: 10m
