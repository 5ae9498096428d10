//! Performs steps on real nodes. `start` begins a round, `operate` has the steps of the operator, and `record` adds a step
//! to the trace.

mod operate;
mod record;
mod start;

use super::calls::Calls;
use super::nodes::{Nodes, SlowStart, Stuck};
use super::operator::OperatorCalls;
use super::oracle::{EarlyExit, Oracle};
use super::receipts::Receipts;
use super::stored::Storage;
use crate::client::Client;
use crate::plan::Plan;
use crate::plan::stepping::{self, Stepping, Task};
use anyhow::Result;
use cluster::network::{HoldEvents, MessageId};
use history::Note;
use nemesis::Journal;
use std::time::{Duration, Instant};
use steps::{Action, Crash, Fate, MemberStep, Message, Operation, Options, Request, Stepper, Stopped, Trace};
use tokio::sync::watch;

/// The most syncs that may precede the response of a node that is about to lose power.
const SYNCS_MAX: usize = 16;
/// A progress check that has begun may exceed the deadline by this time, because half a check proves nothing.
const CHECK_OVERTIME: Duration = Duration::from_secs(30);
/// The confirmation of a stall takes at least this much real time for each span, because the timers of client programs
/// and of the kernel are not stopped.
const REAL_TIME_PER_SPAN: Duration = Duration::from_millis(300);

pub struct ClusterStepper<'a> {
    plan: &'a Plan,
    stepping: &'a Stepping,
    nodes: Nodes<'a>,
    calls: Calls<'a>,
    operator: OperatorCalls,
    /// False once a new member has failed to start.
    can_join: bool,
    oracle: Oracle<'a>,
    options: Options,
    storage: Storage,
    /// Whether the next round begins as soon as the nodes are ready.
    starts_cold: bool,
    /// Whether a failed start may be tried again in the other way, cold or warm.
    may_change_start: bool,
    /// Whether an update has succeeded in any round.
    has_served: bool,
    /// When the clocks last jumped in the confirmation of a stall.
    last_jump: Option<Instant>,
    trace: Trace,
    /// The network's name for each message of the trace.
    ids: Vec<MessageId>,
    receipts: Receipts,
    /// The events of the current step that have been taken from the network.
    events: HoldEvents,
    rounds: u64,
    /// How long the last start of all nodes took.
    start_time: Duration,
    stop: watch::Receiver<bool>,
    /// The time after which no step begins.
    deadline: Option<Instant>,
    /// Whether the rounds repeat a finding, to shrink it.
    is_repeating: bool,
    obstacle: Option<anyhow::Error>,
    /// Whether the round has had a crash, or a reset of a connection.
    has_broken_connection: bool,
}

impl<'a> ClusterStepper<'a> {
    pub fn new(
        plan: &'a Plan,
        stepping: &'a Stepping,
        nodes: Nodes<'a>,
        calls: Calls<'a>,
        options: Options,
        stop: watch::Receiver<bool>,
    ) -> Self {
        let is_search = matches!(stepping.task, Task::Search(_));
        let starts_cold = stepping.starts_cold(nodes.have_start_order());
        let mut oracle = Oracle::new(plan, calls.spec());
        oracle.excuses_resets = is_search && !stepping::breaks_connections(&plan.config);
        oracle.excuses_early_exits = is_search && starts_cold;
        ClusterStepper {
            oracle,
            options,
            starts_cold,
            may_change_start: is_search && starts_cold,
            has_served: false,
            operator: OperatorCalls::default(),
            can_join: true,
            last_jump: None,
            storage: Storage::new(nodes.directory(), &plan.nodes),
            plan,
            stepping,
            nodes,
            calls,
            trace: Trace::default(),
            ids: Vec::new(),
            receipts: Receipts::default(),
            events: HoldEvents::default(),
            rounds: 0,
            start_time: Duration::ZERO,
            stop,
            deadline: None,
            is_repeating: false,
            obstacle: None,
            has_broken_connection: false,
        }
    }

