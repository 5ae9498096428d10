//! Holds the messages between the nodes, for stepped rounds. The caller delivers, copies or drops them one by one.
//!
//! A message is a datagram, or all that a node has written to one TCP connection since the last
//! [`HeldNetwork::take_events`]; a line with a whole JSON object also ends a message. Packets from and to the client
//! are not held.
//!
//! Read next: `holder` for the state that the network's thread shares, `connection` for TCP, `discards` for
//! datagrams that do not reach their program, `proxy::held` for the sockets of the proxy network.

mod connection;
mod discards;
mod holder;
mod segment;
#[cfg(test)]
mod tests;

pub(super) use holder::Holder;
pub(super) use segment::{Control, Segment};

use super::worker::{Command, Worker};
use super::{EndpointId, Network};
use crate::capabilities::Need;
use crate::error::{Error, failure};
use crate::threads::lock;
use discards::UdpStatistics;
use std::sync::{Arc, Mutex};

/// Identifies a held message.
pub type MessageId = u64;

/// A message that a node has sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SentMessage {
    /// The message's name in later calls.
    pub id: MessageId,
    /// The sender.
    pub from: EndpointId,
    /// The receiver. A message to the sender itself is not held: it has already arrived.
    pub to: EndpointId,
    /// The number of the TCP connection. `None` for a datagram. A connection of a node to itself has a number for
    /// each direction.
    pub connection: Option<u64>,
    /// The application data.
    pub payload: Vec<u8>,
}

/// The changes since the last [`HeldNetwork::take_events`].
#[derive(Debug, Default, PartialEq, Eq)]
pub struct HoldEvents {
    /// The new messages, in the order in which they were sent.
    pub sent: Vec<SentMessage>,
    /// The messages that can no longer arrive.
    pub lost: Vec<MessageId>,
}

/// A network that holds the messages between its nodes. Dropping it discards the held messages.
///
/// The nodes must be down when holding begins and ends, because their TCP connections survive neither.
#[derive(Debug)]
pub struct HeldNetwork<'a> {
    network: &'a Network,
    worker: &'a Worker,
    holder: Arc<Mutex<Holder>>,
    /// For each node with a network namespace.
    statistics: Vec<Option<UdpStatistics>>,
}

impl Network {
    /// Begins to hold the messages between the nodes. Rules do not apply meanwhile.
    ///
    /// # Errors
    /// If the backend cannot hold messages.
    pub fn hold(&self) -> Result<HeldNetwork<'_>, Error> {
        self.require(Need::HeldMessages)?;
        let worker = self.transport.worker();
        let worker = worker.expect("a backend that holds messages has a thread");
        let holder = Arc::new(Mutex::new(Holder::new(self.names.len() - 1)));
        worker.execute(Command::SetHolder(Some(Arc::clone(&holder))));
        let statistics =
            (0..self.names.len() - 1).map(|node| UdpStatistics::open(self.transport.namespace(node)?));
        Ok(HeldNetwork {
            network: self,
            worker,
            holder,
            statistics: statistics.collect(),
        })
    }
}

impl HeldNetwork<'_> {
    /// Checks that the network has seen all messages of its programs.
    ///
    /// # Errors
    /// If a program needs an address outside the network.
    pub fn check(&self) -> Result<(), Error> {
        self.network.transport.escape().map_or(Ok(()), |(endpoint, address)| {
            Err(failure!("{} sends to {address}, which is no node, so the proxy network cannot hold these messages", self.network.names[endpoint]))
        })
    }

    /// Moves all packets that are not held.
    pub fn exchange(&self) {
        self.worker.execute(Command::Flush);
    }

    /// Like [`HeldNetwork::exchange`], but does not wait. The packets have moved once the harness is idle.
    pub fn begin_exchange(&self) {
        // New packets of the nodes wake the thread by themselves.
        if lock(&self.holder).has_released_packets() {
            drop(self.worker.send(Command::SendReleased));
        }
    }

    /// Releases the packets that wait for idle nodes, and returns whether there were any. These are the ends of
    /// connections whose last message has arrived, and the handshakes of connections on which nothing has been written,
    /// in case the server speaks first. Other connections are accepted with their first message.
    pub fn release_control(&self) -> bool {
        lock(&self.holder).release_control()
    }

    /// Whether [`HeldNetwork::take_events`] would return a new message from this node to another node.
    pub fn has_sent(&self, node: EndpointId) -> bool {
        lock(&self.holder).has_sent(node)
    }

    /// Ends the messages that the nodes are writing, and returns the changes since the last call.
    pub fn take_events(&self) -> HoldEvents {
        lock(&self.holder).take_events()
    }

    /// Delivers a message in the next [`HeldNetwork::exchange`], after the earlier messages of its connection.
    pub fn deliver(&self, id: MessageId) {
        lock(&self.holder).deliver(id);
    }

    /// Like [`HeldNetwork::deliver`], for idle nodes. If the receiver's kernel discards the message, the next events
    /// report it as lost.
    pub fn deliver_alone(&self, id: MessageId) {
        let receiver = lock(&self.holder).receiver_of_datagram(id);
        let counts = || self.statistics[receiver?].as_ref()?.counts();
        let before = counts();
        lock(&self.holder).single_datagram = receiver.map(|_| id);
        self.deliver(id);
        if let Some(before) = before {
            self.exchange();
            if counts().is_some_and(|after| after.shows_discard(before)) {
                lock(&self.holder).note_discarded_datagram();
            }
        }
    }

    /// Copies a datagram. Returns the copy, or `None` unless the message is a held datagram.
    pub fn duplicate(&self, id: MessageId) -> Option<MessageId> {
        lock(&self.holder).duplicate(id)
    }

    /// Loses a datagram, or resets the connection of a TCP message.
    pub fn lose(&self, id: MessageId) {
        lock(&self.holder).lose(id);
    }

    /// Ends the connections of a node that has crashed. The messages that the node has sent can still arrive.
    pub fn disconnect(&self, node: EndpointId) {
        lock(&self.holder).disconnect(node);
    }

    /// Loses all messages and resets all connections.
    pub fn clear(&self) {
        self.exchange();
        lock(&self.holder).clear();
        self.exchange();
        self.take_events();
    }
}

impl Drop for HeldNetwork<'_> {
    fn drop(&mut self) {
        self.clear();
        self.worker.execute(Command::SetHolder(None));
    }
}
