//! Connections between nodes: one TCP connection in each direction, with one JSON document per line.
//!
//! The first line identifies the sender. Messages may get lost, and this layer never retransmits them,
//! because the protocol resends. Messages to a node that is down, slow or partitioned are dropped, so that
//! other nodes are not delayed and memory stays bounded. A connection that gets no TCP acknowledgements is
//! closed quickly. After a partition heals, a new connection works immediately, whereas the old connection
//! would wait for its next retransmission.
//!
//! When a node reconnects, its messages on older connections are still delivered, even messages from before a
//! restart, because the protocol tolerates late messages.

pub mod frame;

use crate::ballot::NodeId;
use crate::metrics::Metrics;
use crate::node::Event;
use bytes::Bytes;
use frame::{Dialect, FRAME_BYTES_MAX, Hello};
use futures_util::StreamExt;
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tokio_util::codec::{FramedRead, LinesCodec};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);
/// A connection is closed after this long without a TCP acknowledgement.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_millis(400);
/// The pause between attempts to connect.
const RECONNECT_PAUSE: Duration = Duration::from_millis(20);
/// The maximum time for a connecting node to send its [`Hello`].
const HELLO_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum size of the messages queued for one node. Additional messages are dropped.
const QUEUE_BYTES_MAX: usize = 8 << 20;
/// The maximum number of incoming connections per node. Beyond this limit, the oldest connection is closed.
const CONNECTIONS_PER_PEER_MAX: usize = 8;
/// The maximum number of incoming connections that have not sent a [`Hello`]. Additional connections are
/// closed immediately.
const UNIDENTIFIED_MAX: usize = 64;

/// The outgoing connections to all other nodes.
#[derive(Clone, Debug)]
pub struct Peers {
    queues: Arc<HashMap<NodeId, Queue>>,
    metrics: Arc<Metrics>,
}

#[derive(Debug)]
struct Queue {
    sender: mpsc::UnboundedSender<Bytes>,
    /// The size of the queued frames.
    bytes: Arc<AtomicUsize>,
}

impl Peers {
    /// Starts to connect to all other nodes. Must be called inside a Tokio runtime.
    pub fn connect(id: &NodeId, peers: &[(NodeId, SocketAddr)], metrics: &Arc<Metrics>) -> Peers {
        let mut queues = HashMap::new();
        for (peer, address) in peers.iter().filter(|(peer, _)| peer != id) {
            let (sender, frames) = mpsc::unbounded_channel();
            let bytes = Arc::new(AtomicUsize::new(0));
            let connection = PeerConnection {
                hello: Hello { from: id.clone() }.encode(),
                address: *address,
                frames,
                queued_bytes: Arc::clone(&bytes),
                metrics: Arc::clone(metrics),
            };
            tokio::spawn(connection.run());
            queues.insert(peer.clone(), Queue { sender, bytes });
        }
        Peers {
            queues: Arc::new(queues),
            metrics: Arc::clone(metrics),
        }
    }

    /// Sends a frame to another node. It may get lost.
    pub fn send(&self, to: &NodeId, frame: Bytes) {
        let Some(queue) = self.queues.get(to) else { return };
        let length = frame.len();
        if queue.bytes.fetch_add(length, Ordering::Relaxed) > QUEUE_BYTES_MAX
            || queue.sender.send(frame).is_err()
        {
            queue.bytes.fetch_sub(length, Ordering::Relaxed);
            self.metrics.peer_frames_dropped.inc();
        }
    }

    /// The names of all other nodes.
    pub fn names(&self) -> impl Iterator<Item = &NodeId> {
        self.queues.keys()
    }
}

/// The outgoing connection to one node.
struct PeerConnection {
    hello: Bytes,
    address: SocketAddr,
    frames: mpsc::UnboundedReceiver<Bytes>,
    queued_bytes: Arc<AtomicUsize>,
    metrics: Arc<Metrics>,
}

impl PeerConnection {
    /// Connects and reconnects until all [`Peers`] handles are dropped.
    async fn run(mut self) {
        while !self.frames.is_closed() {
            if let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, TcpStream::connect(self.address)).await {
                self.metrics.peers_connected.inc();
                // Errors need no handling: the protocol tolerates lost messages.
                let _ = self.send_frames(stream).await;
                self.metrics.peers_connected.dec();
            }
            // Frames queued during a failure are outdated.
            while let Ok(frame) = self.frames.try_recv() {
                self.queued_bytes.fetch_sub(frame.len(), Ordering::Relaxed);
                self.metrics.peer_frames_dropped.inc();
            }
            tokio::time::sleep(RECONNECT_PAUSE).await;
        }
    }

    async fn send_frames(&mut self, mut stream: TcpStream) -> std::io::Result<()> {
        stream.set_nodelay(true)?;
        socket2::SockRef::from(&stream).set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX))?;
        stream.write_all(&self.hello).await?;
        let (mut read, mut write) = stream.split();
        let (mut frames, mut buffer, mut unexpected) = (Vec::new(), Vec::new(), [0; 1]);
        loop {
            tokio::select! {
                count = self.frames.recv_many(&mut frames, 256) => {
                    if count == 0 {
                        return Ok(());
                    }
                    buffer.clear();
                    for frame in frames.drain(..) {
                        self.queued_bytes.fetch_sub(frame.len(), Ordering::Relaxed);
                        buffer.extend_from_slice(&frame);
                    }
                    timeout(UNACKNOWLEDGED_MAX, write.write_all(&buffer)).await??;
                }
                // The peer never sends on this connection, so a completed read means that the connection is
                // closed.
                _ = read.read(&mut unexpected) => return Ok(()),
            }
        }
    }
}

