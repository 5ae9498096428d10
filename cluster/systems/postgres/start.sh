#!/bin/sh
# Starts a PostgreSQL server: the first on the PATH, or else the newest that Debian's packages have installed.
# Arguments: the node's directory, its name, the primary's address, and "primary" for the first start of the
# primary.
# Before its first start, a server gets a new database cluster, or a copy of the primary's cluster.
set -eu
for programs in /usr/lib/postgresql/*/bin; do :; done
PATH=$PATH:$programs
# All tools must have the server's version, even if the PATH has only a link to the server.
PATH=$(dirname "$(readlink -f "$(command -v postgres)")"):$PATH
data=$1/data
if [ ! -e "$data" ]; then
    if [ "${4-}" = primary ]; then
        initdb --pgdata="$data" --username=postgres --auth=trust --encoding=UTF8 --locale=C >&2
        if [ -n "${LOGIN_USER-}" ]; then
            [ "$LOGIN_USER" = postgres ] && verb=ALTER || verb=CREATE
            printf '%s ROLE "%s" LOGIN SUPERUSER PASSWORD $secret$%s$secret$\n' "$verb" "$LOGIN_USER" "$LOGIN_PASSWORD" |
                postgres --single -D "$data" postgres >/dev/null
        fi
    else
        # On a slow disk, the copy needs longer than the primary waits for standbys.
        rm -rf "$data.new"
        PGOPTIONS='-c wal_sender_timeout=2min' pg_basebackup --pgdata="$data.new" --checkpoint=fast \
            --dbname="host=$3 user=postgres" >&2
        echo "primary_conninfo = 'host=$3 user=postgres application_name=$2'" >>"$data.new/postgresql.auto.conf"
        : >"$data.new/standby.signal"
        sync "$data.new/postgresql.auto.conf" "$data.new/standby.signal" "$data.new"
        mv "$data.new" "$data"
    fi
fi
# The first line of an intact lock file is a process ID.
if [ "${DAMAGED_LOCK_FILE-}" = remove ] && ! head -n 1 "$data/postmaster.pid" 2>/dev/null | grep -qx '[0-9][0-9]*'; then
    rm -f "$data/postmaster.pid"
fi
exec postgres -D "$data" -c config_file="$1/postgresql.conf" -c hba_file="$1/pg_hba.conf"
