//! Well-known servers and conventional service names. They influence the roles and the client port, but never
//! a command.

use super::Protocol::{self, Http, MySql, Resp, Sql};
use super::program::Program;
use super::service::Service;

/// Words in the names of monitoring and administration services.
pub const MONITORING: &str = "adminer akhq alertmanager cadvisor cerebro commander console dashboard dozzle exporter \
    express grafana jaeger kafdrop kibana kouncil loki otel pgadmin phpmyadmin portainer prometheus promtail \
    pushgateway redisinsight telegraf tispark ui vision webui zipkin zoonavigator";
/// Words in the names of client services.
pub const CLIENTS: &str = "bench benchmark cli client consumer loadgen producer test tester tests workload";
/// Names of applications. A single service with such a name is a client; several may be the system under
/// test.
pub const APPLICATIONS: &str = "app frontend web webapp";
/// Words in the names of one-off jobs.
pub const JOBS: &str =
    "configurator create creator init initialize initializer initiate migrate migration setup";
/// Words in the names of load balancers, which forward connections without interpreting the data.
pub const BALANCERS: &str = "balancer caddy envoy haproxy lb loadbalancer nginx traefik";
/// Words in the names of stateless routers, through which clients access a system.
pub const ROUTERS: &str = "gateway maxscale mongos pgbouncer pgpool proxysql router tidb vtgate";
/// Words in the names of coordination services. They count as coordinators only if there are other servers.
pub const COORDINATORS: &str =
    "acceptor configsvr consul controller etcd keeper meta pd sentinel zk zoo zookeeper";

/// A well-known server.
pub struct Known {
    names: &'static str,
    pub protocol: Protocol,
    /// The default port for clients.
    pub port: u16,
    /// Default ports for other purposes.
    pub other_ports: &'static [u16],
}

const fn known(names: &'static str, protocol: Protocol, port: u16, other_ports: &'static [u16]) -> Known {
    Known {
        names,
        protocol,
        port,
        other_ports,
    }
}

/// `Http` also stands for protocols that need a client program.
pub const SERVERS: [Known; 17] = [
    known("sentinel", Resp, 26379, &[]),
    known("redis valkey keydb dragonfly", Resp, 6379, &[16379]),
    known(
        "postgres postgresql postgis timescaledb pgvector patroni spilo",
        Sql,
        5432,
        &[8008],
    ),
    known("cockroach", Sql, 26257, &[8080, 8081, 8082]),
    known("yugabyte", Sql, 5433, &[7000, 9000, 9042, 15433]),
    known(
        "mysql mysqld mariadb mariadbd xtradb",
        MySql,
        3306,
        &[4444, 4567, 4568, 33060, 33061],
    ),
    known("tidb", MySql, 4000, &[10080]),
    known("etcd pd", Http, 2379, &[2380]),
    known("tikv", Http, 20160, &[20180]),
    known("consul", Http, 8500, &[8300, 8301, 8302, 8400, 8502, 8600]),
    known("mongo mongod mongos mongodb", Http, 27017, &[]),
    known("zookeeper", Http, 2181, &[2888, 3888, 8080]),
    known("nats", Http, 4222, &[6222, 8222]),
    known("cassandra scylla", Http, 9042, &[7000, 7001, 7199, 9160]),
    known("rabbitmq", Http, 5672, &[4369, 15672, 15692, 25672]),
    known("rqlite", Http, 4001, &[4002]),
    known("elasticsearch opensearch", Http, 9200, &[9300, 9600]),
];

/// Whether `name` contains one of the space-separated `words`. Any non-letter in `name`, even a digit, ends a
/// word.
pub fn has_word(name: &str, words: &str) -> bool {
    let mut parts = name.split(|c: char| !c.is_ascii_alphabetic());
    parts.any(|part| !part.is_empty() && words.split(' ').any(|word| word.eq_ignore_ascii_case(part)))
}

impl Service {
    /// Whether the name of the service, its image or its program has one of these words.
    pub fn name_matches(&self, words: &str) -> bool {
        let names = [
            &self.name,
            self.image.short_name(),
            self.program.server().unwrap_or_default(),
        ];
        names.iter().any(|name| has_word(name, words))
    }

    /// The well-known server that the service runs. An image may contain several servers, so the program name
    /// takes precedence over the image name.
    pub fn known(&self) -> Option<&'static Known> {
        let find = |name: &str| SERVERS.iter().find(|known| has_word(name, known.names));
        match &self.program {
            _ if self.name_matches(BALANCERS) => None,
            _ if self.name_matches(SERVERS[0].names) => SERVERS.first(),
            Program::Server(name) => find(name).or_else(|| find(self.image.short_name())),
            _ => find(self.image.short_name()),
        }
    }
}
