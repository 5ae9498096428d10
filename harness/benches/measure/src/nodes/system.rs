//! The systems that can be measured: their commands, requests and metrics.

use crate::nodes::options::BenchSystem;
use anyhow::{Context, Result, anyhow};
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, Debug)]
pub struct Addresses {
    pub clients: SocketAddr,
    pub peers: SocketAddr,
}

#[derive(Debug)]
pub struct Proposal {
    pub path: String,
    pub body: String,
    /// The only correct response, if it is predictable.
    pub answer: Option<String>,
}

pub fn find(system: BenchSystem, harness: &Path) -> Result<PathBuf> {
    match system {
        BenchSystem::Paxos => Ok(harness.to_owned()),
        BenchSystem::Etcd => which::which("etcd").map_err(|_| {
            anyhow!("etcd is not on the PATH; on Debian and Ubuntu: apt-get install etcd-server")
        }),
    }
}

/// The arguments of the node with index `node` and data directory `data`.
pub fn arguments(system: BenchSystem, node: usize, all: &[Addresses], data: &Path) -> Vec<OsString> {
    let name = |node: usize| format!("n{}", node + 1);
    let Addresses { clients, peers } = all[node];
    // `n1=ADDRESS,n2=ADDRESS`, as both systems expect it.
    let member_list = |format_address: &dyn Fn(&Addresses) -> String| {
        let members: Vec<String> = all
            .iter()
            .enumerate()
            .map(|(index, addresses)| format!("{}={}", name(index), format_address(addresses)))
            .collect();
        members.join(",")
    };
    let mut arguments: Vec<OsString> = match system {
        BenchSystem::Paxos => {
            let listen = clients.to_string();
            let peers = member_list(&|node| node.peers.to_string());
            [
                "paxos-node",
                "--id",
                &name(node),
                "--listen",
                &listen,
                "--peers",
                &peers,
                "--log",
                "warn",
                "--data",
            ]
            .map(OsString::from)
            .to_vec()
        }
        BenchSystem::Etcd => {
            let (clients, peers) = (format!("http://{clients}"), format!("http://{peers}"));
            let cluster = member_list(&|node| format!("http://{}", node.peers));
            [
                ["--name", &name(node)],
                ["--listen-client-urls", &clients],
                ["--advertise-client-urls", &clients],
                ["--listen-peer-urls", &peers],
                ["--initial-advertise-peer-urls", &peers],
                ["--initial-cluster", &cluster],
                ["--initial-cluster-state", "new"],
                ["--logger", "zap"],
                ["--log-level", "warn"],
            ]
            .concat()
            .into_iter()
            .chain(["--data-dir"])
            .map(OsString::from)
            .collect()
        }
    };
    arguments.push(data.into());
    arguments
}

/// Whether this body of `/health`, with status 200, means that the node is ready.
pub fn is_ready(system: BenchSystem, body: &str) -> bool {
    match system {
        // Status 200 is sufficient.
        BenchSystem::Paxos => true,
        BenchSystem::Etcd => body.contains("\"true\""),
    }
}

/// A client's next proposal, for a decree that no other proposal uses. A decree is one consensus
/// instance; for etcd it is a key.
pub fn proposal(system: BenchSystem, client: usize, number: u64) -> Proposal {
    let decree = format!("{client}-{number}");
    match system {
        BenchSystem::Paxos => {
            let body = format!("{{\"value\":{number}}}");
            let path = format!("/decrees/{decree}/propose");
            Proposal {
                path,
                answer: Some(body.clone()),
                body,
            }
        }
        BenchSystem::Etcd => {
            let (key, value) = (BASE64.encode(decree), BASE64.encode(number.to_string()));
            Proposal {
                path: "/v3/kv/put".to_owned(),
                body: format!("{{\"key\":\"{key}\",\"value\":\"{value}\"}}"),
                answer: None,
            }
        }
    }
}

/// Number of consecutive syncs that a proposal waits for. Paxos acceptors sync the promise, then the
/// acceptance. In etcd, the leader and the followers sync the log entry at the same time.
pub fn consecutive_syncs(system: BenchSystem) -> f64 {
    match system {
        BenchSystem::Paxos => 2.0,
        BenchSystem::Etcd => 1.0,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LogCounters {
    pub syncs: f64,
    /// Total duration of the syncs.
    pub seconds: f64,
    /// Bytes written, if the system reports them.
    pub bytes: Option<f64>,
}

impl LogCounters {
    pub fn parse(system: BenchSystem, text: &str) -> Result<LogCounters> {
        let find = |name: &str| {
            let line = text
                .lines()
                .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
            line.and_then(|number| number.parse().ok())
        };
        let require = |name: &str| find(name).with_context(|| format!("/metrics of a node lacks {name}"));
        match system {
            BenchSystem::Paxos => Ok(LogCounters {
                syncs: require("paxos_log_syncs_total")?,
                seconds: require("paxos_log_sync_seconds_sum")?,
                bytes: Some(require("paxos_log_written_bytes_total")?),
            }),
            BenchSystem::Etcd => Ok(LogCounters {
                syncs: require("etcd_disk_wal_fsync_duration_seconds_count")?,
                seconds: require("etcd_disk_wal_fsync_duration_seconds_sum")?,
                bytes: None,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_is_not_confused_with_one_whose_name_is_longer() {
        let text = "# HELP x\npaxos_log_syncs_total 12\npaxos_log_sync_seconds_sum 0.5\n\
                    paxos_log_sync_seconds_count 12\npaxos_log_written_bytes_total 1024\n";
        let expected = LogCounters {
            syncs: 12.0,
            seconds: 0.5,
            bytes: Some(1024.0),
        };
        assert_eq!(LogCounters::parse(BenchSystem::Paxos, text).unwrap(), expected);
        let error = LogCounters::parse(BenchSystem::Etcd, text).unwrap_err();
        assert!(error.to_string().contains("etcd_disk_wal_fsync"), "{error}");
    }

    #[test]
    fn every_proposal_has_its_own_decree() {
        let paths = [(1, 11), (11, 1), (1, 1)]
            .map(|(client, number)| proposal(BenchSystem::Paxos, client, number).path);
        assert_eq!(paths[0], "/decrees/1-11/propose");
        assert!(paths[0] != paths[1] && paths[1] != paths[2]);
        assert_eq!(
            proposal(BenchSystem::Etcd, 0, 7).body,
            "{\"key\":\"MC03\",\"value\":\"Nw==\"}"
        );
    }
}
