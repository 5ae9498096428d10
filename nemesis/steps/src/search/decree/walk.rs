//! Walks: random moves that keep the nodes one mistake away from a disagreement.
//!
//! Plain random steps soon give all nodes the same value, after which no mistake matters. So `delivery` holds back the
//! messages that would settle the decree. All other messages arrive at any moment, between timeouts, calls and restarts.
//!
//! 1. While the decree is *open*, different quorums would adopt different values. A node that decides now is wrong.
//! 2. Then a bare quorum chooses a value. A proposer that asks for another value now is wrong.
//!
//! `exploit` turns such a mistake into two results. Both parts end with reads, and `reading` chooses their quorums.

mod delivery;
mod duel;
mod exploit;
mod reading;

use std::collections::HashMap;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::execute::{Allowance, spreads_value};
use super::ledger::Meaning;
use super::recognise::Role;
use super::round::Round;
use crate::search::Played;
use crate::trace::Fate;
use delivery::Arrival;

/// The random steps for each acceptor: in the first walk, in the longest walks, and while a value is being chosen.
const FIRST_STEPS: usize = 20;
const STEPS_MAX: usize = 80;
const CHOICE_STEPS: usize = 15;
/// The most crashes in the second part.
const LATER_CRASHES: usize = 2;
/// If reads ask the acceptors, one in this many walks has such reads. They may settle the decree, which the others avoid.
const WALKS_PER_READING: usize = 2;

#[derive(Clone, Copy)]
enum Kind {
    /// The current proposer's phase goes on by one message, or else by a timeout.
    Advance,
    /// Another proposer becomes the current proposer.
    Switch,
    /// Any held message arrives.
    Stray,
    Timeout,
    Call,
    Crash,
    Duel,
}

/// Each kind of move, with its name in the benchmark and its weight.
const MOVES: [(Kind, &str, f64); 7] = [
    (Kind::Advance, "advance", 10.0),
    (Kind::Switch, "switch", 2.0),
    (Kind::Stray, "stray", 5.0),
    (Kind::Timeout, "timeout", 0.7),
    (Kind::Call, "call", 0.7),
    (Kind::Crash, "crash", 0.15),
    (Kind::Duel, "duel", 0.4),
];

#[derive(Default)]
struct Walk {
    /// The other nodes get no proposals, and so stay idle.
    proposers: Vec<usize>,
    current: usize,
    /// Whether the current proposer has had an exchange in its turn.
    has_asked: bool,
    is_open: bool,
    /// The nodes that may learn the decision after a client has seen it.
    learners: Vec<usize>,
    /// The proposers whose first phase has to stay open until their own acceptor has promised a higher ballot.
    suspended: Vec<usize>,
    arrivals: HashMap<Arrival, usize>,
    /// The probability that an attempt is suspended.
    suspension: f64,
    /// The probability that a response arrives right after its request.
    promptness: f64,
    /// The probability that late messages reach a proposer right after a refusal or a change of its phase.
    burst: f64,
    /// Whether a refused proposer gets another call before its timer fires.
    calls_again: bool,
}

