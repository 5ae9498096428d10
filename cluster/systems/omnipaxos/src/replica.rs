//! The loop that drives OmniPaxos: it passes events in, sends messages out and applies the decided commands.
//! It runs on a dedicated thread, because the library blocks on the disk.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail};
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::util::{FlexibleQuorum, LogEntry, NodeId};
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use serde_json::{Value, json};
use tokio::sync::oneshot;

use crate::Options;
use crate::links::Links;
use crate::storage::FileStorage;
use crate::store::{Command, Operation, Store};

const TICK: Duration = Duration::from_millis(125);
const ELECTION_TICKS: u64 = 2;
const RESEND_TICKS: u64 = 4;
const FLUSH_TICKS: u64 = 1;
/// Maximum number of events whose messages the library may combine.
const BATCH: usize = 8;

pub enum Event {
    Request(Request, Reply),
    Message(Message<Command>),
    /// A new session with this node begins. Messages from the previous session may have been lost.
    Connected(NodeId),
}

pub enum Request {
    /// Every operation goes through the log, even a read, because only a majority can confirm that a value is
    /// the latest.
    Propose(String, Operation),
    /// Returns the value that this node has applied, which may be stale.
    ReadLocal(String),
    Status,
    /// Makes this node try to become the leader.
    Elect,
    /// Sets the priority of this node in elections, until its next restart.
    SetPriority(u32),
    /// Makes all nodes replace their decided entries with a snapshot.
    Snapshot,
}

/// The reason why an operation had no effect and never will.
pub enum Refusal {
    NoLeader,
    OtherValue,
    NoSnapshots,
}

type Reply = oneshot::Sender<Result<Value, Refusal>>;

pub struct Replica {
    paxos: OmniPaxos<Command, FileStorage>,
    links: Links,
    store: Store,
    /// Number of log entries that `store` reflects. A restart applies the log again.
    applied: usize,
    waiting: HashMap<u64, Reply>,
    /// Starts at a random value, so that a command from another node or an earlier process does not complete
    /// a client's request.
    last_id: u64,
    logged: (Ballot, bool),
    snapshots: bool,
    snapshot_entries: usize,
}

impl Replica {
    pub fn new(options: &Options, storage: FileStorage, links: Links) -> Result<Self> {
        let (id, node_count) = (options.id, options.peers.len());
        let cluster = ClusterConfig {
            configuration_id: 1,
            nodes: (1..).take(node_count).collect(),
            flexible_quorum: (options.write_quorum > 0).then(|| FlexibleQuorum {
                read_quorum_size: node_count.saturating_sub(options.write_quorum) + 1,
                write_quorum_size: options.write_quorum,
            }),
        };
        let server = ServerConfig {
            pid: id,
            election_tick_timeout: ELECTION_TICKS,
            resend_message_tick_timeout: RESEND_TICKS,
            flush_batch_tick_timeout: FLUSH_TICKS,
            batch_size: options.batch_size,
            ..ServerConfig::default()
        };
        // The library's error is its own source, so `?` would print it endlessly.
        let paxos = cluster
            .build_for_server(server, storage)
            .map_err(|error| anyhow!("{error}"))?;
        Ok(Self {
            paxos,
            links,
            store: Store::default(),
            applied: 0,
            waiting: HashMap::new(),
            last_id: RandomState::new().hash_one(id),
            logged: Default::default(),
            snapshots: options.snapshots,
            snapshot_entries: options.snapshot_entries,
        })
    }

    /// Returns only with an error.
    pub fn run(mut self, inbox: &Receiver<Event>) -> Result<()> {
        let mut last_tick = Instant::now();
        let mut outgoing = Vec::new();
        self.apply_decided()?;
        loop {
            let first = inbox.recv_timeout(TICK.saturating_sub(last_tick.elapsed()));
            // An overdue tick always comes first, so the order does not depend on what woke this thread.
            if last_tick.elapsed() >= TICK {
                last_tick = Instant::now();
                self.paxos.tick();
                self.waiting.retain(|_, reply| !reply.is_closed());
            }
            for event in first.into_iter().chain(inbox.try_iter()).take(BATCH) {
                self.handle(event);
                self.apply_decided()?;
                self.compact_if_due()?;
            }
            self.paxos.take_outgoing_messages(&mut outgoing);
            outgoing.drain(..).for_each(|message| self.links.send(message));
            self.log_ballot();
        }
    }

