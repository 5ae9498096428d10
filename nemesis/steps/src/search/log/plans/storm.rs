//! A storm: random faults under continuous requests, with no belief about who leads.
//!
//! The other plans address the supposed leader, between whole exchanges. In a storm, messages arrive on the open links and
//! timers fire in their order, while any node that may be serving gets a request at any moment. After a random number of
//! steps, one fault changes.

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::search::Played;
use crate::search::log::execute::Move;
use crate::search::log::round::{FILL_KEYS, Round, others};
use crate::trace::MemberStep::{Add, Confirm, Join, Remove};
use crate::trace::{Call, Fate};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Request {
    Write,
    Fill,
    Read,
    Retry,
    Snapshot,
    Transfer,
    ChangeMembers,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    IsolateServer,
    IsolateAny,
    Heal,
    FlipLink,
    Restart,
    Deafen,
}

/// The usual weights. A storm multiplies all but the first of each list by one of the factors.
const REQUESTS: [(Request, f64); 7] = [
    (Request::Write, 8.0),
    (Request::Fill, 0.5),
    (Request::Read, 2.0),
    (Request::Retry, 1.5),
    (Request::Snapshot, 1.5),
    (Request::Transfer, 0.7),
    (Request::ChangeMembers, 2.5),
];
const FAULTS: [(Fault, f64); 6] = [
    (Fault::IsolateServer, 4.0),
    (Fault::IsolateAny, 3.0),
    (Fault::Heal, 2.0),
    (Fault::FlipLink, 2.0),
    (Fault::Restart, 3.0),
    (Fault::Deafen, 1.0),
];
const FACTORS: [f64; 4] = [0.0, 1.0, 1.0, 3.0];

// A storm draws one value of each list.
const STEPS: [usize; 3] = [150, 300, 500];
/// The chance that a message overtakes the older messages of other connections.
const DISORDERS: [f64; 3] = [0.0, 0.3, 1.0];
/// The chance that a link loses its messages when a partition ends.
const LOSSES: [f64; 3] = [0.1, 0.5, 0.9];
/// The chance that the operator asks for a removal while a replacement is unfinished.
const HASTES: [f64; 3] = [0.0, 0.05, 0.5];

// So does each stretch between two faults.
const STRETCH_STEPS_MAX: [usize; 3] = [8, 40, 80];
/// The chance of a request instead of a timer, and the chance that either comes before the next message.
const LOADS: [f64; 3] = [0.2, 0.6, 0.9];
const OVERLAPS: [f64; 3] = [0.02, 0.1, 0.3];

/// The chances that the isolated nodes are also paused, and that a fault closely follows a transfer or a membership change.
const PAUSE: f64 = 0.3;
const EARLY_FAULT: f64 = 0.3;
const EARLY_FAULT_STEPS_MAX: usize = 6;
/// A longer backlog is mostly lost, because its delivery is expensive.
const BACKLOG_MAX: usize = 6;
const BACKLOG_LOSS: f64 = 0.9;
/// One storm in this many has a large fill, which passes most thresholds for snapshots.
const LARGE_FILL_PERIOD: usize = 4;
/// The chance that a request is a fill, while such a storm still lacks its large fill.
const LARGE_FILL: f64 = 0.1;
/// The checker's work grows quickly with the open calls.
const OPEN_CALLS_MAX: usize = 10;

struct Storm<'a, 'b> {
    round: &'b mut Round<'a>,
    nodes: Vec<usize>,
    requests: [(Request, f64); 7],
    faults: [(Fault, f64); 6],
    disorder: f64,
    loss: f64,
    haste: f64,
    /// The links that deliver nothing, and the nodes whose timers fire.
    cut: Vec<(usize, usize)>,
    awake: Vec<usize>,
    /// For each node, whether it has sent something unasked since it last refused a call.
    may_serve: Vec<bool>,
    /// The messages that can still arrive, and the number of messages that have been sorted into that list.
    held: Vec<usize>,
    known: usize,
}

pub(super) fn play(round: &mut Round<'_>) -> Played {
    let steps = round.draw(&STEPS);
    let end = round.player.now() + steps;
    round.player.steps_max += steps;
    round.faults.large_fill = round.turn % LARGE_FILL_PERIOD == 1;
    round.make(Move::Duplicates(round.faults.duplicates))?;
    let mut storm = Storm::new(round);
    while storm.round.player.now() < end {
        storm.run_stretch()?;
        storm.change_fault()?;
    }
    storm.lose_backlogs(0.0)?;
    round.make(Move::Duplicates(false))?;
    round.end_storm()
}

