# yaml-language-server: $schema=../schemas/playbook.schema.json
# For a cluster that has lost more than half of its voters for good. If they can come back, wait for them instead.
# docs/quorum-lost.md describes the whole recovery.
version: 2
name: recover-quorum
description: Save the newest data of a cluster that lost its quorum, and prepare a new cluster with it.

inputs:
  name:
    type: string
    required: true
    description: The name of the first member of the new cluster.
  peer_url:
    type: url
    required: true
    description: The peer URL of that member.
  folder:
    type: path
    default: recovery
    description: The folder for the snapshot, and for the data of the new member.

steps:
  # The run ends here if the cluster still has a leader, because then no data is lost.
  - name: The cluster has no quorum
    action: assert
    with:
      that:
        - not exists(cluster.leader)
      message: This cluster has a leader. Use the playbook replace-member, which keeps it running.

  - id: save
    name: Save the data of the member that has the newest
    action: snapshot
    with:
      to: ${{ inputs.folder }}/snapshot-${{ run.stamp }}.db
    timeout: 30m

  # This writes the folder on this host. docs/quorum-lost.md says how to start the member with it.
  - id: restore
    name: Write the data folder of the new member
    action: restore
    needs: [save]
    with:
      from: ${{ steps.save.outputs.path }}
      data-dir: ${{ inputs.folder }}/${{ inputs.name }}.etcd
      name: ${{ inputs.name }}
      initial-cluster: ${{ inputs.name }}=${{ inputs.peer_url }}
      # Clients that watch or cache keys notice that they must read again.
      bump-revision: auto
    timeout: 30m
