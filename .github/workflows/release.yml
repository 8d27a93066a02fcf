# Checked with actionlint, but never run on a host ("Workflows" in CONTRIBUTING.md).
name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/ci.yml
  build:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: python:3.15-bookworm
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: npm run release -- "${GITHUB_REF_NAME#v}"
      - name: The tagged commit has the tag's version
        run: git diff --exit-code
      - run: ETCD_TS_RELEASE=release npm run test:extended -- --suite=release --suite=upgrade
      - uses: actions/upload-artifact@v4
        with:
          name: etcd-ts-${{ github.ref_name }}
          path: release/
          if-no-files-found: error
