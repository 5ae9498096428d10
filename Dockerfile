# From source:
#   podman build -t harness .
# With a program that was built already, from the directory that holds it:
#   podman build -t harness --target packaged -f Dockerfile target/release

FROM docker.io/library/rust:1.95-slim AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked -p harness

FROM docker.io/library/debian:stable-slim AS base
RUN apt-get update \
    && apt-get install -y --no-install-recommends libfaketime \
    && rm -rf /var/lib/apt/lists/*
# The user's directory is mounted here, so that ./store is on the host.
WORKDIR /work
ENTRYPOINT ["harness"]

FROM base AS packaged
COPY harness /usr/local/bin/harness

FROM base
COPY --from=build /src/target/release/harness /usr/local/bin/harness
