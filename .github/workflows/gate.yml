name: Gate
on:
  push:
    branches: ["**"]
  pull_request:
  # The release runs this workflow for its tag.
  workflow_call:
permissions:
  contents: read
concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The tests are written for the packages of Debian 12, and create namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --volume /tmp --volume /var/tmp
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: taiki-e/install-action@nextest
      - name: Install the linters, and allow namespaces
        run: |
          rustup component add clippy rustfmt
          echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - name: Check that Cargo.lock is current
        run: cargo fetch --locked
      - run: .ci/run
  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Allow namespaces
        run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: .ci/arm64
