#!/bin/sh
# Starts a MariaDB server with Galera. Arguments: the node's directory, then the server's options. With
# --wsrep-new-cluster, the first node bootstraps the cluster, and the other nodes copy its data.
#
# After all nodes have stopped, no node may bootstrap a cluster alone, because another node may have later
# transactions. Instead, each node remembers the last members (gvwstate.dat). When all of them are back,
# Galera restores the cluster from the most advanced node.
set -eu
cd "$1"
shift

# The state transfer script syncs all disks of the machine, which is slow while other processes write. The
# tests do not need that sync.
mkdir -p bin
ln -sf /bin/true bin/sync
PATH=$PWD/bin:$PATH

# my.cnf names this link, because Debian and Red Hat install Galera in different directories.
for galera in /usr/lib64/galera-4 /usr/lib/galera; do
    [ ! -e "$galera/libgalera_smm.so" ] || ln -sf "$galera/libgalera_smm.so" bin
done

# Servers before 10.6.18 lack this variable. If it is enabled, they must fail instead of ignoring it.
if grep -q '^loose_innodb_snapshot_isolation = ON$' my.cnf; then
    set -- "$@" --innodb-snapshot-isolation=ON
fi

options=
if grep -qs '^uuid:.*[1-9a-f]' mysql/grastate.dat; then
    # The data is complete. Recover Galera's replication position, as Debian's service does; otherwise the
    # node would copy all data again.
    options=$(galera_recovery --defaults-file=my.cnf)
    if [ ! -e mysql/gvwstate.dat ]; then
        # The server shut down gracefully. If it was the last node of its cluster, Galera has marked it as
        # safe to bootstrap.
        if grep -q '^safe_to_bootstrap: 1' mysql/grastate.dat; then
            options="$options --wsrep-new-cluster"
        elif [ -e members ]; then
            mv members mysql/gvwstate.dat
        fi
    fi
elif [ ! -e mysql ]; then
    case "$*" in
    *--wsrep-new-cluster*)
        # Install in /tmp, which is in memory. On a disk, a thousand syncs would take most of the time.
        new=$(mktemp -d)
        mariadb-install-db --defaults-file=my.cnf --datadir="$new" --extra-file=users.sql \
            --auth-root-authentication-method=normal >&2
        cp -r "$new" mysql
        find mysql -type f -exec /bin/sync {} +
        rm -r "$new"
        ;;
    *)
        if ! grep -q '^wsrep_on = ON$' my.cnf; then
            echo "wsrep_on=OFF is for a single server: add --node-count 1" >&2
            exit 1
        fi
        mkdir mysql
        ;;
    esac
fi

# shellcheck disable=SC2086 # There may be no option or two.
setsid /usr/sbin/mariadbd --defaults-file=my.cnf $options "$@" &
server=$!
# A graceful shutdown deletes the member list. If all servers shut down at once, the cluster could not be
# restored, so keep a copy. Sync the copy, because the power may fail before the server writes the list
# again.
trap '{ cp mysql/gvwstate.dat members && /bin/sync members .; } || :; kill "$server" || :' TERM
# A signal interrupts the first wait.
status=0
wait "$server" || status=$?
while kill -0 "$server" 2>/dev/null; do
    status=0
    wait "$server" || status=$?
done
if [ "$status" = 134 ]; then
    # A server aborts when its state transfer donor leaves the cluster. Restart it, as Debian's service
    # does.
    trap exit TERM
    sleep 1
    exec sh "$0" "$PWD"
fi
exit "$status"
