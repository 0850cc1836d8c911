version: 1
name: quotas
steps:
  - for-each: [{name: a, quota: 7001}, {name: b, quota: 7002}]
    block:
      - {when: index == 1, action: watch, with: {key: /continue, from-revision: 1}, timeout: 10m}
      - {action: put, with: {key: "/quotas/${{ item.name }}", value: "${{ item.quota }}", always: true}}
  - for-each: [{folder: old, key: a}, {folder: old, key: b}]
    action: delete
    with: {key: "/${{ item.folder }}/${{ item.key }}"}
