//! Lets a store recover at the end of a round, so that a read shows its final state.
//!
//! All messages arrive in order, and all timers fire. Only a node that then acknowledges an update is read, because a
//! removed or lagging node may rightly have an old state.

use crate::stepper::{Stepper, Stopped, Store};
use crate::trace::{Action, Fate, Operation, Trace};

/// The time on the nodes' clocks before each attempt, and for each response.
const PAUSE_MS: u64 = 1_000;
/// The number of attempts, which allows for several elections.
const ATTEMPTS_MAX: usize = 20;
/// A pause ends after this many steps, because nodes may exchange messages without end.
const PAUSE_STEPS_MAX: usize = 400;

/// A run without faults that continues the current round.
#[derive(Debug)]
pub struct Recovery {
    store: Store,
    /// The nodes, in the order in which their overdue timers fire.
    order: Vec<usize>,
    /// No earlier message is held.
    oldest: usize,
}

impl Recovery {
    /// `None` for a decree, whose violations need no further evidence.
    pub fn new(stepper: &dyn Stepper) -> Option<Recovery> {
        Some(Recovery {
            store: stepper.options().store.clone()?,
            order: (0..stepper.trace().nodes.len()).collect(),
            oldest: 0,
        })
    }

    /// Runs until some nodes acknowledge an update of another key than the violated one, and returns these nodes.
    pub fn find_servers(&mut self, stepper: &mut dyn Stepper) -> Result<Vec<usize>, Stopped> {
        let key = u64::from(stepper.trace().violated_key == 0);
        let (nodes, store) = (stepper.options().proposers.clone(), self.store.clone());
        // The round has its finding already.
        for node in 0..self.order.len() {
            if stepper.trace().open_hold(node).is_some() {
                stepper.perform(Action::Complete { node })?;
            }
        }
        for _ in 0..ATTEMPTS_MAX {
            self.run_until(stepper, |_| false)?;
            let servers = self.call(stepper, &nodes, |trace| store.write(trace, key))?;
            if !servers.is_empty() {
                return Ok(servers);
            }
        }
        Err(Stopped)
    }

    /// Reads the key with this offset at some nodes.
    pub fn read(&mut self, stepper: &mut dyn Stepper, nodes: &[usize], key: u64) -> Result<(), Stopped> {
        // A follower may learn only from the next heartbeat that its entries are committed.
        self.run_until(stepper, |_| false)?;
        let read = self.store.read(key);
        self.call(stepper, nodes, |_| read.clone()).map(drop)
    }

    /// Calls each node, and returns the nodes whose calls succeed.
    fn call(
        &mut self,
        stepper: &mut dyn Stepper,
        nodes: &[usize],
        operation: impl Fn(&Trace) -> Operation,
    ) -> Result<Vec<usize>, Stopped> {
        let first = stepper.trace().calls.len();
        for &node in nodes {
            let operation = operation(stepper.trace());
            stepper.perform(Action::Call { node, operation })?;
        }
        self.run_until(stepper, |trace| {
            trace.calls[first..].iter().all(|call| call.ended.is_some())
        })?;
        let successes = stepper.trace().calls[first..].iter().filter(|call| call.is_ok());
        Ok(successes.map(|call| call.node).collect())
    }

    /// Runs for at most one pause.
    fn run_until(
        &mut self,
        stepper: &mut dyn Stepper,
        is_done: impl Fn(&Trace) -> bool,
    ) -> Result<(), Stopped> {
        let mut left_ms = PAUSE_MS;
        for _ in 0..PAUSE_STEPS_MAX {
            let messages = &stepper.trace().messages;
            self.oldest += messages[self.oldest..]
                .iter()
                .take_while(|it| it.fate != Fate::Held)
                .count();
            if self.oldest < messages.len() {
                stepper.perform(Action::Deliver { message: self.oldest })?;
            } else if left_ms == 0 || is_done(stepper.trace()) {
                break;
            } else {
                stepper.perform(Action::wait_among(&self.order, left_ms))?;
                let (trace, step) = (stepper.trace(), stepper.trace().steps.len() - 1);
                left_ms = left_ms.saturating_sub(trace.steps[step].elapsed_ms);
                self.order.sort_by_key(|&node| Some(node) == trace.actor(step));
            }
        }
        Ok(())
    }
}
