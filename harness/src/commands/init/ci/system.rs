//! The command with which a CI job installs the system under test.

use crate::cli::{self, Command, Parsed};
use crate::plan::systems;
use std::collections::BTreeSet;

/// The comment of a job that cannot know the command.
pub const MARK: &str = "INSTALL THE SYSTEM HERE";

/// The packages of Debian and Ubuntu with which all workloads of a built-in system run.
const PACKAGES: [(&str, &str); 14] = [
    ("paxos", ""),
    ("etcd", "etcd-server python3"),
    ("postgres", "postgresql"),
    (
        "patroni",
        "patroni postgresql etcd-server python3-etcd python3-psycopg2",
    ),
    ("mariadb", "mariadb-server galera-4"),
    ("redis", "redis-server python3-redis"),
    ("nats", "nats-server python3"),
    ("nats-synced", "nats-server python3"),
    ("zookeeper", "zookeeper python3-kazoo"),
    ("zookeeper-reconfig", "zookeeper python3"),
    ("minidb", "python3"),
    ("rabbitmq", "rabbitmq-server python3-pika"),
    ("tarantool", "tarantool"),
    ("mosquitto", "mosquitto python3"),
];

/// Keeps the packages from starting their services, which would take the ports of the nodes.
const NO_SERVICES: &str =
    r"printf '#!/bin/sh\nexit 101\n' | SUDOinstall -m 755 /dev/stdin /usr/sbin/policy-rc.d";

pub struct Installation {
    /// One line.
    pub comment: String,
    pub command: String,
}

/// `run` has the arguments of `harness`, and `sudo` precedes each command that needs root.
pub fn installation(run: &str, sudo: &str) -> Installation {
    let names = tested_systems(run).unwrap_or_default();
    let packages = |name: &String| Some(PACKAGES.iter().find(|it| it.0 == name)?.1.split_whitespace());
    let all = BTreeSet::from_iter(names.iter().filter_map(packages).flatten());
    let others = Vec::from_iter(names.iter().filter(|name| packages(name).is_none()));
    let hints = others.iter().filter_map(|name| systems::find(name).ok()?.install);
    let hint =
        String::from_iter(hints.map(|hint| format!(" Its descriptor says: {}", results::text::line(&hint))));
    let comment = if names.is_empty() || !others.is_empty() {
        format!("{MARK}, with its client libraries and the tools of its build.{hint}")
    } else {
        "Installs the system under test, if it needs any packages.".to_owned()
    };
    let command = if all.is_empty() {
        "true".to_owned()
    } else {
        format!(
            "{} && {sudo}apt-get update && {sudo}env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends {}",
            NO_SERVICES.replace("SUDO", sudo),
            Vec::from_iter(all).join(" ")
        )
    };
    Installation { comment, command }
}

/// `None` if the arguments are invalid, perhaps only until a shell expands them, or replace the program of the system.
fn tested_systems(run: &str) -> Option<Vec<String>> {
    let start = ["harness", "--config", ""].map(str::to_owned);
    let words = start.into_iter().chain(shlex::split(run)?);
    let Ok(Parsed::Command(cli)) = cli::parse_from(words.map(Into::into).collect()) else {
        return None;
    };
    match cli.command {
        Command::Test(test) => {
            let is_packaged = test.run.maelstrom.is_none() && test.run.program.is_none();
            is_packaged.then(|| vec![test.run.system])
        }
        Command::Campaign(campaign) if campaign.systems.is_empty() => tested_systems(&format!(
            "test {}",
            shlex::try_join(campaign.test_args.iter().map(String::as_str)).ok()?
        )),
        Command::Campaign(campaign) => Some(campaign.systems),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_installs_a_built_in_system_or_marks_the_place() {
        for (run, ending, is_marked) in [
            ("test --name etcd", "true", false),
            ("test etcd --rate 5", " etcd-server python3", false),
            ("campaign --time 1h -- tarantool", " tarantool", false),
            ("campaign postgres ./db.toml", " postgresql", true),
            ("test valkey", "true", true),
            ("test etcd --program ./etcd", "true", true),
        ] {
            let Installation { comment, command } = installation(run, "");
            assert!(command.ends_with(ending), "{run}: {command}");
            assert_eq!(comment.contains(MARK), is_marked, "{run}");
        }
    }

    #[test]
    fn the_packages_include_those_that_the_descriptors_name() {
        for (name, packages) in PACKAGES {
            let hint = systems::find(name).unwrap().install.unwrap_or_default();
            let named = hint.rsplit("apt-get install ").next().unwrap();
            assert!(named.split_whitespace().all(|it| packages.contains(it)), "{name}");
        }
    }
}
