# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: kubeadm-weekly
description: Weekly maintenance of the etcd of a kubeadm cluster. Run it as root on a control plane node.

# There is no compaction step, because the API server compacts etcd every five minutes.
#
# A snapshot contains all Secrets of the cluster, unencrypted unless the API server encrypts them. Only its owner can read
# the file; choose a folder that other users cannot access.

inputs:
  endpoints:
    type: list
    of: url
    required: true
    description: The client URLs of all members, such as https://10.0.0.1:2379.
  pki:
    type: path
    default: /etc/kubernetes/pki/etcd
    description: The folder with etcd's certificates.
  voters:
    type: integer
    default: 3
    description: The number of control plane nodes with etcd.
  backups:
    type: path
    default: /var/backups/etcd
    description: The folder that holds the snapshots.
  keep:
    type: integer
    default: 8
    description: The number of snapshots to keep.
  min_reclaim:
    type: size
    default: 64MiB
    description: Skip members that would reclaim less than this.
  allow_downtime:
    type: boolean
    default: false
    description: Accept that the API server hangs while a member is defragmented, which happens with one or two control plane nodes.
  notify:
    type: string
    default: ""
    description: The URL of a webhook to notify if the run does not succeed; none by default.

cluster:
  endpoints: ${{ inputs.endpoints }}
  trusted-ca-file: ${{ inputs.pki }}/ca.crt
  # The certificate of kubelet's probes. Like every certificate of this CA, it allows everything.
  cert-file: ${{ inputs.pki }}/healthcheck-client.crt
  key-file: ${{ inputs.pki }}/healthcheck-client.key
  dial-timeout: 5s
  request-timeout: 10s

notify:
  url: ${{ inputs.notify }}
  on: [failed, refused, unreachable, locked]

steps:
  # The backup comes first, because it matters most if a member is down.
  - id: backup
    name: Take and verify a snapshot
    action: snapshot
    with:
      to: ${{ inputs.backups }}/etcd-${{ run.stamp }}.db
      keep: ${{ inputs.keep }}
    timeout: 10m

  - id: health
    name: Every member is healthy
    action: check-health
    with:
      voters: ${{ inputs.voters }}
      max-lag: 1000
    retry: {attempts: 3, backoff: 5s, on: [failed, unreachable, timed-out]}

  - id: defrag
    name: Defragment the members one at a time, the leader last
    action: defragment
    needs: [backup, health]
    with:
      order: leader-last
      min-reclaim: ${{ inputs.min_reclaim }}
      member-timeout: 3m
      allow-downtime: ${{ inputs.allow_downtime }}

  - name: Every member is still healthy
    action: check-health
    with:
      voters: ${{ inputs.voters }}
      max-lag: 1000

  - name: All members hold the same data
    action: check-hash
