//! A simulated Multi-Paxos whose followers forward. It has the same bugs as `harness/tests/subjects/multipaxos`.

use std::collections::{BTreeMap, BTreeSet};

use steps::Outcome;

use super::cluster::Replica;
use super::registers::{Command, Registers};

const HEARTBEAT_MS: u64 = 50;
const RETRY_MS: u64 = 100;
const ELECTION_MS: u64 = 300;
const LEASE_MS: u64 = 250;
const CLIENT_TIMEOUT_MS: u64 = 2000;

type Machine = super::cluster::Machine<Packet>;
/// A ballot, and the request that got a vote in it.
type Vote = (u64, Request);

#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Request {
    /// The node of the client, and the first position that was free in its list of clients.
    session: (usize, usize),
    /// The number of the node's start, and of the request since then.
    number: (u64, u64),
    command: Command,
}

#[derive(Debug, Clone)]
pub enum Packet {
    Prepare(u64, usize),
    Promise(u64, usize, BTreeMap<usize, Vote>),
    Accept {
        slot: usize,
        vote: Vote,
        applied: usize,
    },
    Accepted(u64, usize),
    Reject(u64),
    Heartbeat {
        ballot: u64,
        applied: usize,
        sent_ms: u64,
    },
    Grant(u64, u64),
    Fetch(usize),
    Decisions(usize, Vec<Request>),
    Forward(Request),
    Response(Request, Outcome),
}

#[derive(Clone, Default)]
pub struct Disk {
    starts: u64,
    promised: u64,
    votes: BTreeMap<usize, Vote>,
    decisions: Vec<Request>,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

struct Client {
    call: usize,
    request: Request,
    retry_ms: u64,
    deadline_ms: u64,
}

#[derive(Default)]
pub struct MultiPaxos {
    state: Disk,
    written: Disk,
    synced: Disk,
    role: Role,
    leader: Option<usize>,
    election_ms: u64,
    retransmit_ms: u64,
    granted_ms: u64,
    promises: Vec<usize>,
    adopted: BTreeMap<usize, Vote>,
    first_slot: usize,
    last_recovered: usize,
    last_proposed: usize,
    /// By slot: the nodes that have voted, and the time of the proposal.
    proposals: BTreeMap<usize, (BTreeSet<usize>, u64)>,
    leases_ms: [u64; 5],
    chosen: BTreeMap<usize, Request>,
    awaited: BTreeMap<usize, Request>,
    data: Registers,
    sessions: BTreeMap<(usize, usize), ((u64, u64), Outcome)>,
    clients: BTreeMap<usize, Client>,
    requests: u64,
}

impl MultiPaxos {
    fn applied(&self) -> usize {
        self.state.decisions.len()
    }

    fn sync(&mut self, m: &Machine) {
        if !m.has("no-sync") {
            self.synced = self.written.clone();
        }
    }

    fn promise(&mut self, ballot: u64, m: &Machine) {
        if ballot > self.state.promised {
            (self.state.promised, self.written.promised) = (ballot, ballot);
            if !m.has("promise-not-synced") {
                self.sync(m);
            }
        }
    }

    fn follow(&mut self, leader: Option<usize>, m: &mut Machine) {
        (self.role, self.leader, self.election_ms) = (Role::Follower, leader, m.now_ms + m.draw(ELECTION_MS));
    }

    fn vote(&mut self, slot: usize, vote: Vote, m: &Machine) {
        let is_repeated = |old: &Vote| {
            if m.has("keep-old-ballot") {
                old.1 == vote.1
            } else {
                old.0 == vote.0
            }
        };
        if !self.state.votes.get(&slot).is_some_and(is_repeated) {
            self.state.votes.insert(slot, vote);
            if !m.has("vote-not-stored") {
                self.written.votes.insert(slot, vote);
                self.sync(m);
            }
        }
    }

    fn execute_once(&mut self, request: Request, m: &Machine) -> Outcome {
        let session = self
            .sessions
            .entry(request.session)
            .or_insert(((0, 0), Outcome::Fail));
        if request.number > session.0 || m.has("apply-twice") {
            *session = (request.number, self.data.execute(request.command));
        }
        session.1.clone()
    }

