//! The clients: each proposes in a closed loop, over a separate connection and for a separate set of decrees.
//!
//! They share the CPUs with the nodes, so they are minimal: one HTTP connection without a pool, and no check
//! of a response beyond its status and, where it is predictable, its body.

use super::system;
use crate::nodes::options::BenchSystem;
use anyhow::{Context, Result, anyhow, bail};
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::{Method, Request, header};
use hyper_util::rt::TokioIo;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

/// Pause after an error, so that clients do not flood a system that refuses everything.
const ERROR_PAUSE: Duration = Duration::from_millis(10);
/// Time limit for the responses that are outstanding at the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The running clients. Dropping this stops them.
pub struct Load {
    clients: JoinSet<Stats>,
    phase: Arc<Phase>,
}

/// Shared with all clients.
#[derive(Default)]
struct Phase {
    is_counting: AtomicBool,
    is_over: AtomicBool,
}

/// The clients' measurements after the warm-up.
#[derive(Debug, Default)]
pub struct Stats {
    /// Latency of each decided proposal; sorted once the clients are merged.
    pub latencies: Vec<Duration>,
    /// Number of failed proposals.
    pub errors: u64,
    /// The first error, which may be from the warm-up.
    pub first_error: Option<String>,
    pub time: Duration,
}

impl Load {
    /// Starts the clients, and distributes them evenly over the nodes.
    pub fn start(system: BenchSystem, nodes: &[SocketAddr], clients: u16) -> Load {
        let phase = Arc::<Phase>::default();
        let mut set = JoinSet::new();
        for client in 0..usize::from(clients) {
            set.spawn(run_client(
                system,
                nodes[client % nodes.len()],
                client,
                Arc::clone(&phase),
            ));
        }
        Load { clients: set, phase }
    }

    /// Ends the warm-up and starts counting responses.
    pub fn start_counting(self) -> CountingLoad {
        self.phase.is_counting.store(true, Ordering::Relaxed);
        CountingLoad {
            load: self,
            start: Instant::now(),
        }
    }
}

/// The running clients after the warm-up.
pub struct CountingLoad {
    load: Load,
    start: Instant,
}

impl CountingLoad {
    /// Stops counting responses, while the clients keep running. Returns the duration of the count.
    pub fn stop_counting(&self) -> Duration {
        self.load.phase.is_counting.store(false, Ordering::Relaxed);
        self.start.elapsed()
    }

    /// Stops the clients and merges their results. `time` is the duration of the count.
    pub async fn finish(self, time: Duration) -> Result<Stats> {
        let Load { mut clients, phase } = self.load;
        phase.is_over.store(true, Ordering::Relaxed);
        let mut total = Stats {
            time,
            ..Stats::default()
        };
        let merge = async {
            while let Some(stats) = clients.join_next().await {
                let stats = stats.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
                total.latencies.extend(stats.latencies);
                total.errors += stats.errors;
                total.first_error = total.first_error.take().or(stats.first_error);
            }
        };
        tokio::time::timeout(DRAIN_TIMEOUT, merge)
            .await
            .with_context(|| format!("clients got no response within {} s", DRAIN_TIMEOUT.as_secs()))?;
        if total.latencies.is_empty() {
            let reason = total.first_error.as_deref().unwrap_or("no answer in time");
            bail!("no proposal was decided: {reason}");
        }
        total.latencies.sort_unstable();
        Ok(total)
    }
}

/// Proposes one value after another until the load is over.
async fn run_client(system: BenchSystem, node: SocketAddr, client: usize, phase: Arc<Phase>) -> Stats {
    let mut stats = Stats::default();
    let mut connection = None;
    let mut number = 0;
    while !phase.is_over.load(Ordering::Relaxed) {
        number += 1;
        let start = Instant::now();
        let result = propose(system, node, client, number, &mut connection).await;
        let latency = start.elapsed();
        let is_counting = phase.is_counting.load(Ordering::Relaxed);
        match result {
            Ok(()) if is_counting => stats.latencies.push(latency),
            Ok(()) => {}
            Err(error) => {
                connection = None;
                // An error in the warm-up is kept too: it may be the only explanation.
                stats.first_error.get_or_insert_with(|| format!("{error:#}"));
                stats.errors += u64::from(is_counting);
                tokio::time::sleep(ERROR_PAUSE).await;
            }
        }
    }
    stats
}

/// Sends one proposal and checks the response. Connects first if necessary.
async fn propose(
    system: BenchSystem,
    node: SocketAddr,
    client: usize,
    number: u64,
    connection: &mut Option<Connection>,
) -> Result<()> {
    let connection = match connection {
        Some(connection) => connection,
        None => connection.insert(Connection::open(node).await?),
    };
    let proposal = system::proposal(system, client, number);
    let (status, body) = connection.post(&proposal.path, proposal.body).await?;
    match proposal.answer {
        _ if status != 200 => Err(anyhow!("status {status}: {}", body.trim())),
        Some(expected) if body != expected => {
            Err(anyhow!("{body} was decided, but only {expected} was proposed"))
        }
        _ => Ok(()),
    }
}

/// An HTTP connection for one request at a time.
pub struct Connection {
    sender: SendRequest<Full<Bytes>>,
    host: String,
}

impl Connection {
    pub async fn open(address: SocketAddr) -> Result<Connection> {
        let cannot_connect = || format!("cannot connect to {address}");
        let stream = TcpStream::connect(address).await.with_context(cannot_connect)?;
        stream.set_nodelay(true)?;
        let (sender, connection) = http1::handshake(TokioIo::new(stream))
            .await
            .with_context(cannot_connect)?;
        // Connection errors also reach the pending request.
        tokio::spawn(connection);
        Ok(Connection {
            sender,
            host: address.to_string(),
        })
    }

    pub async fn get(&mut self, path: &str) -> Result<(u16, String)> {
        self.exchange(Method::GET, path, String::new()).await
    }

    async fn post(&mut self, path: &str, body: String) -> Result<(u16, String)> {
        self.exchange(Method::POST, path, body).await
    }

    async fn exchange(&mut self, method: Method, path: &str, body: String) -> Result<(u16, String)> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(header::HOST, &self.host)
            .header(header::CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body)))
            .context("cannot create the request")?;
        let response = self
            .sender
            .send_request(request)
            .await
            .context("cannot send the request")?;
        let status = response.status().as_u16();
        let body = response
            .into_body()
            .collect()
            .await
            .context("cannot read the answer")?
            .to_bytes();
        Ok((status, String::from_utf8_lossy(&body).into_owned()))
    }
}
