//! The links between nodes: one TCP connection for each pair, with one line of JSON for each message.
//!
//! A connection is a session, which delivers messages in order, once and without gaps. Messages can only be
//! lost when a session ends, so both nodes call the library's `reconnected` before the next session begins. A
//! link has one session at a time, and never resends a message, because a forwarded command that arrived
//! twice would take effect twice.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use omnipaxos::messages::Message;
use omnipaxos::util::NodeId;
use serde::{Deserialize, Serialize};

use crate::replica::Event;
use crate::store::Command;

/// A session ends after this much silence, which is four heartbeats. TCP alone would wait for minutes.
const TIMEOUT: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_millis(100);

pub struct Links(HashMap<NodeId, Sender<Message<Command>>>);

impl Links {
    /// Starts a thread for each other node.
    pub fn start(id: NodeId, addresses: &[SocketAddr], events: &Sender<Event>) -> Result<Self> {
        let mut addresses: HashMap<NodeId, _> = (1..).zip(addresses.iter().copied()).collect();
        let own = addresses
            .remove(&id)
            .context("--id is not a position in --peers")?;
        let listener = TcpListener::bind(own).with_context(|| format!("cannot listen on {own}"))?;
        let (mut outboxes, mut callers) = (HashMap::new(), HashMap::new());
        for (peer, address) in addresses {
            let ((sender, outbox), (caller, calls)) = (channel(), channel());
            outboxes.insert(peer, sender);
            callers.insert(peer, caller);
            let link = Link {
                id,
                peer,
                address,
                calls,
                outbox,
                events: events.clone(),
            };
            thread::spawn(move || link.run());
        }
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let callers = callers.clone();
                thread::spawn(move || pass_to_link(stream, &callers));
            }
        });
        Ok(Self(outboxes))
    }

    /// Drops the message if its link is down.
    pub fn send(&self, message: Message<Command>) {
        if let Some(outbox) = self.0.get(&message.get_receiver()) {
            let _ = outbox.send(message);
        }
    }
}

fn pass_to_link(stream: TcpStream, callers: &HashMap<NodeId, Sender<TcpStream>>) -> Result<()> {
    let caller = callers.get(&read_id(&stream)?).context("unknown node")?;
    Ok(caller.send(stream)?)
}

/// The first line of a connection, in each direction.
#[derive(Serialize, Deserialize)]
struct Greeting {
    hello: NodeId,
}

fn read_id(stream: &TcpStream) -> Result<NodeId> {
    let mut line = String::new();
    stream.set_read_timeout(Some(TIMEOUT))?;
    // A larger buffer would consume the messages after the greeting.
    BufReader::with_capacity(1, stream).read_line(&mut line)?;
    Ok(serde_json::from_str::<Greeting>(&line)?.hello)
}

struct Link {
    id: NodeId,
    peer: NodeId,
    address: SocketAddr,
    /// Connections that the peer has opened.
    calls: Receiver<TcpStream>,
    outbox: Receiver<Message<Command>>,
    events: Sender<Event>,
}

impl Link {
    fn run(&self) {
        loop {
            let connection = self.connect();
            self.outbox.try_iter().for_each(drop);
            if let Ok(stream) = connection
                && let Err(error) = self.session(&stream)
            {
                eprintln!("the session with node {} ended: {error}", self.peer);
            }
        }
    }

    /// The node with the lower ID dials, and both nodes send their IDs. The dialling node waits for the
    /// response, so an abandoned connection cannot deliver messages after a newer connection.
    fn connect(&self) -> Result<TcpStream> {
        let dials = self.id < self.peer;
        let mut stream = if dials {
            thread::sleep(RETRY);
            TcpStream::connect_timeout(&self.address, TIMEOUT)?
        } else {
            self.calls.recv_timeout(TIMEOUT)?
        };
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        let greeting = serde_json::to_string(&Greeting { hello: self.id })? + "\n";
        stream.write_all(greeting.as_bytes())?;
        if dials {
            read_id(&stream)?;
        }
        Ok(stream)
    }

    /// Returns only after the receiving thread has exited, so that sessions do not overlap.
    fn session(&self, mut stream: &TcpStream) -> Result<()> {
        let events = &self.events;
        events.send(Event::Connected(self.peer))?;
        thread::scope(|scope| {
            let receiver = scope.spawn(move || receive(stream, events));
            while !receiver.is_finished() {
                let Ok(message) = self.outbox.recv_timeout(RETRY) else {
                    continue;
                };
                let line = serde_json::to_string(&message)? + "\n";
                if stream.write_all(line.as_bytes()).is_err() {
                    break;
                }
            }
            let _ = stream.shutdown(Shutdown::Both);
            receiver.join().expect("the receiver does not panic")
        })
    }
}

fn receive(stream: &TcpStream, events: &Sender<Event>) -> Result<()> {
    for line in BufReader::new(stream).lines() {
        let line = line.context("the connection is silent or broken")?;
        events.send(Event::Message(serde_json::from_str(&line)?))?;
    }
    bail!("the connection was closed")
}
