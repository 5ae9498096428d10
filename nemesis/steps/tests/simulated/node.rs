//! A simulated node: its storage, timers, acceptor and learner. `proposer` and `reader` have the rest.

use super::proposer::Proposer;
use super::reader::{POLL_MS, Reader};
use super::style::{Bug, Gathering, Habit, Learning, Reading, Refusals, Style};
use super::wire::{Kind, Packet};

pub const LEASE_MS: u64 = 300;

#[derive(Debug, Clone, Copy, Default)]
pub struct State {
    pub round: u32,
    pub promised: u32,
    voted: u32,
    value: u32,
    /// The ballot and the value of the first vote.
    first: (u32, u32),
    /// The number of ballots in which the node has voted.
    votes: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Timer {
    Phase,
    BackOff,
    Deadline(usize),
    Heartbeat,
    Poll,
    Expiry,
    Query(u32),
    Learn,
    Reconnect(usize),
    Respond(usize, Packet, Option<u64>),
}

pub enum Output {
    /// The receiver, the packet, and the connection of the request if the packet is a response.
    Send(usize, Packet, Option<u64>),
    /// A call ends, with a value, with 0 for no value, or with an unknown outcome.
    Return(usize, Option<u32>),
    Connect(usize),
}

pub struct Node {
    pub id: usize,
    pub style: Style,
    pub bug: Option<Bug>,
    pub state: State,
    durable: State,
    pub decision: Option<u32>,
    /// The acceptor and the ballot of each vote that the learner has seen.
    votes: Vec<(usize, Packet)>,
    /// The values that the acceptor has voted for since the cluster last looked.
    pub new_votes: Vec<u32>,
    pub proposer: Proposer,
    pub reader: Reader,
    /// The holder and the end of the lease that the acceptor has granted.
    lease: (usize, u64),
    pub now_ms: u64,
    /// A random number for the next back-off.
    pub jitter: u64,
    pub timers: Vec<(u64, Timer)>,
    pub outputs: Vec<Output>,
    /// The node loses power in its next sync.
    pub is_doomed: bool,
    pub is_dead: bool,
}

impl Node {
    pub fn new(id: usize, style: Style, bug: Option<Bug>, now_ms: u64) -> Node {
        let heartbeat = style
            .has(Habit::Heartbeats)
            .then_some((now_ms + 40, Timer::Heartbeat));
        let learns = style.reading == Reading::Polls && style.learner_nodes().contains(&id);
        let poll = learns.then_some((now_ms + POLL_MS, Timer::Learn));
        Node {
            id,
            style,
            bug,
            state: State::default(),
            durable: State::default(),
            decision: None,
            votes: Vec::new(),
            new_votes: Vec::new(),
            proposer: Proposer::default(),
            reader: Reader::default(),
            lease: (0, 0),
            now_ms,
            jitter: 0,
            timers: heartbeat.into_iter().chain(poll).collect(),
            outputs: Vec::new(),
            is_doomed: false,
            is_dead: false,
        }
    }

    pub fn restart(&mut self) {
        let mut state = self.durable;
        if self.has(Bug::BallotReused) {
            state.round = 0;
        }
        if self.has(Bug::PromiseNotStored) {
            state.promised = state.voted;
        }
        if self.has(Bug::VoteBallotNotStored) {
            state.voted = state.voted.min(1);
        }
        if self.has(Bug::VoteNotStored) {
            (state.voted, state.value) = (0, 0);
        }
        if self.has(Bug::PromiseFromVote) && state.voted != 0 {
            state.promised = state.voted;
        }
        if self.has(Bug::VoteBallotFromPromise) && state.voted != 0 {
            state.voted = state.promised;
        }
        if self.has(Bug::SecondVoteNotStored) {
            (state.voted, state.value) = state.first;
        }
        *self = Node {
            state,
            durable: state,
            lease: if self.has(Bug::LeaseNotStored) {
                (0, 0)
            } else {
                (usize::MAX, self.now_ms + LEASE_MS)
            },
            ..Node::new(self.id, self.style, self.bug, self.now_ms)
        };
    }

    pub fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// The ballot and the value.
    pub fn own_vote(&self) -> (u32, u32) {
        (self.state.voted, self.state.value)
    }

    pub fn sync(&mut self) {
        self.is_dead |= self.is_doomed;
        if !self.is_dead {
            self.durable = self.state;
        }
    }

