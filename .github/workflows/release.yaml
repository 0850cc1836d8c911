name: release
on:
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+"]
  # A rehearsal: it builds and tries the packages, and publishes nothing.
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/gate.yaml

  packages:
    strategy:
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-24.04}
          - {architecture: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: scripts/package/version.sh "$GITHUB_REF_NAME"
        if: github.event_name == 'push'
      - run: docker build --target packages --output .build/packages .
      - run: scripts/package/try-release.sh .build/packages
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.architecture }}
          path: .build/packages
          include-hidden-files: true
          if-no-files-found: error

  publish:
    if: github.event_name == 'push'
    needs: [tests, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      REGISTRY: ghcr.io
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          path: built
      - run: buildah login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$GH_TOKEN"
      - run: helm registry login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$GH_TOKEN"
      - run: scripts/package/publish.sh "$GITHUB_REF_NAME" "$REGISTRY/$GH_REPO" built/packages-amd64 built/packages-arm64

  site:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make site
      - uses: actions/upload-pages-artifact@v4
        with:
          path: .build/site
      - id: deploy
        uses: actions/deploy-pages@v4
