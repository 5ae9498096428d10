//! The decrees in memory, and the outputs of their instances.
//!
//! A decree is loaded when an input for it arrives. It leaves memory when its state is in the table
//! and its instance is idle.

use super::flush::Deferred;
use super::{Driver, Timer};
use crate::Error;
use crate::ballot::NodeId;
use crate::bug::Bug;
use crate::instance::{Delay, Input, Instance, Outcome, Output};
use crate::message::Message;
use crate::node::peers::frame::{Dialect, Frame};
use bytes::Bytes;
use rand::RngExt;
use std::sync::Arc;
use std::time::Duration;

/// The maximum initial backoff of an overtaken proposer. It doubles with every retry.
const BACK_OFF_FIRST: Duration = Duration::from_millis(4);
const BACK_OFF_MAX: Duration = Duration::from_millis(128);

/// A decree in memory.
pub struct Decree {
    pub instance: Instance,
    /// The number of the instance's latest timer. Earlier timers are ignored.
    pub timer: u64,
    pub stored_in: StoredIn,
}

/// Where a decree's latest durable state is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum StoredIn {
    /// The table, or nowhere if there is no durable state. The decree may leave memory.
    Table,
    /// The checkpoint in progress.
    Checkpoint,
    /// Only the log.
    Log,
}

impl Driver {
    /// Handles all pending inputs, including any inputs that they produce.
    pub(super) fn handle_inputs(&mut self) {
        while let Some((name, input)) = self.inputs.pop_front() {
            if let Err(error) = self.load(&name) {
                // Without its state, the node must not send anything about this decree.
                self.metrics.stop_as_acceptor(&error);
                if let Input::Request(request, _) = input
                    && let Some(client) = self.clients.remove(&request)
                {
                    let _ = client.reply.send(Outcome::Failed);
                }
                continue;
            }
            let mut outputs = std::mem::take(&mut self.outputs);
            let decree = self.decrees.get_mut(&name).expect("it was just loaded");
            decree.instance.step(&self.config, input, &mut outputs);
            self.apply(&name, &mut outputs);
            self.outputs = outputs;
            let decree = &self.decrees[&name];
            if decree.stored_in == StoredIn::Table && decree.instance.is_idle() {
                self.decrees.remove(&name);
            }
        }
        self.metrics.in_memory.set(self.decrees.len() as i64);
    }

    /// Loads a decree into memory if it is not loaded yet.
    fn load(&mut self, name: &Arc<str>) -> Result<(), Error> {
        if !self.decrees.contains_key(name) {
            let state = self.storage.table.get(name)?;
            let decree = Decree {
                instance: state.map(Instance::restore).unwrap_or_default(),
                timer: 0,
                stored_in: StoredIn::Table,
            };
            self.decrees.insert(Arc::clone(name), decree);
        }
        Ok(())
    }

    /// Reads a decree's instance without loading the decree into memory.
    pub(super) fn inspect<T>(&self, name: &str, read: impl FnOnce(&Instance) -> T) -> Result<T, Error> {
        if let Some(decree) = self.decrees.get(name) {
            return Ok(read(&decree.instance));
        }
        let state = self.storage.table.get(name)?;
        Ok(read(&state.map(Instance::restore).unwrap_or_default()))
    }

    /// Applies the outputs of an instance in order. The effects after an [`Output::Persist`] are
    /// deferred until its state is durable.
    fn apply(&mut self, name: &Arc<str>, outputs: &mut Vec<Output>) {
        let mut defer = false;
        let mut persisted = None;
        for output in outputs.drain(..) {
            self.count_and_log(name, &output, persisted.as_ref());
            match output {
                Output::Persist(state) => {
                    persisted.clone_from(&state.acceptor.accepted);
                    self.record(name, &state);
                    defer = true;
                    let has_accepted = state.acceptor.accepted.is_some();
                    if has_accepted && self.config.planted.is(Bug::TellAcceptedAsLearned) {
                        self.catch_up.push(name);
                    }
                }
                Output::PersistLater(state) => {
                    self.record(name, &state);
                    self.catch_up.push(name);
                    self.metrics.decided.inc();
                }
                Output::Send(to, message) if to == self.config.id => {
                    self.send_to_self(name, message, defer);
                }
                Output::Send(to, message) => {
                    let decree = Arc::clone(name);
                    let frame = self.dialect().encode(&Frame::Paxos { decree, message });
                    self.send(to, frame, defer);
                }
                Output::Broadcast(message) => {
                    let frame = self.dialect().encode(&Frame::Paxos {
                        decree: Arc::clone(name),
                        message: message.clone(),
                    });
                    for to in self.peers.clone().names() {
                        self.send(to.clone(), frame.clone(), defer);
                    }
                    self.send_to_self(name, message, defer);
                }
                Output::Reply(request, outcome) => {
                    if let Some(client) = self.clients.remove(&request) {
                        self.run_or_defer(Deferred::Reply(client.reply, outcome), defer);
                    }
                }
                Output::SetTimer(delay) => self.set_timer(name, delay),
            }
        }
    }

    fn dialect(&self) -> Dialect {
        Dialect::new(self.format, self.config.planted)
    }

    fn send(&mut self, to: NodeId, frame: Bytes, defer: bool) {
        self.run_or_defer(Deferred::Send(to, frame), defer);
    }

    fn send_to_self(&mut self, name: &Arc<str>, message: Message, defer: bool) {
        let input = Input::Message(self.config.id.clone(), message);
        if defer {
            self.deferred.push(Deferred::Input(Arc::clone(name), input));
        } else {
            self.inputs.push_back((Arc::clone(name), input));
        }
    }

    fn set_timer(&mut self, name: &Arc<str>, delay: Delay) {
        self.last_timer += 1;
        let number = self.last_timer;
        if let Some(decree) = self.decrees.get_mut(name) {
            decree.timer = number;
        }
        self.timers
            .set(self.duration_of(delay), name, Timer::Instance { number });
    }

    fn duration_of(&self, delay: Delay) -> Duration {
        match delay {
            Delay::Resend => self.resend_after,
            Delay::BackOff { retries } => {
                let longest = BACK_OFF_FIRST.saturating_mul(1 << retries.clamp(1, 16).saturating_sub(1));
                longest
                    .min(BACK_OFF_MAX)
                    .mul_f64(rand::rng().random_range(0.1..1.0))
            }
        }
    }
}
