#!/bin/sh
# Starts the etcd member of a SeaweedFS node. Arguments: the node's directory, its address, the master
# addresses of all nodes, such as 10.0.0.1:9333,10.0.0.2:9333, and the filers' store.
set -eu
data=$1 ip=$2
[ "$4" = etcd ] || exec sleep infinity
if ! command -v etcd >/dev/null; then
    echo "error: the node has no etcd; install it, or test without it: --set store=leveldb2" >&2
    exit 1
fi
members=$(echo "$3" | sed -E 's|([^,:]+):9333|\1=http://\1:2380|g')
exec etcd --name "$ip" --data-dir "$data/etcd" --initial-cluster "$members" \
    --listen-peer-urls "http://$ip:2380" --initial-advertise-peer-urls "http://$ip:2380" \
    --listen-client-urls "http://$ip:2379" --advertise-client-urls "http://$ip:2379"
