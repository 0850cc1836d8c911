# yaml-language-server: $schema=../schemas/playbook.schema.json
# For the end of a restore; docs/tasks/kubernetes-restore.md describes the steps before it.
#
# After a restore, kubectl shows nodes and pods as ready because the snapshot says so. Only new writes prove that the
# control plane works. Each of its components renews a lease every few seconds, and this playbook waits for that.
version: 2
name: check-control-plane
description: Check that the Kubernetes control plane works with this etcd.

inputs:
  prefix:
    type: string
    default: /registry
    description: The value of --etcd-prefix of the API server.
  wait:
    type: duration
    default: 2m
    description: How long to wait for each component.

steps:
  - name: Every member is healthy
    action: check-health
    retry: {attempts: 3, backoff: 5s, on: [failed, unreachable, timed-out]}

  - name: All members hold the same data
    action: check-hash
    # Not on k0s, where the other members do not respond to this host.
    when: cluster.healthy

  - name: An API server writes
    action: watch
    with: {prefix: "${{ inputs.prefix }}/masterleases/", event: put}
    timeout: ${{ inputs.wait }}

  - name: A controller manager leads
    action: watch
    with: {key: "${{ inputs.prefix }}/leases/kube-system/kube-controller-manager", event: put}
    timeout: ${{ inputs.wait }}

  - name: A scheduler leads
    action: watch
    with: {key: "${{ inputs.prefix }}/leases/kube-system/kube-scheduler", event: put}
    timeout: ${{ inputs.wait }}

  - name: A kubelet reports
    action: watch
    with: {prefix: "${{ inputs.prefix }}/leases/kube-node-lease/", event: put}
    timeout: ${{ inputs.wait }}
