version: 1
name: interrupted
steps:
  - {id: first, action: put, with: {key: /first, value: once, always: true}}
  - {action: watch, with: {key: /continue, from-revision: 1}, timeout: 10m}
  - {action: put, with: {key: /last, value: "version ${{ steps.first.outputs.version }}"}}
