version: 2
name: tenant
inputs: {name: {type: string}, reads: {type: list, of: string}}
steps:
  - {id: began, action: put, with: {key: "/began/${{ inputs.name }}", value: "yes", always: true}}
  - {when: len(inputs.reads) > 0, action: watch, with: {key: /continue, from-revision: 1}, timeout: 10m}
  - for-each: ${{ inputs.reads }}
    action: put
    with: {key: "/reads/${{ inputs.name }}/${{ item }}", value: "version ${{ steps.began.outputs.version }}"}
