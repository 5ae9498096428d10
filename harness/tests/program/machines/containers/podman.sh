#!/usr/bin/env bash
# Runs a command in a rootless Podman without a network, in the current directory.
#
#     podman.sh 'OPTIONS OF PODMAN RUN' COMMAND...
#
# The image is made here, and gets its programs from this machine's /usr. Nothing of the engine remains.
set -euo pipefail
read -ra options <<<"$1"
engine=$(mktemp -d -p /var/tmp)
export HOME=$engine XDG_RUNTIME_DIR=$engine/run CONTAINERS_CONF=$engine/containers.conf

clean_up() {
    podman unshare rm -rf "$engine/storage" "$engine/run/containers" || true
    # This process keeps Podman's user namespace.
    kill "$(<"$XDG_RUNTIME_DIR/libpod/tmp/pause.pid")" || true
    rm -rf "$engine"
}
trap clean_up EXIT

podman() {
    command podman --root "$engine/storage" --storage-driver vfs "$@"
}

# crun refuses hybrid cgroups.
cat >"$CONTAINERS_CONF" <<END
[containers]
netns = "none"
default_ulimits = []
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
lock_type = "file"
END
mkdir -p "$XDG_RUNTIME_DIR" "$engine"/image/{etc,root,usr,tmp,var/tmp}
cp --archive --no-preserve=ownership /bin /sbin /lib* "$engine/image"
cp /etc/{passwd,group,nsswitch.conf,ld.so.cache} "$engine/image/etc"
# As in Debian's images. Without this link, Node opens every file in /usr/share/zoneinfo before its first HTTP response.
ln --symbolic /usr/share/zoneinfo/Etc/UTC "$engine/image/etc/localtime"
tar --create --owner 0 --group 0 --directory "$engine/image" . | podman import --quiet - localhost/base >/dev/null
for dir in /usr /etc/alternatives /etc/java-*; do
    [ ! -d "$dir" ] || options+=(--volume "$dir:$dir:ro")
done
podman run --rm --pull never --network none --volume "$PWD:$PWD" --workdir "$PWD" "${options[@]}" localhost/base "${@:2}"
