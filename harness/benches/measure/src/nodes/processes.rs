//! The nodes of one measurement: processes on loopback.
//!
//! They never outlive this program: each is killed when [`Nodes`] is dropped, and by the kernel if
//! this program dies.

use super::load::Connection;
use super::system::{self, Addresses};
use crate::child;
use crate::nodes::options::BenchSystem;
use anyhow::{Context, Result, anyhow, bail};
use std::fs::File;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Time limit for all nodes to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(20);
/// Pause between two readiness probes.
const PROBE_INTERVAL: Duration = Duration::from_millis(50);
/// Time limit of a request for health, metrics or version.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of log lines that an error quotes.
const LOG_LINES: usize = 5;

/// Running nodes.
pub struct Nodes {
    // Fields are dropped in this order: first the processes, then the directory they write to.
    processes: Vec<Process>,
    addresses: Vec<Addresses>,
    data: TempDir,
    pub system: BenchSystem,
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        // Both fail only if the process has already exited.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Nodes {
    /// Starts the nodes, with their data in a new directory in `parent`. Must be called from the main thread:
    /// the kernel kills the nodes when the thread that started them ends.
    pub fn start(harness: &Path, system: BenchSystem, count: u8, parent: &Path) -> Result<Nodes> {
        let program = system::find(system, harness)?;
        let data = tempfile::Builder::new().prefix(system.name()).tempdir_in(parent);
        let data = data.with_context(|| format!("cannot create a directory in {}", parent.display()))?;
        let mut nodes = Nodes {
            processes: Vec::new(),
            addresses: free_addresses(count)?,
            data,
            system,
        };
        for node in 0..usize::from(count) {
            let log = nodes.log(node);
            let log = File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
            let directory = nodes.data.path().join(format!("n{}", node + 1));
            let mut command = child::command(&program);
            command
                .args(system::arguments(system, node, &nodes.addresses, &directory))
                .stdout(log.try_clone()?)
                .stderr(log);
            nodes.processes.push(Process(command.spawn()?));
        }
        Ok(nodes)
    }

    pub fn client_addresses(&self) -> Vec<SocketAddr> {
        self.addresses.iter().map(|node| node.clients).collect()
    }

    /// The process IDs.
    pub fn pids(&self) -> impl Iterator<Item = u32> {
        self.processes.iter().map(|process| process.0.id())
    }

    /// Waits until every node serves requests.
    ///
    /// # Errors
    /// If a node exits or takes too long. The error quotes its log.
    pub async fn wait_until_ready(&mut self) -> Result<()> {
        let start = Instant::now();
        for node in 0..self.addresses.len() {
            loop {
                self.check_alive()?;
                let health = self.get(node, "/health").await;
                if health.is_ok_and(|body| system::is_ready(self.system, &body)) {
                    break;
                }
                if start.elapsed() > READY_TIMEOUT {
                    bail!(
                        "node n{} was not ready within {} s{}",
                        node + 1,
                        READY_TIMEOUT.as_secs(),
                        self.log_tail(node)
                    );
                }
                tokio::time::sleep(PROBE_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Checks that all nodes still run.
    ///
    /// # Errors
    /// If a node has exited. The error quotes its log.
    pub fn check_alive(&mut self) -> Result<()> {
        let exits = self.processes.iter_mut().map(|process| process.0.try_wait());
        let exits: Vec<_> = exits
            .collect::<std::io::Result<_>>()
            .context("cannot query the state of the nodes")?;
        match exits.iter().position(Option::is_some) {
            None => Ok(()),
            Some(node) => Err(anyhow!(
                "node n{} exited unexpectedly{}",
                node + 1,
                self.log_tail(node)
            )),
        }
    }

    pub async fn metrics(&self) -> Result<Vec<String>> {
        let mut texts = Vec::new();
        for node in 0..self.addresses.len() {
            let text = self.get(node, "/metrics").await;
            texts.push(text.with_context(|| format!("cannot read the metrics of node n{}", node + 1))?);
        }
        Ok(texts)
    }

    pub async fn version(&self) -> Option<String> {
        match self.system {
            BenchSystem::Paxos => Some(env!("CARGO_PKG_VERSION").to_owned()),
            BenchSystem::Etcd => {
                let body = self.get(0, "/version").await.ok()?;
                let versions: serde_json::Value = serde_json::from_str(&body).ok()?;
                Some(versions["etcdserver"].as_str()?.to_owned())
            }
        }
    }

    /// Stops the nodes. Dropping the returned directory deletes their data.
    pub fn stop(self) -> TempDir {
        self.data
    }

    async fn get(&self, node: usize, path: &str) -> Result<String> {
        let request = async {
            let mut connection = Connection::open(self.addresses[node].clients).await?;
            connection.get(path).await
        };
        let (status, body) = tokio::time::timeout(REQUEST_TIMEOUT, request)
            .await
            .with_context(|| format!("GET {path}: no response within {} s", REQUEST_TIMEOUT.as_secs()))??;
        match status {
            200 => Ok(body),
            _ => bail!("GET {path}: status {status}"),
        }
    }

    fn log(&self, node: usize) -> PathBuf {
        self.data.path().join(format!("n{}.log", node + 1))
    }

    /// The last lines of a node's log, to be appended to an error.
    fn log_tail(&self, node: usize) -> String {
        let text = std::fs::read(self.log(node)).unwrap_or_default();
        let text = String::from_utf8_lossy(&text).into_owned();
        let lines: Vec<&str> = text.lines().collect();
        match &lines[lines.len().saturating_sub(LOG_LINES)..] {
            [] => String::new(),
            tail => format!("; end of its log:\n  {}", tail.join("\n  ")),
        }
    }
}

/// Finds two free addresses for each node. Other programs could still take them.
fn free_addresses(count: u8) -> Result<Vec<Addresses>> {
    // All listeners stay open until the end, so that no port is chosen twice.
    let listeners = (0..2 * usize::from(count)).map(|_| TcpListener::bind("127.0.0.1:0"));
    let listeners: Vec<TcpListener> = listeners
        .collect::<std::io::Result<_>>()
        .context("cannot find free ports on loopback")?;
    let addresses = listeners.iter().map(TcpListener::local_addr);
    let addresses: Vec<SocketAddr> = addresses.collect::<std::io::Result<_>>()?;
    let pairs = addresses.chunks(2).map(|pair| Addresses {
        clients: pair[0],
        peers: pair[1],
    });
    Ok(pairs.collect())
}
