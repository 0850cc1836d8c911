version: 1
name: watch
steps:
  - action: watch
    timeout: 10m
    with:
      key: "/continue"
      from-revision: 1
