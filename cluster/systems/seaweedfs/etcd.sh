#!/bin/sh
# Starts the etcd member of a SeaweedFS node. Arguments: the node's directory, its address, and the master
# addresses of all nodes, such as 10.0.0.1:9333,10.0.0.2:9333.
set -eu
data=$1 ip=$2
members=$(echo "$3" | sed -E 's|([^,:]+):9333|\1=http://\1:2380|g')
exec etcd --name "$ip" --data-dir "$data/etcd" --initial-cluster "$members" \
    --listen-peer-urls "http://$ip:2380" --initial-advertise-peer-urls "http://$ip:2380" \
    --listen-client-urls "http://$ip:2379" --advertise-client-urls "http://$ip:2379"
