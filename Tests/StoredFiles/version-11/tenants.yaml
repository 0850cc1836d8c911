version: 2
name: tenants
inputs:
  tenants:
    type: list
    of: {name: string, quota: {type: integer, default: 100}, reads: {type: list, of: string, default: []}}
steps:
  - for-each: ${{ inputs.tenants }}
    action: put
    with: {key: "/quotas/${{ item.name }}", value: "${{ item.quota }}", always: true}
  - for-each: ${{ inputs.tenants }}
    include: tenant.yaml
    with: {name: "${{ item.name }}", reads: "${{ item.reads }}"}
  - for-each: [{folder: old, key: a}, {folder: old, key: b}]
    action: delete
    with: {key: "/${{ item.folder }}/${{ item.key }}"}
  - include: built-in:backup
    with: {folder: backups}
