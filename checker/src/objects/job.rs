//! A check in progress: its input, its budget, and the choice of the consistency model that sets the verdict.

use super::check::{KeyVerdict, ObjectCheck};
use crate::model::Task;
use crate::search::groups::Groups;
use crate::{Analysis, Budget, CheckError, Consistency, KeyCounts, Model, Settings, Violation, Watch};
use history::History;
use std::ops::Range;
use std::sync::Arc;

pub(crate) struct Job<'a> {
    pub model: Model,
    pub history: &'a History,
    pub settings: &'a Settings,
    pub check: &'a dyn ObjectCheck,
    pub by_key: Groups,
    pub budget: Budget,
    pub watch: &'a Watch,
}

impl<'a> Job<'a> {
    /// Starts the clock. `check` must belong to the history of the task.
    pub fn new(task: Task<'a>, check: &'a dyn ObjectCheck, watch: &'a Watch) -> Self {
        let mut limits = task.settings.limits;
        limits.memory_bytes = limits
            .memory_bytes
            .map(|bytes| bytes - check.reserved_bytes(bytes));
        Job {
            model: task.model,
            history: task.history,
            settings: task.settings,
            check,
            budget: Budget::shared(&limits, Arc::clone(&watch.held)),
            by_key: Groups::by_key(task.history),
            watch,
        }
    }

    /// The consistency model that sets the verdict.
    pub(super) fn consistency(&self) -> Consistency {
        let wanted = Some(self.settings.consistency);
        wanted.filter(|it| self.model.supports(*it)).unwrap_or_default()
    }

    pub(super) fn keys(&self) -> Range<u32> {
        0..self.history.keys.len() as u32
    }

    /// Checks some operations of a key for linearizability. Also returns the name of the algorithm.
    pub(super) fn check_key(
        &self,
        key: u32,
        operations: &[u32],
        budget: &Budget,
    ) -> Result<(&'static str, KeyVerdict), CheckError> {
        self.check
            .check_key(key, operations, self.settings.algorithm, budget)
    }

    /// Runs `check` on the operations of a key, and reports the progress.
    pub(super) fn watched<T>(&self, key: u32, check: impl FnOnce(&[u32]) -> T) -> T {
        let (name, operations) = (|| self.history.key_name(key), self.by_key.get(key));
        self.watch.during(name, operations.len(), || check(operations))
    }

    /// Runs an attempt that may fail without harm, with enough steps for an ordinary history of `calls` calls.
    pub(super) fn attempt<T>(&self, calls: usize, run: impl FnOnce(&Budget) -> T) -> T {
        const STEPS_MIN: u64 = 2_000_000;
        const STEPS_PER_CALL: u64 = 2_000;
        let budget = self
            .budget
            .at_most_steps(STEPS_MIN + STEPS_PER_CALL * calls as u64);
        let result = run(&budget);
        self.budget.add_statistics(&budget);
        result
    }

    /// An analysis with the statistics of the searches so far.
    pub(super) fn analysis(&self, algorithm: &str, keys: KeyCounts, violations: Vec<Violation>) -> Analysis {
        let mut analysis = self.task().analysis(algorithm, keys, violations);
        let key_sizes = self.keys().map(|key| self.by_key.get(key).len());
        analysis.consistency = self.consistency();
        analysis.stats.largest_key_ops = key_sizes.max().unwrap_or(0);
        analysis.stats.peak_bytes = self.budget.peak_bytes() + self.check.held_bytes();
        analysis.stats.states = self.budget.states();
        analysis
    }

    pub(super) fn task(&self) -> Task<'a> {
        Task {
            model: self.model,
            history: self.history,
            settings: self.settings,
        }
    }
}