impl Round<'_> {
    /// Walks grow with the number of `earlier` walks, so that a common bug gets a short trace.
    pub(crate) fn play_walk(&mut self, earlier: usize) -> Played {
        // With overlapping calls and late messages, a request can seem to belong to an attempt that has no promise yet.
        let asks_without_promise = self.profile.asks_without_promise;
        let played = self.walk(earlier);
        self.profile.asks_without_promise = asks_without_promise;
        played
    }

    fn walk(&mut self, earlier: usize) -> Played {
        let mut walk = self.draw_walk();
        let steps = (FIRST_STEPS + 2 * earlier).min(STEPS_MAX) * self.profile.acceptors.len();
        let open_steps = self.rng.random_range(0..steps);
        if self.rng.random_bool(0.5) && self.options.uses("duel") {
            for _ in 0..self.rng.random_range(1..=3) {
                self.duel()?;
            }
        } else if self.rng.random() {
            walk.proposers
                .iter()
                .try_for_each(|&node| self.propose(node).map(drop))?;
        }
        self.take_moves(&mut walk, open_steps)?;
        let is_reading = self.profile.has_asking_readers()
            && earlier % WALKS_PER_READING == 1
            && self.options.uses("reading");
        let mut interrupted = None;
        if is_reading && self.rng.random() {
            interrupted = self.interrupt_read()?;
        } else if is_reading {
            self.inspect()?;
        } else {
            self.ask_learners(|node| !node.heard.is_empty())?;
        }
        self.is_reached = self.ledger.polls.len() > 1;
        self.choose_value(&mut walk)?;
        interrupted.map_or(Ok(()), |read| self.resume_read(read))?;
        if is_reading && !self.has_mistake() {
            self.inspect()?;
        }
        walk.proposers.clone_from(&self.options.proposers);
        self.take_moves(&mut walk, steps - open_steps)?;
        self.exploit()?;
        self.tell_dissenters()
    }

    fn draw_walk(&mut self) -> Walk {
        let mut proposers = self.options.proposers.clone();
        proposers.shuffle(self.rng);
        proposers.truncate(self.rng.random_range(2..=4));
        self.duplicates = self.options.may_duplicate && self.rng.random_bool(0.3);
        let learning = self.rng.random_range(0.0..0.6);
        Walk {
            current: proposers[0],
            proposers,
            is_open: true,
            learners: Vec::from_iter((0..self.ledger.nodes.len()).filter(|_| self.rng.random_bool(learning))),
            suspension: self.rng.random_range(0.0..0.9),
            promptness: self.rng.random(),
            burst: self.rng.random_range(0.0..0.9),
            calls_again: self.rng.random_bool(0.3),
            ..Walk::default()
        }
    }

    /// Goes on until a client has seen a value, and tells some learners.
    fn choose_value(&mut self, walk: &mut Walk) -> Played {
        (walk.is_open, self.crashes_left) = (false, LATER_CRASHES);
        self.interrupts_probes = self.rng.random_bool(0.3);
        if self.result().is_none() && !self.interrupts_probes {
            self.take_moves(walk, CHOICE_STEPS * self.profile.acceptors.len())?;
        }
        if self.result().is_none() && !self.has_mistake() {
            self.challenge()?;
        }
        for node in walk.learners.clone() {
            while self.rng.random_bool(0.8)
                && !self.ledger.nodes[node].has_learned
                && self.deliver_any(walk, &|it, role| it.to == node && spreads_value(role))?
            {}
        }
        Ok(())
    }

    /// Stops early at the first result, or at a mistake.
    fn take_moves(&mut self, walk: &mut Walk, steps: usize) -> Played {
        let (end, result) = (self.trace().steps.len() + steps, self.result());
        let moves = Vec::from_iter(MOVES.iter().filter(|it| self.options.uses(it.1)));
        for _ in 0..steps {
            let start = self.trace().steps.len();
            if start >= end || self.result() != result || self.has_mistake() {
                break;
            }
            if self.ledger.nodes[walk.current].has_learned && self.rng.random_bool(0.9) {
                self.switch(walk);
            }
            let node = self.rng.random_range(0..self.ledger.nodes.len());
            match moves
                .choose_weighted(self.rng, |it| it.2)
                .map_or(Kind::Advance, |it| it.0)
            {
                Kind::Duel if walk.is_open => self.duel()?,
                Kind::Advance | Kind::Duel => self.advance(walk)?,
                Kind::Switch => self.switch(walk),
                Kind::Stray => drop(self.deliver_any(walk, &|_, _| true)?),
                Kind::Timeout => self.time_out(walk)?,
                Kind::Call if self.rng.random() => drop(self.read(node)?),
                Kind::Call => drop(self.propose(walk.current)?),
                Kind::Crash if self.options.may_cut_power && self.rng.random() => {
                    self.cuts_power_at = Some(node)
                }
                Kind::Crash => drop(self.crash(node)?),
            }
            if self.result().is_none() && self.trace().steps.len() > start {
                self.ask_learners(|node| node.has_learned)?;
            }
        }
        Ok(())
    }

    fn switch(&mut self, walk: &mut Walk) {
        walk.proposers.shuffle(self.rng);
        walk.proposers
            .sort_by_key(|&node| (self.ledger.nodes[node].has_learned, node == walk.current));
        (walk.current, walk.has_asked) = (walk.proposers[0], false);
        walk.suspended.retain(|&node| node != walk.current);
    }

    fn advance(&mut self, walk: &mut Walk) -> Played {
        self.outrun(walk.current, &self.profile.acceptors.clone())?;
        let (proposer, broadcast) = (walk.current, self.broadcast(walk.current));
        let is_refused = self.trace().messages.iter().enumerate().any(|(index, it)| {
            self.ledger.meanings[index] == Meaning::Refusal
                && self.traffic.roles[index] == Role::Response(broadcast)
                && matches!(it.fate, Fate::Delivered(_))
        });
        if is_refused && walk.calls_again && self.propose(proposer)? && self.broadcast(proposer) != broadcast
        {
            return Ok(());
        }
        // Otherwise a proposer that awaits each response would always reach the same acceptors.
        let gives_up = (is_refused || self.profile.awaits_others()) && self.rng.random_bool(0.3);
        if !self.has_pending_call(proposer) || gives_up {
            self.time_out(walk)?;
        } else if self.deliver_any(walk, &|_, role| role == Role::Response(broadcast))?
            || self.deliver_any(walk, &|_, role| role == Role::Request(broadcast))?
            || self.open_read(proposer).is_some()
                && self.deliver_any(walk, &|_, role| role == Role::Query(proposer))?
            || self.release_requests(proposer, &self.profile.acceptors.clone())?
        {
            walk.has_asked = true;
        } else if walk.has_asked && !is_refused && self.rng.random_bool(0.8) {
            self.switch(walk);
        } else {
            self.time_out(walk)?;
        }
        Ok(())
    }

    /// Fires the current proposer's timers, fails a request that it waits for, or gives it a call.
    fn time_out(&mut self, walk: &mut Walk) -> Played {
        let (proposer, mut acceptors) = (walk.current, self.profile.acceptors.clone());
        walk.suspended.retain(|&node| node != proposer);
        walk.suspended
            .extend(self.rng.random_bool(walk.suspension).then_some(proposer));
        acceptors.shuffle(self.rng);
        acceptors.sort_by_key(|&node| node != proposer);
        for &node in acceptors.iter().take(self.profile.quorum()) {
            self.clear_link(walk, proposer, node, None)?;
        }
        let (known, mut allowance) = (self.trace().messages.len(), Allowance::new(2, 1));
        if self.profile.awaits_others() {
            return self.unblock(proposer, &[], &mut allowance).map(drop);
        }
        while self.unblock(proposer, &acceptors, &mut allowance)? && self.trace().messages.len() == known {}
        Ok(())
    }
}
