version: 1
name: export
steps:
  - {action: export, with: {prefix: /exported/, to: export.json}}