impl<'a, 'b> Storm<'a, 'b> {
    fn new(round: &'b mut Round<'a>) -> Self {
        let (options, mut requests, mut faults) = (round.options, REQUESTS, FAULTS);
        for (request, weight) in &mut requests[1..] {
            let is_possible = match request {
                Request::Write | Request::Fill | Request::Read => true,
                Request::Retry => options.may_retry,
                Request::Snapshot => options.requests.iter().any(|it| !it.names_member),
                Request::Transfer => options.requests.iter().any(|it| it.names_member),
                Request::ChangeMembers => !options.removable.is_empty(),
            };
            *weight *= f64::from(is_possible) * round.draw(&FACTORS);
        }
        for (_, weight) in &mut faults[1..] {
            *weight *= round.draw(&FACTORS);
        }
        let nodes = Vec::from_iter(0..round.profile.nodes);
        Storm {
            disorder: round.draw(&DISORDERS),
            loss: round.draw(&LOSSES),
            haste: round.draw(&HASTES),
            cut: Vec::new(),
            awake: nodes.clone(),
            may_serve: vec![true; nodes.len()],
            held: Vec::new(),
            known: 0,
            nodes,
            requests,
            faults,
            round,
        }
    }

    fn run_stretch(&mut self) -> Played {
        let (load, overlap) = (self.round.draw(&LOADS), self.round.draw(&OVERLAPS));
        let most = self.round.draw(&STRETCH_STEPS_MAX);
        let mut end = self.round.player.now() + self.round.rng.random_range(1..most);
        // A request that the system rules out takes no step, and must not prolong the stretch for ever.
        for _ in 0..most {
            if self.round.player.now() >= end {
                break;
            }
            self.note_messages();
            if !self.round.chance(overlap) && self.deliver()? {
                continue;
            }
            let Some(server) = self.draw_server().filter(|_| self.round.chance(load)) else {
                let limit_ms = self.round.player.pace.election_ms();
                self.round.make(Move::Run(self.awake.clone(), limit_ms))?;
                continue;
            };
            let request = if self.round.faults.large_fill && self.round.chance(LARGE_FILL) {
                Request::Fill
            } else {
                self.round.draw_weighted(&self.requests)
            };
            self.send(request, server)?;
            if matches!(request, Request::Transfer | Request::ChangeMembers) && self.round.chance(EARLY_FAULT)
            {
                end = self.round.player.now() + self.round.rng.random_range(0..EARLY_FAULT_STEPS_MAX);
            }
        }
        Ok(())
    }

    fn note_messages(&mut self) {
        let player = &self.round.player;
        let trace = player.trace();
        for index in (self.known..trace.messages.len()).filter(|&index| !player.background[index]) {
            self.held.push(index);
            self.may_serve[trace.messages[index].from] |= !trace.is_reply(index);
        }
        self.known = trace.messages.len();
        self.held
            .retain(|&index| trace.messages[index].fate == Fate::Held);
    }

    fn link(&self, index: usize) -> (usize, usize) {
        let message = &self.round.player.trace().messages[index];
        (message.from, message.to)
    }

    /// Returns whether an open link had a message.
    fn deliver(&mut self) -> Played<bool> {
        let mut open = self.held.clone();
        open.retain(|&index| !self.cut.contains(&self.link(index)));
        let Some(mut next) = open.first().copied() else {
            return Ok(false);
        };
        if self.round.chance(self.disorder) {
            let any = self.round.draw(&open);
            let messages = &self.round.player.trace().messages;
            let stream = |index: usize| Some((messages[index].from, messages[index].connection?));
            let is_ahead = |&index: &usize| stream(any).is_some() && stream(index) == stream(any);
            next = open.iter().copied().find(is_ahead).unwrap_or(any);
        }
        let (from, to) = self.link(next);
        let queue = self.round.player.held(|_, it| (it.from, it.to) == (from, to));
        // "The oldest message" keeps its meaning when shrinking removes other moves.
        let age = match queue.partition_point(|&index| index < next) {
            0 => usize::MAX,
            position => queue.len() - 1 - position,
        };
        let hops = 1;
        self.round
            .make(Move::Exchange { from, to, age, hops })
            .map(|()| true)
    }

    fn draw_server(&mut self) -> Option<usize> {
        let calls = &self.round.player.trace().calls;
        let recent = &calls[calls.len().saturating_sub(3 * OPEN_CALLS_MAX)..];
        let open = || recent.iter().filter(|it| it.ended.is_none());
        let mut servers = self.awake.clone();
        servers.retain(|&node| {
            self.may_serve[node]
                && self.round.options.proposers.contains(&node)
                && open().filter(|it| it.node == node).count() < OPEN_CALLS_MAX
        });
        servers.choose(self.round.rng).copied()
    }

    fn send(&mut self, request: Request, server: usize) -> Played {
        let round = &mut *self.round;
        let (start, any) = (round.player.trace().calls.len(), round.draw(&self.nodes));
        match request {
            Request::Write if round.player.trace().unused_key() < FILL_KEYS => round.write(server)?,
            Request::Write => {
                let key = round.rng.random_range(1..FILL_KEYS);
                round.make(Move::Call(server, round.ledger.write(round.player.trace(), key)))?;
            }
            Request::Fill => self.fill(server)?,
            Request::Read => {
                let depth = round.draw(&[1, 4, 30]);
                let keys = round.ledger.promised_since(round.player.trace(), 0);
                let key = keys[..depth.min(keys.len())].choose(round.rng).copied();
                round.read(server, key.unwrap_or(1))?;
            }
            Request::Retry => {
                round.faults.retries = true;
                round.repeat_update(server)?;
            }
            Request::Snapshot => {
                let node = round.draw(&[server, any]);
                round.maintain(node)?;
            }
            Request::Transfer if any == server => {}
            Request::Transfer => round.request_transfer(server, any)?,
            Request::ChangeMembers => self.change_members(server, any)?,
        }
        if self.round.player.trace().calls.len() > start && self.round.player.is_refused() {
            self.note_messages();
            self.may_serve[server] = false;
        }
        Ok(())
    }

