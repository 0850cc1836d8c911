name: gate
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The first result of a pull request. It waits for no other job, and none waits for it.
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: swift:6.3-bookworm
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends make
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make dependencies
      - run: make check

  # The container of the gate has neither Helm nor micromamba, so it skips these tests.
  chart:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: scripts/test/test-chart.sh --without-command

  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      # Some tests create namespaces, and trace or wait for the processes that they start.
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends make
      - uses: actions/checkout@v7
        with:
          # The API check and the jobs of the last release read its commit.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-logs
          path: .build/test-logs
          include-hidden-files: true

  etcd:
    strategy:
      fail-fast: false
      matrix:
        version: ["3.4", "3.5", "3.6", "3.7"]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends make
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make test ETCD=${{ matrix.version }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-logs-${{ matrix.version }}
          path: .build/test-logs
          include-hidden-files: true

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 60
    container:
      image: swift:6.3-bookworm
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends make
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make test

  oldest-swift:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      # The oldest version that the README names.
      image: swift:6.2-bookworm
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends make
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make demo
      # The libraries that the command does not use.
      - run: |
          for library in Concurrency Recipes ClientLogging ClientMetrics ClientTracing ClientLifecycle; do
            scripts/build.sh --target "Etcd$library"
          done
