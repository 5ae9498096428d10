#!/bin/sh
# Waits until every sentinel knows all replicas and all other sentinels, which a failover requires.
# Arguments: the space-separated addresses of all nodes, and then the client's command.
set -eu
ips=$1
shift
# A small image may lack wc.
count=0
for _ in $ips; do count=$((count + 1)); done

# Sets the intervals, in milliseconds, of each sentinel's INFO polls and hello messages. Redis 6.2 responds with an error,
# and then needs ten seconds.
for ip in $ips; do
    "$@" -h "$ip" -p 26379 SENTINEL DEBUG info-period 100 publish-period 100
done
for ip in $ips; do
    until "$@" -h "$ip" -p 26379 INFO sentinel | grep -q "slaves=$((count - 1)),sentinels=$count"; do
        sleep 0.1
    done
done
# Sentinel's defaults.
for ip in $ips; do
    "$@" -h "$ip" -p 26379 SENTINEL DEBUG info-period 10000 publish-period 2000
done
