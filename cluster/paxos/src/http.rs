//! The HTTP server of a node.
//!
//! - `POST /decrees/{decree}/propose` with `{"value": …}` and `GET /decrees/{decree}` return
//!   `{"value": …}`, where null means undecided.
//! - `GET /health` returns the health of the node, and `GET /metrics` its metrics.
//! - Errors return `{"error": …, "outcome": …}`. The outcome `failed` means that the request has no
//!   effect and never will, and `unknown` that it may have one.
//!
//! This module accepts connections and enforces their limits. [`routes`] handles the requests.

pub mod routes;

use crate::Error;
use crate::node::{self, NodeOptions};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Semaphore, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio_io_timeout::TimeoutStream;

/// The maximum number of client connections, if there are enough file descriptors. Additional connections are
/// closed immediately.
const CONNECTIONS_MAX: u64 = 1024;
/// File descriptors reserved for the log, the table and the connections of other nodes.
const RESERVED_DESCRIPTORS: u64 = 128;
/// The maximum time for a client to send its request headers.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum time without progress while a client reads its response. Without it, stalled clients
/// would use up all connections.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum time for each step of a shutdown, such as completing open requests.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs a node on its own runtime until SIGTERM or SIGINT. Blocks the thread.
///
/// # Errors
/// If the node cannot start, or one of its tasks ends.
pub fn run(options: NodeOptions) -> Result<(), Error> {
    let runtime_error = |action| move |cause: io::Error| Error(format!("cannot {action}: {cause}"));
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(runtime_error("start the runtime"))?;
    let result = runtime.block_on(async {
        let mut terminate = signal(SignalKind::terminate()).map_err(runtime_error("listen for signals"))?;
        let stopped = async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = tokio::signal::ctrl_c() => {}
            }
        };
        serve(options, stopped).await
    });
    // May interrupt a checkpoint. The next start repeats it.
    runtime.shutdown_timeout(STOP_TIMEOUT);
    result
}

/// Runs a node on the current runtime until `stopped` completes.
///
/// The node then accepts no more requests, responds to all waiting clients and syncs its log.
///
/// # Errors
/// If the node cannot start, or one of its tasks ends.
pub async fn serve(options: NodeOptions, stopped: impl Future<Output = ()> + Send) -> Result<(), Error> {
    let Some((_, peer_address)) = options.peers.iter().find(|(id, _)| *id == options.id).cloned() else {
        return Err(Error(format!(
            "cannot start node {}: it is not among the peers",
            options.id
        )));
    };
    if let Some(bug) = options.bug {
        tracing::warn!("planted bug {}: the node {}", bug.name(), bug.sentence());
    }
    let clients = listen(options.listen).await?;
    let peers = listen(peer_address).await?;
    let (handle, mut tasks) = node::start(&options, peers)?;
    tracing::info!("listening on {}", options.listen);
    let (stop, stopping) = watch::channel(false);
    let mut connections = JoinSet::new();
    tokio::select! {
        () = accept(clients, routes::routes(handle.clone()), stopping, &mut connections) => {}
        () = stopped => {}
        // Without one of its tasks the node would look alive but do nothing.
        error = ended_task(&mut tasks) => return Err(error),
    }
    stop.send_replace(true);
    handle.stop().await;
    let all_closed = async { while connections.join_next().await.is_some() {} };
    let _ = tokio::time::timeout(STOP_TIMEOUT, all_closed).await;
    connections.abort_all();
    tasks.iter().for_each(JoinHandle::abort);
    // Wait for the listening task to close its socket, so that the address is free for a restart.
    let all_ended = async {
        for task in tasks {
            let _ = task.await;
        }
    };
    let _ = tokio::time::timeout(STOP_TIMEOUT, all_ended).await;
    tracing::info!("stopped");
    Ok(())
}

async fn listen(address: SocketAddr) -> Result<TcpListener, Error> {
    TcpListener::bind(address)
        .await
        .map_err(|cause| Error(format!("cannot listen on {address}: {cause}")))
}

/// Waits until one of the node's tasks exits, which never happens in normal operation.
async fn ended_task(tasks: &mut [JoinHandle<()>]) -> Error {
    let (result, _, _) = futures_util::future::select_all(tasks).await;
    let reason = match result {
        Err(error) => error.to_string(),
        Ok(()) => "it returned without a panic".to_owned(),
    };
    Error(format!("a task of the node has ended: {reason}"))
}

