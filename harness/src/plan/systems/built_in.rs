//! The systems that the harness knows by name. Their files are in `cluster/systems/`.

pub struct BuiltIn {
    pub name: &'static str,
    pub descriptor: &'static str,
    /// The client programs and the scripts that start nodes or find the primary: path in `{dir}`, and
    /// content.
    pub programs: &'static [(&'static str, &'static str)],
}

/// One row for each system: its name, which is also the descriptor's file name, and the paths of its
/// programs.
macro_rules! systems {
    ($($name:literal: [$($program:literal),*],)*) => {
        &[$(BuiltIn {
            name: $name,
            descriptor: include_str!(concat!("../../../../cluster/systems/", $name, ".toml")),
            programs: &[$(($program, include_str!(concat!("../../../../cluster/systems/", $program)))),*],
        }),*]
    };
}

/// All built-in systems, in the order of `harness list systems`.
pub const BUILT_IN: &[BuiltIn] = systems! {
    "paxos": [],
    "etcd": ["etcd/decode.py", "locks/client.py"],
    "postgres": ["postgres/start.sh"],
    "patroni": [],
    "mariadb": ["mariadb/start.sh"],
    "redis": ["locks/client.py", "redis/changes.py", "redis/discover.sh"],
    "nats": ["nats/client.py", "nats/decode.py", "nats/is_primary.py"],
    "nats-synced": ["nats/client.py", "nats/decode.py", "nats/is_primary.py"],
    "zookeeper": ["locks/client.py", "zookeeper/client.py", "zookeeper/decode.py", "zookeeper/state.py"],
    "zookeeper-reconfig": ["zookeeper/client.py", "zookeeper/decode.py", "zookeeper/members.py", "zookeeper/state.py"],
    "minidb": ["minidb/server.py"],
    "rabbitmq": ["rabbitmq/client.py", "rabbitmq/start.sh"],
    "valkey": ["redis/discover.sh", "valkey/switchover.sh"],
    "valkey-cluster": ["valkey-cluster/admin.sh", "valkey-cluster/client.py"],
    "tarantool": ["tarantool/client.lua", "tarantool/server.lua"],
    "seaweedfs": ["seaweedfs/client.py", "seaweedfs/etcd.sh"],
    "mosquitto": ["mosquitto/client.py"],
    "openraft": [],
    "omnipaxos": [],
    "pysyncobj": ["pysyncobj/kv.py"],
};
