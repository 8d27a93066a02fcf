name: Set up
description: Adds what .ci/run needs to a Debian container with Python. The scripts install the rest.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    - uses: actions/setup-go@v5
      with:
        go-version: "1.27"
        cache-dependency-path: tools/*/go.sum
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # The checkout belongs to the runner's user, and the steps run as root.
    - run: git config --global --add safe.directory "*"
      shell: bash
