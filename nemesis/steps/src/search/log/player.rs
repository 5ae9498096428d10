//! Carries out moves, and records them.

use super::election::Victory;
use super::moves::Move;
use super::pace::Pace;
use super::simplify::PlayedMove;
use crate::fill::fill;
use crate::progress::{self, Rigour, Service};
use crate::search::{End, Played};
use crate::stepper::Stepper;
use crate::trace::{Action, Operation, Trace};

/// The most steps that a player performs.
const STEPS_MAX: usize = 900;

pub(super) struct Player<'a> {
    stepper: &'a mut dyn Stepper,
    /// For each node, the first step whose messages are fresh.
    pub(super) began: Vec<usize>,
    pub(super) standings: Vec<Standing>,
    pub(super) duplicates: bool,
    pub(super) pace: Pace,
    /// The number of steps after which the round is over.
    pub(super) steps_max: usize,
    pub(super) rigour: Rigour,
    moves: Vec<PlayedMove>,
}

/// What a node probably believes about the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    WithoutLeader,
    /// The node has heard a leader since it last timed out. It may refuse to vote.
    Following,
    Leading,
}

impl<'a> Player<'a> {
    pub(super) fn new(stepper: &'a mut dyn Stepper, pace: Pace) -> Player<'a> {
        let trace = stepper.trace();
        Player {
            began: vec![0; trace.nodes.len()],
            standings: vec![Standing::WithoutLeader; trace.nodes.len()],
            duplicates: false,
            pace,
            steps_max: trace.steps.len() + STEPS_MAX,
            rigour: Rigour::Confirmed,
            moves: Vec::new(),
            stepper,
        }
    }

    pub(super) fn trace(&self) -> &Trace {
        self.stepper.trace()
    }

    /// The index of the next step.
    pub(super) fn now(&self) -> usize {
        self.trace().steps.len()
    }

    pub(super) fn into_moves(self) -> Vec<PlayedMove> {
        self.moves
    }

    /// Carries out a move. Returns the result of an election.
    pub(super) fn play(&mut self, next: Move) -> Played<Option<Victory>> {
        self.moves.push((self.now(), next.clone()));
        match next {
            Move::Elect(election) => return self.elect(&election),
            Move::Campaign(node) => self.time_out(node)?,
            Move::Heartbeat(node) => {
                self.unblock(&[node])?;
                self.wait(node, self.pace.heartbeat_limit_ms())?;
            }
            Move::Wait(node, limit_ms) => self.wait(node, limit_ms)?,
            Move::Call(node, operation) => self.call(node, &operation)?,
            Move::Fill { nodes, key, count } => {
                self.check()?;
                fill(self.stepper, &nodes, key, count)?;
                for &peer in &nodes[1..] {
                    self.standings[peer] = Standing::Following;
                }
            }
            Move::Operate(node, request) => {
                self.check()?;
                self.stepper.operate(node, &request)?;
                self.let_poll(node)?;
            }
            Move::Talk(talk) => self.talk(&talk)?,
            Move::Withhold { leader, peer } => self.withhold(leader, peer)?,
            Move::Abandon(leader) => self.began[leader] = self.now(),
            Move::LateResponses(node) => self.deliver_late(node, true, usize::MAX)?,
            Move::LateRequests(node) => self.deliver_late(node, false, usize::MAX)?,
            Move::Disconnect(nodes) => self.disconnect(&nodes)?,
            Move::Crash(node, kind) => {
                self.standings[node] = Standing::WithoutLeader;
                self.step(Action::Crash { node, kind })?;
            }
            Move::Duplicates(duplicates) => self.duplicates = duplicates,
            Move::Stray { node, choice } => self.deliver_stray(node, choice)?,
            Move::Flush => self.deliver_within(&Vec::from_iter(0..self.began.len()))?,
            Move::Serve(nodes, span_ms, write) => drop(self.check_progress(&nodes, span_ms, write)?),
        }
        Ok(None)
    }

    /// Carries out a [`Move::Serve`].
    pub(super) fn serve(&mut self, nodes: Vec<usize>, span_ms: u64, write: Operation) -> Played<Service> {
        self.moves
            .push((self.now(), Move::Serve(nodes.clone(), span_ms, write.clone())));
        self.check_progress(&nodes, span_ms, write)
    }

    fn check_progress(&mut self, nodes: &[usize], span_ms: u64, write: Operation) -> Played<Service> {
        self.check()?;
        let service = progress::check(self.stepper, nodes, span_ms, Some(write), self.rigour)?;
        if let Service::Prompt(server) = service {
            self.began[server] = self.now();
        }
        Ok(service)
    }

    pub(super) fn stepper(&self) -> &dyn Stepper {
        self.stepper
    }

    pub(super) fn step(&mut self, action: Action) -> Played {
        self.check()?;
        self.stepper.perform(action)?;
        self.check()?;
        match action {
            Action::Deliver { message } => self.let_react(message),
            _ => Ok(()),
        }
    }

    pub(super) fn call(&mut self, node: usize, operation: &Operation) -> Played {
        self.check()?;
        self.stepper.call(node, operation)?;
        self.check()?;
        self.let_accept_call(node)
    }

    pub(super) fn last_elapsed_ms(&self) -> u64 {
        self.trace().steps.last().map_or(0, |step| step.elapsed_ms)
    }

    /// Whether a message was sent or a call ended in the last step.
    pub(super) fn has_output(&self) -> bool {
        let (trace, step) = (self.trace(), self.now() - 1);
        let actor = trace.actor(step);
        let mut sent = trace
            .messages
            .iter()
            .rev()
            .take_while(|message| message.sent == step);
        // Messages from the start of the nodes count as sent in the first step.
        sent.any(|message| Some(message.from) == actor)
            || trace.calls.iter().any(|call| call.ended == Some(step))
            || trace.operator_calls.iter().any(|call| call.ended == Some(step))
    }

    pub(super) fn wait(&mut self, node: usize, limit_ms: u64) -> Played {
        self.step(Action::Wait { node, limit_ms })
    }

    fn check(&self) -> Played {
        if self.trace().has_finding() || self.now() >= self.steps_max {
            Err(End::Over)
        } else {
            Ok(())
        }
    }

    /// Whether the last call has ended in its first step, without success.
    pub(super) fn is_refused(&self) -> bool {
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
