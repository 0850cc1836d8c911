version: 2
name: deploy
contexts: [staging, production]
inputs:
  tenants:
    type: list
    of:
      name: string
      reads: {type: list, of: string, default: []}
secrets:
  database: {file: "secrets/${{ run.context }}/database.password"}
steps:
  - name: Tenants
    action: auth-bootstrap
    with:
      prune: true
      roles:
        - for-each: ${{ inputs.tenants }}
          name: ${{ item.name }}
          permissions:
            - readwrite: {prefix: "/tenants/${{ item.name }}/"}
            - for-each: ${{ item.reads }}
              read: {prefix: "/tenants/${{ item }}/"}
      users:
        - {name: root, password: {file: "secrets/${{ run.context }}/root"}, roles: [root]}
        - for-each: ${{ inputs.tenants }}
          name: ${{ item.name }}
          password: {file: "secrets/${{ run.context }}/${{ item.name }}"}
          roles: ["${{ item.name }}"]
  - name: Configuration
    action: sync
    with:
      prefix: /config/
      from: [config/base, "config/${{ run.context }}"]
      keys:
        - key: /config/database
          value: {template: ../templates/database.json}
  - include: ../migrations/001-schema.yaml
