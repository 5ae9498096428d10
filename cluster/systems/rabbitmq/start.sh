#!/bin/sh
# Starts a RabbitMQ broker: from Debian's package, or else the broker on the PATH. Arguments: the node's
# directory, its address, and the queue type.
set -eu
data=$1 ip=$2 queue_type=$3

# Prints the directory of the installation whose bin or sbin has this program.
installation() {
    program=$(PATH=/usr/lib/rabbitmq/bin:$PATH && command -v "$1")
    program=$(readlink -f "$program")
    echo "${program%/*/*}"
}

server=$(installation rabbitmq-server)
erlang=$(installation erl)
# These files are not broker data, so they go in the node's /tmp, which a power failure clears completely.
# In the data directory, a power failure would leave them partly written, because this script does not sync.
own=${TMPDIR:-/tmp}/harness-rabbitmq
if [ ! -e "$own/plugins" ]; then
    # Erlang searches a hundred directories for each of a thousand modules. On a busy machine that takes a
    # minute, so the first directory gets links to all modules.
    mkdir -p "$own/modules" "$own/plugins.new"
    ln -sf "$server"/plugins/*/ebin/*.beam "$erlang"/lib/*/ebin/*.beam "$own/modules"
    # RabbitMQ also loads all modules of all applications to find its boot steps. Erlang's applications have
    # none, so empty their module lists.
    cp "$erlang"/lib/*/ebin/*.app "$own/modules"
    sed -i 's/%.*//' "$own"/modules/*.app
    # The first commands join the lines of a file, because the sed of Alpine has no -z.
    sed -i -e :join -e '$!N; $!b join' -e 's/{modules,[[:space:]]*\[[^]]*\][[:space:]]*}/{modules,[]}/' \
        "$own"/modules/*.app
    # Nodes have no DNS server.
    echo '{lookup, [file]}.' >"$own/inetrc"
    cp "$data/rabbitmq.conf" "$own"
    if [ "$queue_type" = classic ] && [ -e "$data/definitions.json" ]; then
        echo "load_definitions = $data/definitions.json" >>"$own/rabbitmq.conf"
    fi
    # Link only the broker itself; otherwise it compiles the configuration schemas of all plugins.
    ln -sf "$server"/plugins/rabbit-* "$own/plugins.new"
    mv "$own/plugins.new" "$own/plugins"
fi
export ERL_INETRC="$own/inetrc"
export HOME="$data"
export RABBITMQ_CONF_ENV_FILE=/dev/null
export RABBITMQ_CONFIG_FILE="$own/rabbitmq.conf"
export RABBITMQ_ENABLED_PLUGINS_FILE="$data/enabled_plugins"
export RABBITMQ_LOG_BASE="$data"
export RABBITMQ_LOGS=-stderr
export RABBITMQ_MNESIA_BASE="$data/mnesia"
export RABBITMQ_NODENAME="rabbit@$ip"
export RABBITMQ_PLUGINS_DIR="$own/plugins"
# Without a name, the broker would first start a second Erlang VM, which takes seconds on a busy machine.
name="-name rabbit@$ip -setcookie harness"
kernel="-kernel inet_dist_listen_min 25672 inet_dist_listen_max 25672 net_ticktime 5"
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-pa $own/modules $name $kernel"
export RABBITMQ_USE_LONGNAME=true
exec "$server/sbin/rabbitmq-server"