    /// Many writes in one step, if the server has just served and reaches a majority.
    fn fill(&mut self, server: usize) -> Played {
        let mut group = [vec![server], others(&self.awake, server)].concat();
        group.retain(|&node| !self.cut.contains(&(server, node)) && !self.cut.contains(&(node, server)));
        if self.has_served(server) && group.len() >= self.round.majority() {
            self.round.fill_some(&group)?;
        }
        Ok(())
    }

    /// Whether the last call at a node has succeeded.
    fn has_served(&self, node: usize) -> bool {
        let calls = &self.round.player.trace().calls;
        calls.iter().rfind(|it| it.node == node).is_some_and(Call::is_ok)
    }

    /// Takes the replacement of a member further, or begins one.
    fn change_members(&mut self, server: usize, any: usize) -> Played {
        let has_served = self.has_served(server);
        let (round, nodes) = (&mut *self.round, &self.nodes);
        if !round.chance(self.haste) {
            for &node in nodes {
                for step in [Join, Add, Confirm] {
                    let trace = round.player.trace();
                    let is_due = step != Add || node != server && !trace.is_being_added(node);
                    if is_due && trace.allows(step, node) {
                        round.change(if step == Add { server } else { node }, step, node)?;
                    }
                }
            }
            // Even a refused removal makes its membership uncertain, so the operator asks a node that has just served.
            let trace = round.player.trace();
            if !has_served || nodes.iter().any(|&node| trace.may_be_no_member(node)) {
                return Ok(());
            }
        }
        let trace = round.player.trace();
        if others(nodes, any)
            .iter()
            .any(|&node| !trace.may_be_no_member(node))
        {
            round.change(server, Remove, any)?;
        }
        Ok(())
    }

    fn change_fault(&mut self) -> Played {
        let (any, fault) = (
            self.round.draw(&self.nodes),
            self.round.draw_weighted(&self.faults),
        );
        let trace = self.round.player.trace();
        let server = trace
            .calls
            .iter()
            .rfind(|it| it.is_ok())
            .map_or(any, |it| it.node);
        let last = (0..trace.steps.len()).rev().find_map(|step| trace.actor(step));
        let node = self.round.draw(&[server, any, last.unwrap_or(any)]);
        let peers = others(&self.nodes, node);
        let mut side = match fault {
            Fault::IsolateServer => vec![server],
            Fault::IsolateAny => vec![any],
            Fault::Heal => Vec::new(),
            Fault::Restart => return self.round.crash(node),
            Fault::Deafen => {
                self.cut.extend(peers.iter().map(|&peer| (peer, node)));
                return Ok(());
            }
            Fault::FlipLink => {
                let link = peers.choose(self.round.rng).map(|&peer| (node, peer));
                let was_cut = self.cut.extract_if(.., |it| Some(*it) == link).count() > 0;
                self.cut.extend(link.filter(|_| !was_cut));
                return Ok(());
            }
        };
        if fault != Fault::Heal && self.nodes.len() > 3 {
            side.push(self.round.draw(&self.nodes));
        }
        self.lose_backlogs(self.loss)?;
        self.cut = self.links();
        self.cut
            .retain(|(from, to)| side.contains(from) != side.contains(to));
        let is_paused = self.round.chance(PAUSE) && side.len() < self.nodes.len();
        self.awake.clone_from(&self.nodes);
        self.awake.retain(|node| !is_paused || !side.contains(node));
        Ok(())
    }

    fn links(&self) -> Vec<(usize, usize)> {
        let from_node = |&from: &usize| others(&self.nodes, from).into_iter().map(move |to| (from, to));
        self.nodes.iter().flat_map(from_node).collect()
    }

    /// Loses most long backlogs, and the other messages of each cut link with this chance.
    fn lose_backlogs(&mut self, loss: f64) -> Played {
        for link in self.links() {
            self.note_messages();
            let backlog = Vec::from_iter(self.held.iter().copied().filter(|&it| self.link(it) == link));
            let chance = match backlog.len() {
                0 => continue,
                1..=BACKLOG_MAX => loss * f64::from(self.cut.contains(&link)),
                _ => BACKLOG_LOSS,
            };
            if self.round.chance(chance) {
                self.held.retain(|index| !backlog.contains(index));
                self.round.lose_backlog(link.0, &[link.1])?;
            }
        }
        Ok(())
    }
}