    fn respond(&mut self, request: Request, outcome: Outcome, m: &mut Machine) {
        let is_meant = |client: &Client| client.request.number == request.number || m.has("stale-response");
        if request.session.0 != m.id {
            m.send(request.session.0, Packet::Response(request, outcome));
        } else if self.clients.get(&request.session.1).is_some_and(is_meant) {
            let client = self.clients.remove(&request.session.1).unwrap();
            let is_read = matches!(client.request.command, Command::Read(_));
            let is_plain = !is_read && matches!(outcome, Outcome::Ok(_));
            m.respond(
                client.call,
                if is_plain { Outcome::Ok(().into()) } else { outcome },
            );
        }
    }

    fn learn(&mut self, slot: usize, request: Request, m: &mut Machine) {
        self.chosen.entry(slot).or_insert(request);
        while let Some(&request) = self.chosen.get(&(self.applied() + 1)) {
            self.state.decisions.push(request);
            self.written.decisions.push(request);
            let outcome = self.execute_once(request, m);
            let awaited = self.awaited.get(&self.applied()).copied();
            if let Some(awaited) = awaited.filter(|it| *it == request || m.has("slot-only-response")) {
                self.respond(awaited, outcome, m);
            }
        }
    }

    /// Handles what accepts and heartbeats have in common. Returns false for an old ballot.
    fn hear_leader(&mut self, from: usize, ballot: u64, is_lenient: bool, m: &mut Machine) -> bool {
        if ballot < self.state.promised && !is_lenient {
            m.send(from, Packet::Reject(self.state.promised));
            return false;
        }
        if !m.has("accept-keeps-promise") {
            self.promise(ballot, m);
        }
        self.follow(Some(from), m);
        true
    }

    fn learn_own_votes(&mut self, ballot: u64, applied: usize, m: &mut Machine) {
        while let Some(&(own, request)) = self.state.votes.get(&(self.applied() + 1))
            && self.applied() < applied
            && (own == ballot || m.has("commit-old-vote"))
        {
            self.learn(self.applied() + 1, request, m);
        }
    }

    fn send_accepts(&self, slot: usize, m: &mut Machine) {
        let (vote, applied) = ((self.state.promised, self.state.votes[&slot].1), self.applied());
        for peer in m
            .peers()
            .into_iter()
            .filter(|peer| !self.proposals[&slot].0.contains(peer))
        {
            m.send(peer, Packet::Accept { slot, vote, applied });
        }
    }

    fn propose(&mut self, request: Request, m: &mut Machine) {
        self.last_proposed += 1;
        self.vote(self.last_proposed, (self.state.promised, request), m);
        self.proposals
            .insert(self.last_proposed, (BTreeSet::from([m.id]), m.now_ms));
        self.send_accepts(self.last_proposed, m);
    }

    fn retransmit(&mut self, m: &mut Machine) {
        let (ballot, applied, sent_ms) = (self.state.promised, self.applied(), m.now_ms);
        self.retransmit_ms = m.now_ms + HEARTBEAT_MS;
        for peer in m.peers() {
            if self.role == Role::Leader {
                m.send(
                    peer,
                    Packet::Heartbeat {
                        ballot,
                        applied,
                        sent_ms,
                    },
                );
            } else if !self.promises.contains(&peer) {
                m.send(peer, Packet::Prepare(ballot, self.first_slot));
            }
        }
        for slot in (applied + 1..=self.last_proposed).filter(|_| self.role == Role::Leader) {
            if !self.chosen.contains_key(&slot) && m.now_ms >= self.proposals[&slot].1 + HEARTBEAT_MS {
                self.send_accepts(slot, m);
            }
        }
    }

