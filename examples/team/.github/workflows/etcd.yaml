# Configure this in GitHub first. The workflow cannot enforce it, because a pull request can edit the workflow.
#
# 1. Put the runners that have contexts.yaml and the passwords into the runner group etcd-deploy, and into no other.
#    Set its workflow access to OWNER/REPOSITORY/.github/workflows/etcd.yaml@refs/heads/main, and protect main.
#    Otherwise a pull request can run its code beside the root passwords.
# 2. Put runners on other hosts, with etcd and etcd-playbook but no passwords, into the group etcd-test.
# 3. Create the environments staging and production with required reviewers. Otherwise GitHub creates them without
#    rules, and every merge is deployed at once, with its deletions.
#
# In a private repository, steps 1 and 3 need GitHub Enterprise. Without it, keep only the job "test", register no
# runner on a host with passwords, and run the commands of the other jobs there by hand.
name: etcd
on:
  pull_request:
  push: {branches: [main]}

permissions: {contents: read}

jobs:
  test:
    runs-on: {group: etcd-test}
    steps:
      - uses: actions/checkout@v7
      - run: ./test.sh

  plan:
    if: github.event_name == 'push'
    needs: test
    runs-on: {group: etcd-deploy}
    steps:
      - uses: actions/checkout@v7
      - run: ln -s /etc/etcd-playbook/secrets secrets && mkdir plans
      # The reviewers see what would be written, but no secret, and no value that would be replaced or deleted.
      - run: >-
          etcd-playbook plan playbooks/deploy.yaml --context staging,production --show-new-values
          --inputs env/common.yaml --inputs 'env/{context}.yaml' --out 'plans/{context}.plan'
          --report 'markdown=plans/{context}.md'
      - uses: actions/upload-artifact@v7
        with: {name: plans, path: plans}

  # The reviewers of each environment read its plan in the summary of the job above, and approve it.
  staging:
    needs: plan
    runs-on: {group: etcd-deploy}
    environment: staging
    concurrency: {group: etcd-staging, queue: max}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v7
        with: {name: plans, path: plans}
      - run: ln -s /etc/etcd-playbook/secrets secrets
      - run: exec etcd-playbook run plans/staging.plan --context staging --confirm deploy

  # A job of its own, so that it can be run again without staging. If staging fails, production is left alone.
  production:
    needs: staging
    runs-on: {group: etcd-deploy}
    environment: production
    concurrency: {group: etcd-production, queue: max}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v7
        with: {name: plans, path: plans}
      - run: ln -s /etc/etcd-playbook/secrets secrets
      - run: exec etcd-playbook run plans/production.plan --context production --confirm deploy
