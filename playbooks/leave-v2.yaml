# yaml-language-server: $schema=../schemas/playbook.schema.json
# For clusters that run etcd 3.4 or 3.5 with --enable-v2=true. docs/tasks/upgrading.md has all steps to 3.6.
version: 2
name: leave-v2
description: Move all keys of the v2 API to v3, so that the cluster can be upgraded to etcd 3.6.

# While this runs, clients may use v2 and v3. Move the clients that write to v2 during the step "follow".
# If the run ends early, run the same command again. It skips what is already done.

inputs:
  hidden:
    type: list
    of: string
    default: []
    description: v2 keys and directories whose names start with _, for example /shop/_state. etcd does not list them.
  quiet:
    type: duration
    default: 10m
    description: Clients count as moved after no v2 key was written for this time.

steps:
  - id: look
    name: Count the v2 keys
    action: compare-v2
    with: {hidden: "${{ inputs.hidden }}"}

  - id: copy
    name: Copy the v2 keys to v3
    action: migrate-v2
    with: {hidden: "${{ inputs.hidden }}"}
    timeout: 1h

  - id: follow
    name: Copy changes until all clients have moved
    action: migrate-v2
    needs: [copy]
    # Without v2 keys there is nothing to wait for.
    when: steps.look.outputs.count > 0
    with:
      hidden: ${{ inputs.hidden }}
      follow: ${{ inputs.quiet }}
    timeout: 1d

  - id: compare
    name: Compare v2 and v3
    action: compare-v2
    with: {hidden: "${{ inputs.hidden }}"}

  - id: complete
    name: Nothing is missing in v3
    action: assert
    with:
      that:
        - steps.compare.outputs.missing == 0
      message: v2 keys changed after the copy. Move the clients that write them, then run the playbook again.

  - id: delete
    name: Delete the v2 keys, users and roles
    action: delete-v2
    needs: [complete]
    with: {hidden: "${{ inputs.hidden }}", access: true}
    timeout: 1h

  - id: left
    name: Count what is left in v2
    action: compare-v2
    needs: [delete]
    with: {hidden: "${{ inputs.hidden }}"}

  - name: etcd 3.6 finds nothing of v2
    action: assert
    needs: [left]
    with:
      that:
        - steps.left.outputs.count == 0
        - steps.left.outputs.directories == 0
        - steps.left.outputs.access == 0
      message: >-
        v2 is not empty. If directories are left, they have hidden keys; name them with --set hidden=.

  - name: Every member is healthy
    action: check-health