    fn count_promise(&mut self, from: usize, votes: BTreeMap<usize, Vote>, m: &mut Machine) {
        for (slot, vote) in votes {
            let adopted = self.adopted.entry(slot).or_insert(vote);
            if vote.0 > adopted.0 && !m.has("first-vote") {
                *adopted = vote;
            }
        }
        if !self.promises.contains(&from) || m.has("count-duplicates") {
            self.promises.push(from);
        }
        if m.is_majority(self.promises.len()) {
            let votes = if m.has("own-log-end") {
                &self.state.votes
            } else {
                &self.adopted
            };
            self.last_recovered = votes.last_key_value().map_or(0, |(slot, _)| *slot);
            (self.role, self.leader, self.leases_ms) = (Role::Leader, Some(m.id), [0; 5]);
            self.last_proposed = self.applied();
            while self.last_proposed < self.last_recovered {
                self.propose(
                    self.adopted
                        .get(&(self.last_proposed + 1))
                        .copied()
                        .unwrap_or_default()
                        .1,
                    m,
                );
            }
            self.retransmit(m);
        }
    }

    fn serve(&mut self, request: Request, m: &mut Machine) {
        let grants = self.leases_ms.iter().filter(|&&end_ms| m.now_ms < end_ms).count();
        let is_local = (self.applied() >= self.last_recovered || m.has("lease-before-recovery"))
            && (m.is_majority(grants + 1) || m.has("local-read"));
        if matches!(request.command, Command::Read(_)) && is_local {
            let outcome = self.data.execute(request.command);
            return self.respond(request, outcome, m);
        }
        let known =
            (self.applied() + 1..=self.last_proposed).find(|slot| self.state.votes[slot].1 == request);
        self.awaited
            .insert(known.unwrap_or(self.last_proposed + 1), request);
        if known.is_none() {
            self.propose(request, m);
        }
    }

    fn forward(&mut self, request: Request, m: &mut Machine) {
        match self.leader {
            Some(leader) if leader == m.id => self.serve(request, m),
            Some(leader) => m.send(leader, Packet::Forward(request)),
            None if m.has("refuse-after-forward") => self.respond(request, Outcome::Fail, m),
            None => {}
        }
    }
}

impl Replica for MultiPaxos {
    type Packet = Packet;
    type Disk = Disk;

    fn start(mut disk: Disk, m: &mut Machine) -> MultiPaxos {
        disk.starts = if m.has("reuse-request-ids") {
            1
        } else {
            disk.starts + 1
        };
        let mut node = MultiPaxos {
            granted_ms: if m.setup.has_leases() && !m.has("forget-lease") {
                m.now_ms + LEASE_MS
            } else {
                0
            },
            written: disk.clone(),
            synced: disk.clone(),
            state: disk.clone(),
            ..MultiPaxos::default()
        };
        disk.decisions
            .into_iter()
            .for_each(|request| drop(node.execute_once(request, m)));
        node.follow(None, m);
        node
    }

    fn disks(&self) -> [&Disk; 2] {
        [&self.written, &self.synced]
    }

