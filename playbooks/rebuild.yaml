# yaml-language-server: $schema=../schemas/playbook.schema.json
# For a lost quorum, or to restore a whole cluster. It needs --allow-command. docs/tasks/quorum-lost.md describes it.
version: 2
name: rebuild
description: Rebuild all members from a backup, or from the newest data on the surviving disks.

inputs:
  from:
    type: string
    default: ""
    description: A snapshot, a directory of snapshots, or a continuous backup. By default, the surviving disks.
  from_member:
    type: string
    default: ""
    description: The member whose disk is the source, if the disks have different histories.
  at:
    type: string
    default: ""
    description: A point in time of a continuous backup, such as 2026-12-24T02:15:00Z.
  gone:
    type: list
    of: string
    default: []
    description: The members whose hosts are lost.
  initial_cluster:
    type: string
    default: ""
    description: The new members, as in m1=https://10.0.0.1:2380. By default, the old members that are not gone.
  go_back:
    type: boolean
    default: false
    description: Replace a cluster that still serves with the backup.
  even_if_repairable:
    type: boolean
    default: false
    description: Rebuild although a majority of the members seems to have intact data.
  script:
    type: string
    default: systemd
    description: How etcd runs on the hosts, systemd or kubeadm; or the path of your own script.
  command:
    type: list
    of: string
    default: [ssh, "{host}", sudo]
    description: Runs its remaining arguments as root on {host}.

steps:
  # For an encrypted backup, add decrypt-with: {file: age.key}.
  - name: Rebuild the cluster
    action: rebuild
    with:
      from: ${{ inputs.from }}
      from-member: ${{ inputs.from_member }}
      at: ${{ inputs.at }}
      gone: ${{ inputs.gone }}
      initial-cluster: ${{ inputs.initial_cluster }}
      go-back: ${{ inputs.go_back }}
      even-if-repairable: ${{ inputs.even_if_repairable }}
      script: ${{ inputs.script }}
      command: ${{ inputs.command }}
