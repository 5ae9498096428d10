#!/bin/sh
# Requests a failover from the first node's sentinel every few seconds, as an administrator does before
# maintenance. Arguments: the kind of failover, this node's address, and the first node's address.
set -eu

case $1 in
none) exec sleep infinity ;;
coordinated) option=COORDINATED ;;
forced) option= ;;
*)
    echo "error: switchover is \"$1\"; expected none, coordinated or forced" >&2
    exit 1
    ;;
esac
[ "$2" = "$3" ] || exec sleep infinity

while sleep 4; do
    # shellcheck disable=SC2086 # There may be no option.
    valkey-cli -h "$2" -p 26379 SENTINEL FAILOVER main $option || :
done
