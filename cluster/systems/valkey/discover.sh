#!/bin/sh
# Waits until every sentinel knows all replicas and all other sentinels, which a failover requires.
# Argument: the space-separated addresses of all nodes.
set -eu
ips=$1
count=$(echo "$ips" | wc -w)

# Sets the intervals, in milliseconds, of each sentinel's INFO polls and hello messages.
set_periods() {
    for ip in $ips; do
        valkey-cli -e -h "$ip" -p 26379 SENTINEL DEBUG info-period "$1" publish-period "$2"
    done
}

set_periods 100 100
for ip in $ips; do
    until valkey-cli -h "$ip" -p 26379 INFO sentinel | grep -q "slaves=$((count - 1)),sentinels=$count"; do
        sleep 0.1
    done
done
# Sentinel's defaults.
set_periods 10000 2000