    /// The reason why the steps have stopped, unless time or the user has stopped them.
    pub fn take_obstacle(&mut self) -> Option<anyhow::Error> {
        self.obstacle.take()
    }

    /// The reason why a stuck node has ended the round, and whether a crash or a reset came before it.
    pub fn stuck_node(&self) -> Option<(&Stuck, bool)> {
        Some((
            self.obstacle.as_ref()?.downcast_ref()?,
            self.has_broken_connection,
        ))
    }

    /// Lets further rounds begin after a stuck node, on new nodes.
    pub fn recover(&mut self) {
        (self.obstacle, self.start_time) = (None, Duration::ZERO);
    }

    /// If a node may have exited only because it could not join its cluster, lets later rounds begin with a warm-up.
    pub fn recover_from_early_exit(&mut self) -> bool {
        let is_early = self
            .obstacle
            .take_if(|obstacle| obstacle.is::<EarlyExit>())
            .is_some();
        if is_early {
            (self.starts_cold, self.oracle.excuses_early_exits) = (false, false);
        }
        is_early
    }

    /// Lets no progress check reset a connection.
    pub fn avoid_resets(&mut self) {
        self.options.may_reset = false;
    }

    /// Lets later rounds go on after a node has exited.
    pub fn tolerate_exits(&mut self) {
        self.oracle.reports_exits = false;
    }

    pub fn has_served(&self) -> bool {
        self.has_served
    }

    /// From now on, each round has the key and the seed of this round, and starts on nodes without data, as in a replay.
    pub fn begin_repetitions(&mut self, round: &Trace) {
        (self.is_repeating, self.may_change_start, self.starts_cold) = (true, false, round.starts_cold);
        (self.trace.key, self.trace.seed) = (round.key, round.seed);
        (self.oracle.reports_exits, self.oracle.excuses_early_exits) = (!round.is_violation, false);
    }

    /// Moves the deadline to this time, unless it is earlier.
    pub fn limit_deadline(&mut self, latest: Instant) {
        self.set_deadline(self.deadline.map_or(latest, |deadline| deadline.min(latest)));
    }

    /// The number of rounds that have begun.
    pub fn rounds(&self) -> u64 {
        self.rounds
    }

    pub fn set_deadline(&mut self, deadline: Instant) {
        self.deadline = Some(deadline);
        // The start of a database can take a minute.
        self.nodes.start_deadline = self.deadline.filter(|_| self.stepping.is_store);
    }

    /// Whether the user or an obstacle has ended the steps.
    pub fn has_stopped(&self) -> bool {
        *self.stop.borrow() || self.obstacle.is_some()
    }

    /// Gives up the operations that are still open.
    pub fn end_round(&mut self) {
        self.calls.end_all(&mut self.trace);
        self.operator.end_all();
    }

    pub fn into_clients(mut self) -> Result<Vec<Client>> {
        self.end_round();
        self.calls.into_clients()
    }

    fn attempt(&mut self, work: impl FnOnce(&mut Self) -> Result<()>) -> Result<(), Stopped> {
        let overtime = self
            .trace
            .progress_check
            .as_ref()
            .map_or(Duration::ZERO, |_| CHECK_OVERTIME);
        let is_late = self
            .deadline
            .is_some_and(|deadline| Instant::now() > deadline + overtime);
        if is_late || *self.stop.borrow() || self.obstacle.is_some() {
            return Err(Stopped);
        }
        work(self).map_err(|error| {
            // Nodes that have started before were only interrupted.
            self.obstacle = Some(error).filter(|error| !error.is::<SlowStart>() || self.rounds == 0);
            Stopped
        })
    }

