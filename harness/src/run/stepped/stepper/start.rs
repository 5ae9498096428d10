//! Begins a round: on new nodes with new clients, or with a new key on nodes that start slowly.

use super::ClusterStepper;
use crate::plan::Mode;
use crate::plan::stepping::Task;
use crate::run::stepped::nodes::{SlowStart, Stuck};
use crate::run::stepped::receipts::Receipts;
use anyhow::Result;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::time::{Duration, Instant};
use steps::{Fate, Outcome, Trace};

/// A system with keys keeps its nodes if their start takes longer than this. Otherwise each round gets new nodes, as a
/// replay does: state such as a ballot counter can outlive a key, and make the replay differ.
const SLOW_START: Duration = Duration::from_secs(3);
/// The most rounds for which nodes are kept.
const ROUNDS_PER_START: u64 = 100;

impl ClusterStepper<'_> {
    pub(super) fn begin(&mut self) -> Result<()> {
        self.end_round();
        self.storage.end_round(&self.trace);
        tracing::debug!("round {} had {} steps", self.rounds, self.trace.steps.len());
        self.has_broken_connection = false;
        let has_worked = self
            .trace
            .calls
            .iter()
            .any(|call| matches!(call.outcome, Outcome::Ok(_)));
        let keeps_nodes = self.plan.mode != Mode::Rounds
            && !self.stepping.is_store
            && !self.is_repeating
            && self.start_time > SLOW_START
            && !self.rounds.is_multiple_of(ROUNDS_PER_START)
            && has_worked
            && self.nodes.are_up();
        let seed = self.trace.seed.filter(|_| keeps_nodes || self.is_repeating);
        let seed = seed.unwrap_or_else(|| self.next_seed());
        if keeps_nodes {
            // Messages of the last round must not block their connections.
            let left = self.trace.messages.iter().zip(&self.ids);
            left.filter(|(message, _)| message.fate == Fate::Held)
                .for_each(|(message, id)| self.nodes.deliver(*id, message.to));
            self.nodes.warm_up()?;
            self.oracle.begin_round()?;
        } else {
            let began = Instant::now();
            self.start_nodes(seed)?;
            self.start_time = began.elapsed();
        }
        if let Some(decrees) = self
            .calls
            .spec()
            .decrees
            .as_ref()
            .filter(|_| self.plan.mode == Mode::Rounds && self.rounds > 0)
        {
            decrees.next_round();
        }
        self.rounds += 1;
        // With a single value per round, the second round shows whether a node remembers the first.
        let is_probe = self.plan.mode == Mode::Rounds
            && self.rounds <= 2
            && matches!(self.stepping.task, Task::Search(_));
        self.calls
            .begin_round((is_probe && !self.is_repeating).then_some(self.rounds));
        self.trace = Trace {
            nodes: self.plan.nodes.clone(),
            seed: Some(seed),
            starts_cold: self.starts_cold,
            key: if self.is_repeating {
                self.trace.key
            } else {
                self.stepping.key(self.rounds)
            },
            ..Trace::default()
        };
        self.storage.begin_round();
        self.ids.clear();
        self.receipts = Receipts::default();
        self.nodes.take_log();
        self.nodes.take_elapsed();
        Ok(())
    }

    /// Some nodes cannot start while their messages are held. Others exit in a warm-up, where no step would show why.
    fn start_nodes(&mut self, seed: u64) -> Result<()> {
        self.calls.forget_nodes()?;
        self.nodes.reset(seed)?;
        self.calls.spec().recorder.take_exits();
        match self
            .nodes
            .start_all(self.starts_cold)
            .and_then(|()| self.oracle.begin_round())
        {
            Err(error) if self.may_change_start && !error.is::<SlowStart>() && !error.is::<Stuck>() => {
                (self.may_change_start, self.oracle.excuses_early_exits) = (false, false);
                self.starts_cold = !self.starts_cold;
                self.start_nodes(seed).map_err(|_| error)
            }
            started => started,
        }
    }

    /// The seed of the step file, or a seed of the next round. It is small enough for any reader of JSON.
    fn next_seed(&self) -> u64 {
        let mut random = ChaCha8Rng::seed_from_u64(self.plan.seed);
        random.set_stream(self.rounds);
        match &self.stepping.task {
            Task::Search(_) => random.next_u64() >> 16,
            // The steps of a file without a seed may need luck, which each replay should try anew.
            Task::Replay(script) => script.seed().unwrap_or_else(|| rand::random::<u64>() >> 16),
        }
    }
}
