#!/bin/sh
# Creates a Valkey cluster, and then migrates slots or triggers failovers. Arguments: the task, this node's
# address, the space-separated addresses of all nodes, and the node's directory. Only the script on the first
# node acts, and it requests one change at a time.
set -eu
task=$1 ip=$2 ips=$3 created=$4/created
first=${ips%% *}
count=$(echo "$ips" | wc -w)

# Sends a command to a node. Arguments: the node's address, then the words of the command.
call() {
    timeout 2 valkey-cli -e -h "$@"
}

# Creates the cluster, and waits until every replica has synchronized and can replace its primary.
create() {
    info=$(call "$first" CLUSTER INFO)
    if echo "$info" | grep -q '^cluster_known_nodes:1[^0-9]*$'; then
        # Valkey needs three primaries.
        replicas=$((count >= 6))
        # shellcheck disable=SC2046,SC2086 # Each address is one argument.
        valkey-cli --cluster create $(printf '%s:6379 ' $ips) --cluster-replicas "$replicas" --cluster-yes
    fi
    for node in $ips; do
        until call "$node" INFO replication | grep -Eq '^(role:master|master_link_status:up)'; do
            sleep 0.1
        done
    done
    : >"$created"
}

# Moves the first sixth of the slots to the next primary.
migrate() {
    # Field 1 is a node's ID, field 2 its address, and field 9 its first range of slots.
    call "$first" CLUSTER NODES | sort -k 2 | awk '
        NF >= 9 { n++; id[n] = $1; sub(/:.*/, "", $2); ip[n] = $2; if ($9 ~ /^0(-|$)/) from = n }
        END { if (from) print ip[from], ip[from % n + 1], id[from % n + 1] }' |
        while read -r source target id; do
            echo "migration $turn from $source to $target"
            call "$source" CLUSTER MIGRATESLOTS SLOTSRANGE 0 $((16384 / 6)) NODE "$id"
        done
}

# Promotes the next node in rotation, if it is a replica.
failover() {
    node=$(echo "$ips" | cut -d ' ' -f $((turn % count + 1)))
    if call "$node" INFO replication | grep -q '^role:slave'; then
        echo "failover $turn to $node"
        call "$node" CLUSTER FAILOVER
    fi
}

case $task in
create)
    create
    exit
    ;;
none) exec sleep infinity ;;
migrate | failover) [ "$ip" = "$first" ] || exec sleep infinity ;;
*)
    echo "error: admin is \"$task\"; expected none, migrate or failover" >&2
    exit 1
    ;;
esac

until [ -e "$created" ]; do sleep 0.1; done
turn=0
while sleep 1; do
    "$task" || :
    turn=$((turn + 1))
done
