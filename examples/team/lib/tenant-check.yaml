version: 2
name: tenant-check
inputs:
  tenant: {type: string}
defaults:
  as:
    username: ${{ inputs.tenant }}
    password: {file: "secrets/${{ run.context }}/${{ inputs.tenant }}"}
steps:
  - name: The tenant can read its keys
    action: get
    with: {key: "/tenants/${{ inputs.tenant }}/probe", count-only: true}
  - name: The tenant cannot read the configuration
    action: get
    with: {prefix: /config/, count-only: true}
    expect-error: {class: denied}
