# Checked with actionlint, but never run on a host ("Workflows" in CONTRIBUTING.md).
name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The tests need root on Debian, namespaces, and a /tmp that is not on overlayfs.
    container:
      image: python:3.15-bookworm
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/run
