# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: kubeadm-weekly
description: Weekly maintenance of the etcd under a cluster made by kubeadm; run it on a control plane node, as root.

# Compaction is not among the steps: the API server compacts by itself, every five minutes.
#
# A snapshot holds every Secret of the cluster, in clear unless the API server encrypts them: only its owner may read the
# file, and the folder should lie where nobody else looks.

inputs:
  endpoints:
    type: list
    of: url
    required: true
    description: The client URL of every member, such as https://10.0.0.1:2379; a member is defragmented through its own.
  pki:
    type: path
    default: /etc/kubernetes/pki/etcd
    description: The folder of etcd's certificates.
  voters:
    type: integer
    default: 3
    description: How many control plane nodes with etcd there are.
  backups:
    type: path
    default: /var/backups/etcd
    description: The folder that holds the snapshots.
  keep:
    type: integer
    default: 8
    description: How many snapshots stay.
  min_reclaim:
    type: size
    default: 64MiB
    description: Leave a member alone that would give back less than this.
  allow_downtime:
    type: boolean
    default: false
    description: With one control plane node, or two, the API server hangs while a member is defragmented; say that it may.

cluster:
  endpoints: ${{ inputs.endpoints }}
  trusted-ca-file: ${{ inputs.pki }}/ca.crt
  # What kubelet's probes use; it may do everything, as every certificate of this authority may.
  cert-file: ${{ inputs.pki }}/healthcheck-client.crt
  key-file: ${{ inputs.pki }}/healthcheck-client.key
  dial-timeout: 5s
  request-timeout: 10s

steps:
  - id: health
    name: Every member is healthy
    action: check-health
    with:
      voters: ${{ inputs.voters }}
      max-lag: 1000
    retry: {attempts: 3, backoff: 5s, on: [failed, unreachable, timed-out]}

  - id: backup
    name: Take and verify a snapshot
    action: snapshot
    needs: [health]
    with:
      to: ${{ inputs.backups }}/etcd-${{ run.stamp }}.db
      keep: ${{ inputs.keep }}
    timeout: 10m

  - id: defrag
    name: Defragment one member after the other, the leader last
    action: defragment
    needs: [backup]
    with:
      order: leader-last
      min-reclaim: ${{ inputs.min_reclaim }}
      member-timeout: 3m
      allow-downtime: ${{ inputs.allow_downtime }}

  - name: Every member is healthy still
    action: check-health
    with:
      voters: ${{ inputs.voters }}
      max-lag: 1000

  - name: All members hold the same data
    action: check-hash
