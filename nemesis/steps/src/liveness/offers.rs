//! The calls of a liveness check. Only new calls count, because a system need not retransmit for an old call.
//!
//! A refused call is repeated soon. A call without a response is repeated after a growing time, because a new call may
//! abort the work on the last call.

use std::collections::VecDeque;

use crate::stepper::{Options, Store};
use crate::trace::{Action, Call, LivenessCheck, Operation, Outcome, Trace};

/// Clients retry after each of this many first waits, and then this often in a span.
const EAGER_WAITS: usize = 6;
const RETRIES_PER_SPAN: u64 = 16;

/// The call that has to succeed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    Update,
    /// Reads begin once updates have failed for a while. A decree may refuse proposals after its decision, and an own
    /// model may refuse the updates that the search knows.
    UpdateOrRead,
    /// Updates resume once reads have failed for a while, because a new leader may first have to commit an entry.
    Read,
}

pub(super) struct Offers {
    store: Option<Store>,
    key: u64,
    /// The first update of a store. A write is repeated for as long as it has certainly had no effect.
    update: Option<Operation>,
    servers: Vec<usize>,
    readers: Vec<usize>,
    goal: Goal,
    span_ms: u64,
    first_call: usize,
    /// When each call of the check began.
    started_ms: Vec<u64>,
    /// The rest of the current pass over the nodes, each with whether it gets a read.
    pass: VecDeque<(usize, bool)>,
    next_pass_ms: u64,
    waits: usize,
}

impl Offers {
    /// `None` if none of the nodes accepts updates.
    pub(super) fn new(
        options: &Options,
        trace: &Trace,
        check: &LivenessCheck,
        update: Option<Operation>,
    ) -> Option<Offers> {
        let among =
            |all: &[usize]| Vec::from_iter(check.nodes.iter().copied().filter(|node| all.contains(node)));
        let has_registers = matches!(options.store, Some(Store::Registers { .. }));
        let new_key = options.store.as_ref().map_or(0, |store| store.new_key(trace));
        Some(Offers {
            store: options.store.clone(),
            key: update.as_ref().map_or(new_key, |update| update.key),
            update: update.filter(|_| has_registers),
            servers: Some(among(&options.proposers)).filter(|servers| !servers.is_empty())?,
            readers: among(&options.readers),
            goal: match options.store {
                Some(Store::Registers { .. } | Store::Lists) => Goal::Update,
                Some(Store::Objects { .. }) | None => Goal::UpdateOrRead,
            },
            span_ms: check.span_ms,
            first_call: trace.calls.len(),
            started_ms: Vec::new(),
            pass: VecDeque::new(),
            next_pass_ms: 0,
            waits: 0,
        })
    }

    /// Starts again with reads, after a success at `server`. Returns their function, or `None` if no read is due.
    pub(super) fn await_read(&mut self, trace: &Trace, server: usize) -> Option<String> {
        let has_read = trace.calls[self.first_call..]
            .iter()
            .any(|call| call.is_ok() && self.is_read(call));
        let store = self
            .store
            .as_ref()
            .filter(|_| !has_read && self.readers.contains(&server))?;
        self.readers.sort_by_key(|&node| node != server);
        let function = store.read(self.key).function;
        self.start_again(trace, Goal::Read);
        Some(function)
    }

    /// Starts again with updates, after a success at `server`.
    pub(super) fn keep_writing(&mut self, trace: &Trace, server: usize) {
        self.servers.sort_by_key(|&node| node != server);
        self.start_again(trace, Goal::Update);
    }

    fn start_again(&mut self, trace: &Trace, goal: Goal) {
        (self.goal, self.update, self.first_call) = (goal, None, trace.calls.len());
        (self.started_ms, self.pass, self.next_pass_ms, self.waits) = Default::default();
    }

