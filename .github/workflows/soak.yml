name: Soak
on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 180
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
      - run: .ci/soak
      - name: Pack the failed runs
        if: failure()
        run: tar -czf failed-runs.tar.gz --ignore-failed-read target/soak target/nextest/soak
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: failed-runs
          path: failed-runs.tar.gz