    fn step(&mut self, action: Action) -> Result<()> {
        self.has_broken_connection |= match action {
            Action::Crash { .. } | Action::DeliverAndCutPower { .. } => true,
            Action::Drop { message } => self.trace.messages[message].connection.is_some(),
            _ => false,
        };
        self.nodes.begin_step()?;
        match action {
            Action::Propose { node, value } => {
                let is_possible = self.prepare_proposal(node)?;
                let proposal = self.calls.operation(Some(value));
                self.calls.start(&mut self.trace, node, &proposal, is_possible);
                self.resume_after_input(node)?;
            }
            Action::Read { node } => return self.start_call(node, &self.calls.operation(None), action),
            Action::Call { .. } | Action::Fill { .. } | Action::Operate { .. } => {
                unreachable!("{action:?} has its own function")
            }
            Action::Deliver { message } => return self.deliver(message).and_then(|()| self.record(action)),
            Action::Duplicate { message } => self.duplicate(message),
            Action::Drop { message } => {
                self.nodes.network.lose(self.ids[message]);
                self.nodes.resume(self.trace.messages[message].from);
            }
            Action::Wait { node, limit_ms } => {
                let has_responded = || self.calls.has_response() || self.operator.has_response();
                self.nodes
                    .wait(&[node], Duration::from_millis(limit_ms), has_responded)?;
                return self.record(action);
            }
            Action::Crash { node, kind } => {
                self.nodes.crash(node, kind)?;
                self.restart(node)?;
            }
            Action::DeliverAndCutPower { message } => self.deliver_and_cut_power(message)?,
        }
        self.nodes.settle()?;
        self.record(action)
    }

    fn start_call(&mut self, node: usize, operation: &Operation, action: Action) -> Result<()> {
        self.calls.start(&mut self.trace, node, operation, true);
        self.resume_after_input(node)?;
        self.nodes.settle()?;
        self.record(action)
    }

    /// The turn of a node that spins begins only when its input has arrived.
    fn resume_after_input(&self, node: usize) -> Result<()> {
        if self.nodes.is_paused(node) {
            self.nodes.settle()?;
            self.nodes.resume(node);
        }
        Ok(())
    }

    /// Makes room for a proposal that starts its node, and returns whether the node can propose. A running process
    /// is replaced only if no message to it or from it has arrived. The other nodes then cannot tell that it ever ran.
    fn prepare_proposal(&mut self, node: usize) -> Result<bool> {
        if !self.plan.operations.start_nodes() || !self.plan.layout[node].serves("propose") {
            return Ok(true);
        }
        let has_arrived = |message: &Message| {
            [message.from, message.to].contains(&node) && matches!(message.fate, Fate::Delivered(_))
        };
        let has_state = !self.nodes.runs_only_to_propose(node) && self.trace.messages.iter().any(has_arrived);
        if has_state || self.has_proposed(node) {
            return Ok(false);
        }
        self.nodes.crash(node, Crash::Kill)?;
        self.events = self.nodes.take_events();
        let early = self
            .events
            .sent
            .iter()
            .filter(|sent| sent.from == node)
            .map(|sent| &sent.id);
        let known = self.trace.messages.iter().zip(&self.ids);
        let known = known.filter(|(message, _)| (message.from, message.fate) == (node, Fate::Held));
        for id in known.map(|(_, id)| id).chain(early) {
            self.nodes.network.lose(*id);
        }
        Ok(true)
    }

    fn has_proposed(&self, node: usize) -> bool {
        let mut calls = self.trace.calls.iter();
        calls.any(|call| call.node == node && call.argument.is_some())
    }

    /// Delivers a message and its receipt, and waits until the nodes are idle.
    fn deliver(&mut self, message: usize) -> Result<()> {
        self.nodes.network.deliver_alone(self.ids[message]);
        self.resume_after_input(self.trace.messages[message].to)?;
        self.trace.messages[message].fate = Fate::Delivered(self.trace.steps.len());
        self.nodes.settle()?;
        self.events = self.nodes.take_events();
        if let Some(receipt) = self
            .receipts
            .take(&self.trace.messages[message], &mut self.events.sent)
        {
            self.nodes.deliver(receipt.id, receipt.to);
            self.nodes.settle()?;
        }
        Ok(())
    }

