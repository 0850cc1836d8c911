version: 2
name: 001-schema
steps:
  - id: done
    action: get
    with: {key: /migrations/001, count-only: true}
  - when: steps.done.outputs.count == 0
    block:
      - action: put
        with: {key: /schema/version, value: "2"}
      - action: put
        with: {key: /migrations/001, value: "${{ run.started }}"}
