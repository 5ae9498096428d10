//! Carries out moves.

use super::moves::{Check, Move, Talk, Until};
use crate::fill::fill;
use crate::liveness::{self, KnownSymptoms, Rigour, Service};
use crate::reigns::known_reigns;
use crate::search::log::recognise::{Pace, Victory};
use crate::search::{End, Played};
use crate::stepper::Stepper;
use crate::trace::{Action, Operation, Trace};

/// The most steps that a player performs.
const STEPS_MAX: usize = 900;
/// Steps that only concern background messages do not count, up to this total.
const STEPS_WITH_BACKGROUND_MAX: usize = 3 * STEPS_MAX;

pub(crate) struct Player<'a> {
    stepper: &'a mut dyn Stepper,
    /// For each node, the first step whose messages are fresh.
    pub(crate) began: Vec<usize>,
    pub(crate) standings: Vec<Standing>,
    pub(crate) duplicates: bool,
    pub(crate) pace: Pace,
    /// For each message of the trace, whether it is background.
    pub(crate) background: Vec<bool>,
    /// The length of the last [`Player::wait`].
    pub(crate) waited_ms: u64,
    /// The number of steps after which the round is over.
    pub(crate) steps_max: usize,
    pub(crate) rigour: Rigour,
    pub(crate) known_symptoms: KnownSymptoms,
    /// For each leader that may still need [`Player::establish`], the nodes with which it has won.
    unconfirmed: Vec<Option<Vec<usize>>>,
    victories: usize,
}

/// What a node probably believes about the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    WithoutLeader,
    /// The node has heard a leader since it last timed out. It may refuse to vote.
    Following,
    Leading,
}

