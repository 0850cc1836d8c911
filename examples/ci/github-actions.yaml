# Copy this file to .github/workflows/. docs/tasks/ci.md explains how to protect the passwords.
# The actions need runner version 2.327.1 or newer. In a private repository, uploading SARIF results requires
# GitHub Code Security.
name: etcd maintenance
on:
  pull_request: {paths: ["playbooks/**"]}
  workflow_dispatch:

permissions: {contents: read}

jobs:
  # Without access: it needs only the file states/production.yaml.
  review:
    if: github.event_name == 'pull_request'
    runs-on: [self-hosted]
    steps:
      - uses: actions/checkout@v7
      - run: etcd-playbook plan playbooks/rolling-defragmentation.yaml --against states/production.yaml

  validate:
    if: github.event_name == 'pull_request'
    runs-on: [self-hosted, etcd]
    # To upload findings; private repositories need "actions: read" too.
    permissions: {contents: read, security-events: write, actions: read}
    steps:
      - uses: actions/checkout@v7
      - run: etcd-playbook validate --strict --format sarif playbooks/ > findings.sarif
      - uses: github/codeql-action/upload-sarif@v4
        if: always()
        with: {sarif_file: findings.sarif}

  plan:
    if: github.event_name == 'pull_request'
    runs-on: [self-hosted, etcd]
    steps:
      - uses: actions/checkout@v7
      - run: etcd-playbook plan playbooks/rolling-defragmentation.yaml --cluster /etc/etcd-playbook/production.yaml --user reader --skip hashes
        env: {ETCDCTL_PASSWORD: "${{ secrets.ETCD_READER_PASSWORD }}"}

  run:
    if: github.event_name == 'workflow_dispatch'
    runs-on: {group: etcd-deploy}
    environment: production
    # One run at a time. Without the queue, a new run cancels the one that waits.
    concurrency: {group: etcd-maintenance, queue: max}
    # Longer than --max-duration, after which a run stops at a safe point.
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: exec etcd-playbook run playbooks/rolling-defragmentation.yaml --cluster /etc/etcd-playbook/production.yaml --yes --user root --max-duration 50m --report html=run.html
        env: {ETCDCTL_PASSWORD: "${{ secrets.ETCD_ROOT_PASSWORD }}"}
      - uses: actions/upload-artifact@v7
        if: always()
        with: {name: report, path: run.html}