/// The maximum number of client connections that leaves [`RESERVED_DESCRIPTORS`] free. Raises the soft limit
/// on file descriptors if necessary.
fn connections_max() -> usize {
    let wanted = CONNECTIONS_MAX + RESERVED_DESCRIPTORS;
    let available = match getrlimit(Resource::RLIMIT_NOFILE) {
        Err(_) => wanted,
        Ok((soft, _)) if soft >= wanted => soft,
        Ok((soft, hard)) => {
            let raised = wanted.min(hard);
            setrlimit(Resource::RLIMIT_NOFILE, raised, hard).map_or(soft, |()| raised)
        }
    };
    let for_clients = available.saturating_sub(RESERVED_DESCRIPTORS).max(available / 4);
    usize::try_from(for_clients.min(CONNECTIONS_MAX)).expect("it is at most 1024")
}

/// Accepts client connections and serves each in its own task, so that slow clients do not block
/// others.
async fn accept(
    listener: TcpListener,
    router: axum::Router,
    stopping: watch::Receiver<bool>,
    connections: &mut JoinSet<()>,
) {
    let permits = Arc::new(Semaphore::new(connections_max()));
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            Some(_) = connections.join_next() => continue,
        };
        let Ok((stream, _)) = accepted else {
            // Probably out of file descriptors, so wait for connections to close.
            tokio::time::sleep(Duration::from_millis(20)).await;
            continue;
        };
        // Without a permit, `stream` is dropped, which closes the connection.
        let Ok(permit) = Arc::clone(&permits).try_acquire_owned() else {
            continue;
        };
        let (router, stopping) = (router.clone(), stopping.clone());
        connections.spawn(async move {
            let _permit = permit;
            // Nagle's algorithm would delay small responses.
            let _ = stream.set_nodelay(true);
            serve_connection(stream, router, WRITE_TIMEOUT, stopping).await;
        });
    }
}

/// Serves a connection until the client disconnects or stalls, or the node stops.
async fn serve_connection(
    stream: impl AsyncRead + AsyncWrite + Send + 'static,
    router: axum::Router,
    write_timeout: Duration,
    mut stopping: watch::Receiver<bool>,
) {
    let mut stream = Box::pin(TimeoutStream::new(stream));
    stream.as_mut().set_write_timeout_pinned(Some(write_timeout));
    let connection = hyper::server::conn::http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_TIMEOUT)
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(router));
    let mut connection = std::pin::pin!(connection);
    tokio::select! {
        // A connection error affects only that client.
        _ = connection.as_mut() => return,
        _ = stopping.wait_for(|stop| *stop) => {}
    }
    connection.as_mut().graceful_shutdown();
    let _ = connection.await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio::time::sleep;

    const RESPONSE_BYTES: usize = 1 << 20;

    /// A client that has requested a response larger than the buffer of its connection.
    async fn request_large_response(
        write_timeout: Duration,
    ) -> (DuplexStream, JoinHandle<()>, watch::Sender<bool>) {
        let respond = || async { vec![b'x'; RESPONSE_BYTES] };
        let router = axum::Router::new().route("/", axum::routing::get(respond));
        let (stop, stopping) = watch::channel(false);
        let (mut client, server) = duplex(64 << 10);
        let server = tokio::spawn(serve_connection(server, router, write_timeout, stopping));
        client
            .write_all(b"GET / HTTP/1.1\r\nhost: n1\r\n\r\n")
            .await
            .unwrap();
        (client, server, stop)
    }

    #[tokio::test]
    async fn a_stalled_client_is_disconnected() {
        let (mut client, server, _stop) = request_large_response(Duration::from_millis(50)).await;
        server.await.unwrap();
        let mut received = Vec::new();
        client.read_to_end(&mut received).await.unwrap();
        assert!(received.len() < RESPONSE_BYTES);
    }

    /// The whole response takes longer than the timeout, but each write takes much less.
    #[tokio::test]
    async fn a_slow_client_gets_its_whole_response() {
        let timeout = Duration::from_secs(2);
        let (mut client, server, _stop) = request_large_response(timeout).await;
        let (mut buffer, mut received) = (vec![0; 64 << 10], 0);
        while received < RESPONSE_BYTES {
            sleep(timeout / 12).await;
            received += client.read(&mut buffer).await.unwrap();
        }
        drop(client);
        server.await.unwrap();
    }

    #[tokio::test]
    async fn a_panic_in_a_task_ends_the_node_with_its_message() {
        let mut tasks = [
            tokio::spawn(std::future::pending()),
            tokio::spawn(async { panic!("a decree is lost") }),
        ];
        let error = ended_task(&mut tasks).await;
        assert!(error.to_string().contains("a decree is lost"), "{error}");
    }
}
