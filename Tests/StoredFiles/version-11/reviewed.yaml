version: 1
name: reviewed
steps:
  - {action: put, with: {key: /reviewed, value: planned}}
  - {action: import, with: {from: export.json}}