    pub fn emit(&mut self, output: Output) {
        match output {
            _ if self.is_dead => {}
            Output::Send(to, packet, connection) if self.style.has(Habit::Sleeps) && to != self.id => {
                let sends = self
                    .timers
                    .iter()
                    .filter(|(_, timer)| matches!(timer, Timer::Respond(..)));
                let free_ms = sends.map(|(due_ms, _)| *due_ms).fold(self.now_ms, u64::max);
                self.timers
                    .push((free_ms + 20, Timer::Respond(to, packet, connection)));
            }
            _ => self.outputs.push(output),
        }
    }

    pub fn set_timer(&mut self, after_ms: u64, timer: Timer) {
        self.timers.retain(|(_, other)| *other != timer);
        self.timers.push((self.now_ms + after_ms, timer));
    }

    pub fn on_timer(&mut self, timer: Timer) {
        match timer {
            Timer::Phase => self.on_timeout(),
            Timer::BackOff => self.begin_attempt(),
            Timer::Deadline(call) => self.give_up(call),
            Timer::Expiry => self.state.promised = self.state.voted,
            Timer::Query(number) => self.on_failed_query(number, None),
            Timer::Learn => self.poll_acceptors(),
            Timer::Reconnect(peer) => self.emit(Output::Connect(peer)),
            Timer::Poll => self.review(self.id, false),
            Timer::Respond(to, packet, connection) => self.outputs.push(Output::Send(to, packet, connection)),
            Timer::Heartbeat => {
                let id = self.id;
                for peer in (0..self.style.nodes()).filter(|&peer| peer != id) {
                    self.emit(Output::Send(peer, Packet::new(Kind::Heartbeat, 0, 0), None));
                }
                self.set_timer(40, Timer::Heartbeat);
            }
        }
    }

    pub fn on_packet(&mut self, from: usize, packet: Packet, connection: Option<u64>) {
        match packet.kind {
            Kind::Prepare | Kind::Accept => self.on_request(from, packet, connection),
            Kind::Decide if self.style.learning == Learning::Acknowledged => {
                self.decision.get_or_insert(packet.value);
                self.respond(from, Packet::new(Kind::Learned, packet.ballot, 0), connection);
            }
            Kind::Decide if self.has(Bug::DecisionWithoutValue) && self.state.voted != 0 => {
                self.learn(self.state.value)
            }
            Kind::Query => {
                if self.has(Bug::QueryClearsPromise) {
                    self.state.promised = self.state.voted;
                }
                let report = Packet {
                    other: self.state.voted,
                    ..Packet::new(Kind::Report, packet.ballot, self.state.value)
                };
                self.respond(from, report, connection);
            }
            Kind::Report => self.on_report(from, packet),
            Kind::Decide => self.learn(packet.value),
            Kind::Accepted if self.style.learning == Learning::FromVotes => self.on_vote(from, packet),
            Kind::Promise | Kind::Accepted | Kind::Refuse | Kind::Learned | Kind::Pong => {
                self.on_response(from, packet)
            }
            Kind::Ping => self.respond(from, Packet::new(Kind::Pong, packet.ballot, 0), connection),
            Kind::Greeting => self.respond(from, Packet::new(Kind::Welcome, 0, 0), connection),
            Kind::Welcome => self.emit(Output::Send(from, Packet::new(Kind::LookUp, 0, 0), None)),
            Kind::LookUp => self.respond(from, Packet::new(Kind::Found, 0, 0), connection),
            Kind::Found => self.on_found(from),
            Kind::Hello | Kind::Heartbeat | Kind::Receipt | Kind::Handshake => {}
        }
    }