    /// Logs each ballot change, for the report and for schedule triggers.
    fn log_ballot(&mut self) {
        let (ballot, accepting) = (self.paxos.get_promise(), self.leader().is_some());
        if self.logged != (ballot, accepting) {
            self.logged = (ballot, accepting);
            let state = if accepting { "accepts" } else { "promised" };
            eprintln!("{state} ballot {} of node {}", ballot.n, ballot.pid);
        }
    }

    /// Returns the leader, once this node has synchronised its log with it.
    fn leader(&self) -> Option<NodeId> {
        let (leader, accepting) = self.paxos.get_current_leader()?;
        accepting.then_some(leader)
    }

    /// Without a leader, the library neither refuses nor forwards a proposal: it queues it without a limit.
    fn would_queue_proposals(&self) -> bool {
        let leader = self.paxos.get_current_leader();
        leader.is_none_or(|(leader, accepting)| leader == self.paxos.get_pid() && !accepting)
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Message(message) => self.paxos.handle_incoming(message),
            Event::Connected(peer) => self.paxos.reconnected(peer),
            Event::Request(request, reply) => self.serve(request, reply),
        }
    }

    fn serve(&mut self, request: Request, reply: Reply) {
        let result = match request {
            Request::Status => Ok(json!({ "id": self.paxos.get_pid(), "leader": self.leader() })),
            Request::ReadLocal(key) => Ok(self.store.get(&key)),
            Request::Elect => {
                self.paxos.try_become_leader();
                Ok(Value::Null)
            }
            Request::SetPriority(priority) => {
                self.paxos.set_priority(priority);
                Ok(Value::Null)
            }
            Request::Snapshot if !self.snapshots => Err(Refusal::NoSnapshots),
            Request::Snapshot => {
                let compacted = self.paxos.snapshot(None, false);
                compacted.expect("decided entries can be compacted");
                Ok(Value::Null)
            }
            Request::Propose(..) if self.would_queue_proposals() => Err(Refusal::NoLeader),
            Request::Propose(key, operation) => {
                // From here on, every error is indefinite, because a later leader may still decide the
                // command.
                let id = self.last_id.wrapping_add(1);
                self.last_id = id;
                self.waiting.insert(id, reply);
                let proposed = self.paxos.append(Command { id, key, operation });
                return proposed.expect("only a reconfiguration refuses entries");
            }
        };
        // The client may have disconnected.
        let _ = reply.send(result);
    }

    fn compact_if_due(&mut self) -> Result<()> {
        let due = self.paxos.get_compacted_idx() + self.snapshot_entries;
        if self.snapshots && self.snapshot_entries > 0 && self.applied >= due {
            self.paxos.snapshot(None, true)?;
        }
        Ok(())
    }

    fn apply_decided(&mut self) -> Result<()> {
        for entry in self.paxos.read_decided_suffix(self.applied).unwrap_or_default() {
            match entry {
                LogEntry::Decided(Command { id, key, operation }) => {
                    self.applied += 1;
                    let value = self.store.apply(key, operation);
                    if let Some(reply) = self.waiting.remove(&id) {
                        let _ = reply.send(value.cloned().ok_or(Refusal::OtherValue));
                    }
                }
                LogEntry::Snapshotted(entry) => {
                    eprintln!("restored a snapshot of {} entries", entry.trimmed_idx);
                    self.applied = entry.trimmed_idx;
                    self.store = entry.snapshot.into();
                }
                other => bail!("the decided log has an unexpected entry: {other:?}"),
            }
            println!("state {} {:08x}", self.applied, self.store.digest());
        }
        Ok(())
    }
}
