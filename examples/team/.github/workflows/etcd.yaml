name: etcd
on:
  pull_request:
  push: {branches: [main]}

permissions: {contents: read}

jobs:
  test:
    runs-on: [self-hosted]
    steps:
      - uses: actions/checkout@v7
      - run: ./test.sh

  # The runners with the label etcd have contexts.yaml and the passwords. They run only what has been merged.
  plan:
    if: github.event_name == 'push'
    needs: test
    runs-on: [self-hosted, etcd]
    steps:
      - uses: actions/checkout@v7
      - run: ln -s /etc/etcd-playbook/secrets secrets && mkdir plans
      - run: >-
          etcd-playbook plan playbooks/deploy.yaml --context staging,production
          --inputs env/common.yaml --inputs 'env/{context}.yaml' --out 'plans/{context}.plan'
          --report 'markdown=plans/{context}.md'
      - uses: actions/upload-artifact@v7
        with: {name: plans, path: plans}

  # The reviewers of the environment read the plans in the summary of the job above, and approve them.
  # If staging fails, production is left alone.
  deploy:
    needs: plan
    runs-on: [self-hosted, etcd]
    environment: production
    concurrency: {group: etcd-deploy, queue: max}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v7
        with: {name: plans, path: plans}
      - run: ln -s /etc/etcd-playbook/secrets secrets
      - run: exec etcd-playbook run 'plans/{context}.plan' --context staging,production --confirm deploy