    fn on_request(&mut self, from: usize, request: Packet, connection: Option<u64>) {
        let Packet {
            kind, ballot, value, ..
        } = request;
        if let Some(decision) = self.decision.filter(|_| self.style.has(Habit::TellsDecision)) {
            return self.respond(from, Packet::new(Kind::Decide, ballot, decision), connection);
        }
        let is_prepare = kind == Kind::Prepare;
        let is_low = match self.bug {
            Some(Bug::AcceptComparesVote) if !is_prepare => ballot < self.state.voted,
            Some(Bug::ComparesRounds) => ballot / 10 < self.state.promised / 10,
            _ => ballot < self.state.promised + u32::from(is_prepare && self.style.has(Habit::Strict)),
        };
        let ignores_promise = self.has(if is_prepare {
            Bug::PromiseBelowPromise
        } else {
            Bug::AcceptBelowPromise
        });
        let is_leased = self.style.has(Habit::Leases) && self.lease.0 != from && self.now_ms < self.lease.1;
        if is_low && !ignores_promise || is_prepare && is_leased {
            if self.style.refusals != Refusals::Silent {
                let refusal = Packet {
                    kind: Kind::Refuse,
                    ballot,
                    other: self.state.promised,
                    value: 0,
                };
                self.respond(from, refusal, connection);
            }
            if is_prepare && self.has(Bug::RefusalLowersPromise) {
                self.state.promised = ballot;
            }
            if !is_prepare && self.has(Bug::RefusedVoteKeepsValue) {
                self.state.value = value;
            }
            return;
        }
        let response = if is_prepare {
            self.lease = (from, self.now_ms + LEASE_MS);
            self.promise(ballot)
        } else {
            self.vote(ballot, value)
        };
        if !self.has(if is_prepare {
            Bug::PromiseBeforeSync
        } else {
            Bug::VoteBeforeSync
        }) {
            self.sync();
        }
        if !is_prepare && self.style.learning == Learning::FromVotes {
            self.style
                .learner_nodes()
                .for_each(|learner| self.respond(learner, response, None));
        } else {
            self.respond(from, response, connection);
        }
        self.sync();
    }

    fn promise(&mut self, ballot: u32) -> Packet {
        let State { voted, value, .. } = self.state;
        self.state.promised = ballot;
        if self.has(Bug::PromiseExpires) {
            self.set_timer(80, Timer::Expiry);
        }
        if self.has(Bug::OneBallotVariable) && voted != 0 {
            self.state.voted = ballot;
        }
        if self.has(Bug::PromiseClearsVote) {
            (self.state.voted, self.state.value) = (0, 0);
        }
        Packet {
            kind: Kind::Promise,
            ballot,
            other: voted,
            value,
        }
    }

    fn vote(&mut self, ballot: u32, value: u32) -> Packet {
        self.new_votes.push(value);
        if !self.has(Bug::AcceptKeepsPromise) {
            self.state.promised = self.state.promised.max(ballot);
        }
        if self.state.voted == 0 {
            self.state.first = (ballot, value);
        }
        self.state.votes += u32::from(ballot != self.state.voted);
        (self.state.voted, self.state.value) = match self.bug {
            Some(Bug::FirstVoteKept) => self.state.first,
            Some(Bug::VoteKeepsValue) => (ballot, self.state.first.1),
            Some(Bug::VoteKeepsBallot) => (self.state.first.0, value),
            Some(Bug::SameValueKeepsBallot) if value == self.state.value => (self.state.voted, value),
            Some(Bug::ThirdVoteIgnored) if self.state.votes > 2 => (self.state.voted, self.state.value),
            _ => (ballot, value),
        };
        Packet::new(Kind::Accepted, ballot, value)
    }

    fn respond(&mut self, to: usize, packet: Packet, connection: Option<u64>) {
        if self.style.has(Habit::Dawdles) && to != self.id {
            self.set_timer(5, Timer::Respond(to, packet, connection));
        } else {
            self.emit(Output::Send(to, packet, connection));
        }
    }

    fn on_vote(&mut self, from: usize, vote: Packet) {
        self.votes.push((from, vote));
        let counts = |other: &Packet| {
            other.ballot == vote.ballot
                || self.has(Bug::LearnsFromAnyBallots)
                || self.has(Bug::VotesKept) && other.value == vote.value
        };
        let has_voted = |node: &usize| {
            self.votes
                .iter()
                .any(|(voter, other)| voter == node && counts(other))
        };
        let count = match self.bug {
            Some(Bug::LearnsFromCopies) => self.votes.iter().filter(|it| counts(&it.1)).count(),
            _ => (0..self.style.acceptors).filter(has_voted).count(),
        };
        if count >= self.quorum(Kind::Accept) || self.has(Bug::LearnsFirstVote) {
            self.learn(vote.value);
        }
    }

    pub fn clear_acceptor(&mut self) {
        self.state = State {
            round: self.state.round,
            ..State::default()
        };
    }

    pub fn quorum(&self, kind: Kind) -> usize {
        let is_small = self.has(if kind == Kind::Prepare {
            Bug::FewPromises
        } else {
            Bug::FewVotes
        });
        if self.style.gathering == Gathering::Unanimous && !is_small {
            return self.style.acceptors;
        }
        self.style.acceptors / 2 + 1 - usize::from(is_small)
    }
}