    /// The node at which a call has succeeded.
    pub(super) fn server(&self, trace: &Trace) -> Option<usize> {
        let is_success = |call: &&Call| matches!(&call.outcome, Outcome::Ok(value) if self.store.is_some() || !value.is_null());
        trace.calls[self.first_call..]
            .iter()
            .filter(|call| self.goal != Goal::Read || self.is_read(call))
            .find(is_success)
            .map(|call| call.node)
    }

    pub(super) fn note_wait(&mut self) {
        self.waits += 1;
        if self.waits <= EAGER_WAITS {
            self.next_pass_ms = 0;
        }
    }

    /// The call that is due at this time. The caller has to perform it.
    pub(super) fn next(&mut self, trace: &Trace, now_ms: u64) -> Option<Action> {
        if self.pass.is_empty() && now_ms >= self.next_pass_ms {
            self.next_pass_ms = now_ms + self.span_ms.div_ceil(RETRIES_PER_SPAN);
            let calls = &trace.calls[self.first_call..];
            let is_late = 4 * now_ms >= self.span_ms;
            let (has_updates, has_reads) = match self.goal {
                Goal::Update => (true, false),
                Goal::UpdateOrRead => (true, is_late),
                Goal::Read => (is_late, true),
            };
            let updates = self
                .servers
                .iter()
                .filter(|_| has_updates)
                .map(|&node| (node, false));
            let reads = self
                .readers
                .iter()
                .filter(|_| has_reads)
                .map(|&node| (node, true));
            let mut pass = Vec::from_iter(updates.chain(reads));
            pass.sort_by_key(|&turn| {
                calls
                    .iter()
                    .rposition(|call| (call.node, self.is_read(call)) == turn)
            });
            self.pass = pass.into();
        }
        while let Some((node, is_read)) = self.pass.pop_front() {
            if !self.is_busy(trace, node, now_ms) {
                self.started_ms.push(now_ms);
                return Some(self.offer(trace, node, is_read));
            }
        }
        None
    }

    fn is_read(&self, call: &Call) -> bool {
        self.store
            .as_ref()
            .map_or(call.argument.is_none(), |store| store.is_read(call))
    }

    /// Whether a recent call is still open at the node. Proposers would duel, so a decree gets one call at a time.
    fn is_busy(&self, trace: &Trace, node: usize, now_ms: u64) -> bool {
        let mut calls = trace.calls[self.first_call..].iter().zip(&self.started_ms);
        calls.any(|(call, started_ms)| {
            let is_recent = now_ms < started_ms * 3 / 2 + self.span_ms / 8;
            call.ended.is_none() && is_recent && (call.node == node || self.store.is_none())
        })
    }

    fn offer(&self, trace: &Trace, node: usize, is_read: bool) -> Action {
        match &self.store {
            Some(store) if is_read => Action::Call {
                node,
                operation: store.read(self.key),
            },
            Some(store) => {
                let is_unused = trace.calls[self.first_call..]
                    .iter()
                    .all(|call| call.outcome == Outcome::Fail);
                let update = self.update.clone().filter(|_| is_unused);
                let operation = update.unwrap_or_else(|| store.write(trace, self.key));
                Action::Call { node, operation }
            }
            None if is_read => Action::Read { node },
            // The value fits in a byte, and differs from the other values of the search.
            None => Action::Propose {
                node,
                value: 105 + 10 * (trace.calls.len() % 15) as i64,
            },
        }
    }

    /// Whether calls often make a silent node send something. The client then chooses its server itself, and would
    /// need its own timeouts to find the connected nodes.
    pub(super) fn reach_silent_nodes(&self, trace: &Trace, nodes: &[usize]) -> bool {
        let calls = &trace.calls[self.first_call..];
        let is_diverted = |call: &&Call| {
            trace
                .sent_in(call.started)
                .any(|message| !nodes.contains(&message.from))
        };
        calls.iter().filter(is_diverted).count() > (calls.len() / 4).max(1)
    }
}
