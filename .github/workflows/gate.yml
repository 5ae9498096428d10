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
env:
  # As in .ci/run, lets the lints and the tests share their macros and build scripts.
  CARGO_PROFILE_DEV_BUILD_OVERRIDE_CODEGEN_UNITS: "16"
jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Install Rust
        run: |
          rustup toolchain install 1.95 --profile minimal --component clippy,rustfmt
          rustup default 1.95
      # Most users get the switch, which needs namespaces and TUN. Power failures need FUSE.
      - name: Allow namespaces, TUN and FUSE
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          sudo chmod 0666 /dev/net/tun /dev/fuse
      - name: Check that Cargo.lock is current
        run: cargo fetch --locked
      - name: Run the gate
        run: cargo gate
      # The runner's image has Go, Java, Node and Python.
      - name: Install the other requirements of the live tests
        run: |
          sudo apt-get update
          sudo apt-get install -y strace
      # The tests of libraries are written for the versions of Debian 12, so only .ci/run has them.
      - name: Run the live tests of stepped rounds
        run: |
          cargo test --workspace --no-fail-fast --test program --test faults -- --ignored stepped:: --skip hashicorp --skip libraries::
      - name: Compare the libraries' APIs with their release
        run: .ci/api/check.py --workspace
      - name: Use each library outside the workspace
        run: .ci/libraries/check
  scripts:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # The runner's image has ShellCheck and npm.
      - name: Lint Python, shell and JavaScript
        run: .ci/lint