    fn receive(&mut self, from: usize, packet: Packet, m: &mut Machine) {
        let (promised, role) = (self.state.promised, self.role);
        match packet {
            Packet::Prepare(ballot, _) if ballot < promised => m.send(from, Packet::Reject(promised)),
            Packet::Prepare(ballot, first) if m.now_ms >= self.granted_ms => {
                if m.has("promise-not-stored") {
                    self.state.promised = ballot;
                }
                self.promise(ballot, m);
                self.follow(None, m);
                let listed = first.max(if m.has("promise-omits-applied") {
                    self.applied() + 1
                } else {
                    0
                });
                m.send(
                    from,
                    Packet::Promise(ballot, first, self.state.votes.clone().split_off(&listed)),
                );
            }
            Packet::Promise(ballot, first, votes)
                if role == Role::Candidate
                    && first == self.first_slot
                    && (ballot == promised || m.has("stale-promise")) =>
            {
                self.count_promise(from, votes, m);
            }
            Packet::Accept { slot, vote, applied } => {
                if !self.hear_leader(from, vote.0, m.has("accept-below-promise"), m) {
                    return;
                }
                self.vote(slot, vote, m);
                m.send(from, Packet::Accepted(vote.0, slot));
                self.learn_own_votes(vote.0, applied, m);
            }
            Packet::Accepted(ballot, slot)
                if role == Role::Leader && slot > self.applied() && slot <= self.last_proposed =>
            {
                let voters = &mut self.proposals.get_mut(&slot).unwrap().0;
                voters.extend((ballot == promised || m.has("stale-accepted")).then_some(from));
                if m.is_majority(voters.len()) {
                    self.learn(slot, self.state.votes[&slot].1, m);
                }
            }
            Packet::Reject(ballot) if ballot > promised => {
                self.promise(ballot, m);
                self.follow(None, m);
            }
            Packet::Heartbeat {
                ballot,
                applied,
                sent_ms,
            } => {
                if !self.hear_leader(from, ballot, false, m) {
                    return;
                }
                if m.setup.has_leases() {
                    self.granted_ms = m.now_ms + LEASE_MS;
                    m.send(from, Packet::Grant(ballot, sent_ms));
                }
                self.learn_own_votes(ballot, applied, m);
                if self.applied() < applied {
                    m.send(from, Packet::Fetch(self.applied() + 1));
                }
            }
            Packet::Grant(ballot, sent_ms) if role == Role::Leader && ballot == promised => {
                let start_ms = if m.has("late-lease-start") {
                    m.now_ms
                } else {
                    sent_ms
                };
                self.leases_ms[from] = self.leases_ms[from].max(start_ms + LEASE_MS * 9 / 10);
            }
            Packet::Fetch(first) if first <= self.applied() => {
                let vote = |slot| self.state.votes.get(&slot).copied().unwrap_or_default().1;
                let decision = |slot: usize| {
                    if m.has("catch-up-sends-votes") {
                        vote(slot)
                    } else {
                        self.state.decisions[slot - 1]
                    }
                };
                let decisions = (first..=self.applied()).map(decision).collect();
                m.send(from, Packet::Decisions(first, decisions));
            }
            Packet::Decisions(first, decisions) if role == Role::Follower && first <= self.applied() + 1 => {
                let first = if m.has("catch-up-appends") {
                    self.applied() + 1
                } else {
                    first
                };
                (first..)
                    .zip(decisions)
                    .for_each(|(slot, request)| self.learn(slot, request, m));
            }
            Packet::Forward(request) if role == Role::Leader => self.serve(request, m),
            Packet::Response(request, outcome) => self.respond(request, outcome, m),
            _ => {}
        }
    }

    fn request(&mut self, call: usize, command: Command, m: &mut Machine) {
        if self.leader.is_none() {
            return m.respond(call, Outcome::Fail);
        }
        self.requests += 1;
        let position = (0..)
            .find(|position| !self.clients.contains_key(position))
            .unwrap();
        let (session, number) = ((m.id, position), (self.state.starts, self.requests));
        let request = Request {
            session,
            number,
            command,
        };
        let (retry_ms, deadline_ms) = (m.now_ms + RETRY_MS, m.now_ms + CLIENT_TIMEOUT_MS);
        self.clients.insert(
            position,
            Client {
                call,
                request,
                retry_ms,
                deadline_ms,
            },
        );
        self.forward(request, m);
    }

    fn next_timer_ms(&self) -> u64 {
        let own = match self.role {
            Role::Follower => self.election_ms,
            Role::Candidate => self.election_ms.min(self.retransmit_ms),
            Role::Leader => self.retransmit_ms,
        };
        self.clients
            .values()
            .map(|client| client.retry_ms)
            .fold(own, u64::min)
    }

    fn fire_timers(&mut self, m: &mut Machine) {
        if self.role != Role::Leader && self.election_ms <= m.now_ms {
            self.follow(None, m);
            self.promise((self.state.promised / 10 + 1) * 10 + m.id as u64, m);
            (self.role, self.promises, self.first_slot) = (Role::Candidate, vec![m.id], self.applied() + 1);
            (self.adopted, self.retransmit_ms) = (self.state.votes.clone(), 0);
        }
        if self.role != Role::Follower && self.retransmit_ms <= m.now_ms {
            self.retransmit(m);
        }
        for position in Vec::from_iter(self.clients.keys().copied()) {
            let Some(client) = self
                .clients
                .get_mut(&position)
                .filter(|it| it.retry_ms <= m.now_ms)
            else {
                continue;
            };
            let request = client.request;
            client.retry_ms = m.now_ms + RETRY_MS;
            if client.deadline_ms <= m.now_ms {
                self.respond(request, Outcome::Info, m);
            } else {
                self.forward(request, m);
            }
        }
    }
}
