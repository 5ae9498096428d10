name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  gate:
    uses: ./.github/workflows/gate.yml
  release:
    needs: gate
    permissions:
      contents: write
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - name: Install Rust and the linker for arm64
        run: |
          rustup toolchain install 1.100 --profile minimal --target aarch64-unknown-linux-gnu
          rustup default 1.100
          # The release includes the source of glibc. APT has that only for current packages, so libc6-dev is upgraded.
          sudo sed -i 's/^Types: deb$/Types: deb deb-src/' /etc/apt/sources.list.d/ubuntu.sources
          sudo apt-get update
          sudo apt-get install -y gcc-aarch64-linux-gnu libc6-dev libc6-dev-arm64-cross
      - name: Build the archives
        run: .ci/release
      - name: Test the container
        run: |
          podman pull docker.io/library/debian:stable-slim
          .ci/container target/x86_64-unknown-linux-gnu/release/harness
      - name: Publish the release
        run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --generate-notes
        env:
          GH_TOKEN: ${{ github.token }}
