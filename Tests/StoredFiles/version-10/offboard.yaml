version: 1
name: offboard
inputs: {tenant: {type: string, default: ""}}
steps:
  - {action: watch, with: {key: /continue, from-revision: 1}, timeout: 10m}
  - {action: delete, with: {prefix: "/old/${{ inputs.tenant }}"}}
