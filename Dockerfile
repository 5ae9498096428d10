# From source:
#   podman build -t harness .
# From an unpacked release archive:
#   podman build -t harness --target packaged -f Dockerfile harness-VERSION-TRIPLE

FROM docker.io/library/rust:1.100-slim AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked -p harness

FROM docker.io/library/debian:stable-slim AS base
# The examples of the tutorials need Python.
RUN apt-get update \
    && apt-get install -y --no-install-recommends python3 \
    && rm -rf /var/lib/apt/lists/*
COPY docs/examples /usr/local/share/harness/docs/examples
COPY *LICENSE* /usr/local/share/harness/
# The user's directory is mounted here, so that ./store is on the host.
WORKDIR /work
ENTRYPOINT ["harness"]

FROM base AS packaged
COPY harness /usr/local/bin/harness

FROM base
COPY --from=build /src/target/release/harness /usr/local/bin/harness