    /// Lets the receiver's syncs complete until it has sent something, and cuts its power before the next sync.
    fn deliver_and_cut_power(&mut self, message: usize) -> Result<()> {
        let node = self.trace.messages[message].to;
        let mut frozen = self.nodes.freeze_before_sync(node)?;
        self.deliver(message)?;
        for _ in 0..SYNCS_MAX {
            let has_sent = self
                .events
                .sent
                .iter()
                .any(|sent| sent.from == node && sent.to != node)
                || self.nodes.network.has_sent(node)
                || self.calls.has_response();
            if has_sent || frozen.hit().is_none() {
                break;
            }
            // The new breakpoint exists before the old one releases its sync.
            frozen = self.nodes.freeze_before_sync(node)?;
            self.nodes.settle()?;
        }
        self.nodes.crash(node, Crash::PowerFailure)?;
        drop(frozen);
        self.restart(node)
    }

    fn duplicate(&mut self, message: usize) {
        if let Some(id) = self.nodes.network.duplicate(self.ids[message]) {
            self.ids.push(id);
            self.trace.messages.push(Message {
                sent: self.trace.steps.len(),
                copy_of: Some(message),
                ..self.trace.messages[message].clone()
            });
        }
    }

    fn restart(&mut self, node: usize) -> Result<()> {
        let is_retired = self.trace.allows(MemberStep::Join, node);
        if is_retired || self.nodes.runs_only_to_propose(node) && !self.has_proposed(node) {
            return Ok(());
        }
        if let Some(status) = self.nodes.restart(node)? {
            let (recorder, node) = (&self.calls.spec().recorder, self.plan.nodes[node].clone());
            // The cluster reports only some kinds of failed start as exits.
            self.nodes.settle()?;
            let mut exits = recorder.take_exits();
            exits.retain(|(other, _)| *other != node);
            for (node, status) in exits.into_iter().chain([(node, status)]) {
                recorder.note(Note::Exit { node, status });
            }
        }
        Ok(())
    }
}

impl Stepper for ClusterStepper<'_> {
    fn begin_round(&mut self) -> Result<(), Stopped> {
        // A round that cannot begin must not seem to have the finding of the last round.
        (
            self.trace.is_violation,
            self.trace.exit,
            self.trace.progress_check,
        ) = (false, None, None);
        self.attempt(Self::begin)
    }

    fn perform(&mut self, action: Action) -> Result<(), Stopped> {
        self.attempt(|stepper| stepper.step(action))
    }

    fn call(&mut self, node: usize, operation: &Operation) -> Result<(), Stopped> {
        self.attempt(|stepper| {
            stepper.nodes.begin_step()?;
            stepper.start_call(node, operation, Action::Call { node })
        })
    }

    fn operate(&mut self, node: usize, request: &Request) -> Result<(), Stopped> {
        self.attempt(|stepper| stepper.operator_step(node, request))
    }

    fn wait_together(&mut self, nodes: &[usize], limit_ms: u64) -> Result<(), Stopped> {
        self.attempt(|stepper| {
            stepper.nodes.begin_step()?;
            let has_responded = || stepper.calls.has_response() || stepper.operator.has_response();
            let node = stepper
                .nodes
                .wait(nodes, Duration::from_millis(limit_ms), has_responded)?;
            stepper.record(Action::Wait { node, limit_ms })?;
            stepper
                .trace
                .steps
                .last_mut()
                .expect("the step was recorded")
                .waiting = nodes.to_vec();
            Ok(())
        })
    }

    fn skip_time(&mut self, ms: u64) -> Result<(), Stopped> {
        self.attempt(|stepper| {
            let since_jump = stepper.last_jump.map_or(Duration::MAX, |jump| jump.elapsed());
            std::thread::sleep(REAL_TIME_PER_SPAN.saturating_sub(since_jump));
            stepper.last_jump = Some(Instant::now());
            stepper.nodes.skip_time(Duration::from_millis(ms))
        })
    }

    fn trace_mut(&mut self) -> &mut Trace {
        &mut self.trace
    }

    fn stores_state(&self, node: usize) -> bool {
        self.storage.stores_state[node]
    }

    fn is_paused(&self, node: usize) -> bool {
        self.nodes.is_paused(node)
    }

    fn options(&self) -> &Options {
        &self.options
    }

    fn trace(&self) -> &Trace {
        &self.trace
    }
}
