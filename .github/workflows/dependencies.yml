# Checked with actionlint, but never run on a host ("Workflows" in CONTRIBUTING.md).
# Dependabot (../dependabot.yml) does not see the Node.js that the executable embeds.
name: Dependencies
on:
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  embedded-node:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm run setup
      - run: node scripts/release/check-node.ts
