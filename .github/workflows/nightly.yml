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
          - name: etcd and Kubernetes storage
            command: npm run test:etcd
          - name: Kubernetes conformance
            command: npm run test:conformance
          - name: CI with its slow variants
            command: ETCD_TS_NIGHTLY=1 .ci/run
          - name: undelete under Kubernetes
            command: npm run setup:real -- kubernetes kubernetes-1.38 && npm run test:file -- test/real/kubernetes/undelete-drill.test.ts
          - name: applications
            command: npm run test:applications
          - name: upgrades
            command: npm run test:upgrade
          - name: release and arm64
            command: npm run release -- --all && npm run test:release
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
