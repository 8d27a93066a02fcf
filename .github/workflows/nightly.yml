# Checked with actionlint, but never run on a host ("Workflows" in CONTRIBUTING.md).
name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  suite:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      # test:cluster is absent: it needs cgroup v1, which hosted runners lack.
      matrix:
        include:
          # Each run has new seeds.
          - name: simulator
            command: npm run setup && npm run sim -- --hours 24 --seed "${GITHUB_RUN_NUMBER}00000"
          - name: simulator's liveness mode
            command: npm run setup && npm run sim -- --liveness --minutes 60 --keep-going --seed "${GITHUB_RUN_NUMBER}00000"
          - name: drills
            command: npm run test:extended -- --suite=drills
          - name: variants, applications, upgrades and the release
            command: npm run test:extended -- --suite=variants --suite=applications --suite=upgrade --suite=release
          - name: the suites of etcd and Kubernetes
            command: npm run test:extended -- --suite=etcd --suite=conformance
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: python:3.15-bookworm
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: ${{ matrix.command }}