impl<'a> Player<'a> {
    pub(crate) fn new(stepper: &'a mut dyn Stepper, pace: Pace) -> Player<'a> {
        let trace = stepper.trace();
        Player {
            began: vec![0; trace.nodes.len()],
            standings: vec![Standing::WithoutLeader; trace.nodes.len()],
            duplicates: false,
            background: vec![false; trace.messages.len()],
            waited_ms: 0,
            pace,
            steps_max: trace.steps.len() + STEPS_MAX,
            rigour: Rigour::CONFIRMED,
            known_symptoms: KnownSymptoms::default(),
            unconfirmed: vec![None; trace.nodes.len()],
            victories: 0,
            stepper,
        }
    }

    /// Takes over a round whose steps so far another player or a step file has chosen.
    pub(crate) fn resume(stepper: &'a mut dyn Stepper, pace: Pace) -> Player<'a> {
        let mut player = Player::new(stepper, pace);
        player.flag_background();
        for reign in known_reigns(player.trace(), &player.background) {
            for node in 0..player.standings.len() {
                if reign.voters.contains(&node) || player.standings[node] == Standing::WithoutLeader {
                    player.standings[node] = Standing::Following;
                }
            }
            player.standings[reign.leader] = Standing::Leading;
            player.began[reign.leader] = reign.campaign;
        }
        player
    }

    pub(crate) fn trace(&self) -> &Trace {
        self.stepper.trace()
    }

    /// The index of the next step.
    pub(crate) fn now(&self) -> usize {
        self.trace().steps.len()
    }

    /// Carries out a move. Returns the result of an election.
    pub(crate) fn play(&mut self, next: Move) -> Played<Option<Victory>> {
        match next {
            Move::Elect(election) => {
                let victory = self.elect(&election)?;
                if let Some(victory) = victory {
                    self.unconfirmed[victory.leader] = self.pace.serves_late.then_some(election.group);
                    self.victories += 1;
                }
                return Ok(victory);
            }
            Move::Form(write) => drop(self.form(&Vec::from_iter(0..self.began.len()), &write)?),
            Move::Watch(group) => self.watch(&group)?,
            Move::Isolate(leader) => self.isolate(leader)?,
            Move::Campaign(node) => self.time_out(node)?,
            Move::Heartbeat(node) => {
                self.unblock(&[node])?;
                self.wait(node, self.pace.heartbeat_limit_ms())?;
            }
            Move::Wait(node, limit_ms) => self.wait(node, limit_ms)?,
            Move::Run(nodes, limit_ms) => {
                self.standings.fill(Standing::WithoutLeader);
                self.pass_background(&nodes)?;
                if !self.unblock(&nodes)? {
                    self.wait_together(&nodes, limit_ms)?;
                }
            }
            Move::Call(node, operation) => {
                self.call(node, &operation)?;
                if self.is_refused() && self.establish(node)? {
                    self.call(node, &operation)?;
                }
            }
            Move::Fill {
                nodes,
                key,
                count,
                per_key,
            } => {
                self.establish(nodes[0])?;
                self.check()?;
                fill(self.stepper, &nodes, key, count, per_key)?;
                self.flag_background();
                for &peer in &nodes[1..] {
                    self.standings[peer] = Standing::Following;
                }
            }
            Move::Operate(node, request) => {
                self.check()?;
                self.stepper.perform(Action::Operate { node, request })?;
                self.flag_background();
                self.let_poll(node)?;
            }
            Move::Talk(talk) => self.talk(&talk)?,
            Move::Withhold { leader, peer } => self.withhold(leader, peer)?,
            Move::Exchange { from, to, age, hops } => self.exchange(from, to, age, hops)?,
            Move::AbandonAll => self.began = vec![self.now(); self.began.len()],
            Move::Abandon(leader) => self.began[leader] = self.now(),
            Move::LateResponses(node) => self.deliver_late_responses(node)?,
            Move::Disconnect(nodes) => self.disconnect(&nodes)?,
            Move::Crash(node, kind) => {
                self.standings[node] = Standing::WithoutLeader;
                self.step(Action::Crash { node, kind })?;
            }
            Move::Hold(node, place) => {
                self.check()?;
                self.stepper.perform(Action::Hold { node, place })?;
                self.flag_background();
            }
            Move::Complete(node) if self.trace().open_hold(node).is_none() => {}
            Move::Complete(node) => self.step(Action::Complete { node })?,
            Move::Duplicates(duplicates) => self.duplicates = duplicates,
            Move::Flush => self.deliver_within(&Vec::from_iter(0..self.began.len()))?,
        }
        Ok(None)
    }

    /// Lets the voters respond to a new leader that does not serve before that. Returns whether the node is such a leader.
    fn establish(&mut self, node: usize) -> Played<bool> {
        let Some(mut peers) = self.unconfirmed[node]
            .take()
            .filter(|_| self.uses("late-service"))
        else {
            return Ok(false);
        };
        // Plans expect that any node can succeed the first leader, so no node may miss its first entry.
        if self.victories == 1 {
            peers.extend(0..self.began.len());
        }
        peers.retain(|&peer| peer != node);
        if peers
            .iter()
            .any(|&peer| self.next_fresh(node, &[peer], false).is_none())
        {
            self.wait(node, self.pace.heartbeat_limit_ms())?;
        }
        self.talk(&Talk::new(node, &peers, Until::Silence)).map(|()| true)
    }

    /// Plays a liveness check.
    pub(crate) fn serve(&mut self, check: Check) -> Played<Service> {
        self.check()?;
        let (nodes, write, mut rigour) = (&check.nodes, Some(check.write), self.rigour);
        rigour.converges = check.converges;
        let known = &self.known_symptoms;
        let service = liveness::check(self.stepper, nodes, check.span_ms, write, rigour, known)?;
        self.flag_background();
        if let Some(server) = service.prompt_server() {
            self.began[server] = self.now();
            for &node in nodes {
                self.standings[node] = if node == server {
                    Standing::Leading
                } else {
                    Standing::Following
                };
            }
        }
        Ok(service)
    }

    pub(super) fn uses(&self, part: &str) -> bool {
        self.stepper.options().uses(part)
    }

    pub(crate) fn stepper(&self) -> &dyn Stepper {
        self.stepper
    }

    pub(crate) fn step(&mut self, action: Action) -> Played {
        self.check()?;
        self.stepper.perform(action.clone())?;
        self.flag_background();
        self.check()?;
        match action {
            Action::Deliver { message } if self.background[message] => {
                self.excuse_step();
                Ok(())
            }
            Action::Deliver { message } => self.let_react(message),
            _ => Ok(()),
        }
    }

    pub(crate) fn call(&mut self, node: usize, operation: &Operation) -> Played {
        let options = self.stepper.options();
        let store = options.store.as_ref().expect("a log has a store");
        let operation = store.renewed(self.trace(), operation, options.may_retry);
        self.step(Action::Call { node, operation })?;
        self.let_accept_call(node)
    }

    pub(crate) fn flag_background(&mut self) {
        self.pace
            .background
            .flag(self.stepper.trace(), &mut self.background);
    }

    pub(super) fn excuse_step(&mut self) {
        self.steps_max += usize::from(self.steps_max < STEPS_WITH_BACKGROUND_MAX);
    }

    /// Whether a message was sent or a call ended in the last step.
    pub(crate) fn has_output(&self) -> bool {
        let (trace, step) = (self.trace(), self.now() - 1);
        let actor = trace.actor(step);
        let mut sent = self.sent_in(step);
        // Messages from the start of the nodes count as sent in the first step.
        sent.any(|message| Some(message.from) == actor)
            || trace.calls.iter().any(|call| call.ended == Some(step))
            || trace.operator_calls.iter().any(|call| call.ended == Some(step))
    }

    /// Returns the node whose timers fired last.
    pub(super) fn wait_together(&mut self, nodes: &[usize], limit_ms: u64) -> Played<usize> {
        self.step(Action::wait_among(nodes, limit_ms))?;
        Ok(self.trace().actor(self.now() - 1).expect("a wait names its node"))
    }

    fn check(&self) -> Played {
        if self.trace().has_finding() || self.now() >= self.steps_max {
            Err(End::Over)
        } else {
            Ok(())
        }
    }

    /// Whether the last call has ended in its first step, without success.
    pub(crate) fn is_refused(&self) -> bool {
        let trace = self.trace();
        let last = trace.calls.last();
        last.is_some_and(|call| {
            !call.is_ok()
                && call
                    .ended
                    .is_some_and(|end| trace.input_step(end) == call.started)
        })
    }
}