/// Accepts connections from other nodes, and passes their frames to the driver, until the task is
/// aborted.
pub async fn listen(
    listener: TcpListener,
    id: NodeId,
    peers: Vec<NodeId>,
    events: mpsc::Sender<Event>,
    dialect: Dialect,
) {
    let server = Arc::new(Server {
        peers: peers.into_iter().filter(|peer| *peer != id).collect(),
        events,
        dialect,
        connections: Mutex::default(),
    });
    let unidentified = Arc::new(Semaphore::new(UNIDENTIFIED_MAX));
    loop {
        let Ok((stream, address)) = listener.accept().await else {
            // Probably out of file descriptors, so wait for connections to close.
            tokio::time::sleep(RECONNECT_PAUSE).await;
            continue;
        };
        let Ok(permit) = Arc::clone(&unidentified).try_acquire_owned() else {
            tracing::warn!(
                "connection from {address} refused: {UNIDENTIFIED_MAX} others have not identified themselves"
            );
            continue;
        };
        tokio::spawn(Arc::clone(&server).identify(stream, address, permit));
    }
}

/// The receiving side of the connections between nodes.
struct Server {
    /// All other nodes.
    peers: Vec<NodeId>,
    events: mpsc::Sender<Event>,
    dialect: Dialect,
    /// The receiving tasks of each peer, the oldest first.
    connections: Mutex<HashMap<NodeId, VecDeque<AbortHandle>>>,
}

impl Server {
    /// Reads the [`Hello`] of a connection and starts to receive its frames.
    async fn identify(self: Arc<Self>, stream: TcpStream, address: SocketAddr, permit: OwnedSemaphorePermit) {
        let mut lines = FramedRead::new(stream, LinesCodec::new_with_max_length(FRAME_BYTES_MAX));
        let hello = match timeout(HELLO_TIMEOUT, lines.next()).await {
            Ok(Some(Ok(line))) => serde_json::from_str::<Hello>(&line).ok(),
            _ => None,
        };
        let Some(peer) = hello
            .map(|hello| hello.from)
            .filter(|peer| self.peers.contains(peer))
        else {
            tracing::warn!("connection from {address} refused: it is not from a peer");
            return;
        };
        drop(permit);
        let task = tokio::spawn(receive_frames(
            peer.clone(),
            lines,
            self.events.clone(),
            self.dialect,
        ));
        let mut connections = self.connections.lock().expect("no panic while locked");
        let tasks = connections.entry(peer).or_default();
        tasks.retain(|task| !task.is_finished());
        tasks.push_back(task.abort_handle());
        if tasks.len() > CONNECTIONS_PER_PEER_MAX {
            tasks.pop_front().iter().for_each(AbortHandle::abort);
        }
    }
}

async fn receive_frames(
    peer: NodeId,
    mut lines: FramedRead<TcpStream, LinesCodec>,
    events: mpsc::Sender<Event>,
    dialect: Dialect,
) {
    while let Some(Ok(line)) = lines.next().await {
        let frame = match dialect.decode(&line) {
            Ok(frame) if frame.is_valid() => frame,
            Ok(_) => {
                tracing::warn!("connection from {peer} closed: invalid name, or a value is too long");
                return;
            }
            Err(error) => {
                tracing::warn!("connection from {peer} closed: invalid frame: {error}");
                return;
            }
        };
        if events.send(Event::Peer(peer.clone(), frame)).await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::frame::Frame;
    use super::*;
    use crate::message::Message;

    /// Starts the listener of node `n1`. Returns its address and the events that it receives.
    async fn start_listener() -> (SocketAddr, mpsc::Receiver<Event>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (sender, events) = mpsc::channel(16);
        let names = ["n1", "n2"].map(NodeId::new).to_vec();
        tokio::spawn(listen(
            listener,
            NodeId::new("n1"),
            names,
            sender,
            Dialect::Common,
        ));
        (address, events)
    }

    /// Connects as node `n2`.
    async fn connect(address: SocketAddr) -> TcpStream {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let from = NodeId::new("n2");
        stream.write_all(&Hello { from }.encode()).await.unwrap();
        stream
    }

    async fn send_query(stream: &mut TcpStream, decree: &str) -> std::io::Result<()> {
        let (decree, message) = (decree.into(), Message::Query);
        stream.write_all(&Frame::Paxos { decree, message }.encode()).await
    }

    async fn next_decree(events: &mut mpsc::Receiver<Event>) -> String {
        match events.recv().await {
            Some(Event::Peer(_, Frame::Paxos { decree, .. })) => decree.to_string(),
            other => panic!("{other:?}"),
        }
    }

    #[tokio::test]
    async fn late_messages_on_an_old_connection_are_delivered() {
        let (address, mut events) = start_listener().await;
        let mut old = connect(address).await;
        send_query(&mut old, "first").await.unwrap();
        assert_eq!(next_decree(&mut events).await, "first");
        let mut new = connect(address).await;
        send_query(&mut new, "second").await.unwrap();
        assert_eq!(next_decree(&mut events).await, "second");
        send_query(&mut old, "late").await.unwrap();
        assert_eq!(next_decree(&mut events).await, "late");
    }

    #[tokio::test]
    async fn the_oldest_of_too_many_connections_is_closed() {
        let (address, mut events) = start_listener().await;
        let mut streams = Vec::new();
        for number in 0..=CONNECTIONS_PER_PEER_MAX {
            let mut stream = connect(address).await;
            send_query(&mut stream, &number.to_string()).await.unwrap();
            assert_eq!(next_decree(&mut events).await, number.to_string());
            streams.push(stream);
        }
        let ended = streams[0].read(&mut [0; 1]).await;
        assert!(matches!(ended, Ok(0) | Err(_)), "{ended:?}");
        send_query(&mut streams[1], "second").await.unwrap();
        assert_eq!(next_decree(&mut events).await, "second");
    }
}
