//! What a model is: a [`Definition`] that declares its properties, and a [`Checker`] that checks its
//! histories.
//!
//! Sequential objects implement [`Checker`] through `objects`, and lists of anomalies through [`anomalies`].
//! [`Model`] names a definition. Its variants are all that the modules here know of particular models.
//!
//! Read next: [`definition`] for the declarations, [`handle`] for the steps of a check.

pub mod analysis;
pub mod anomalies;
pub mod definition;
mod excused;
pub mod failures;
pub mod handle;
pub mod initial;
pub mod loss;
pub mod responses;
pub mod results;
pub mod settings;
pub mod variant;

pub(crate) use definition::{Definition, Inference};

use crate::proof::counterexample::{self, Context};
use crate::{
    Analysis, CheckError, Consistency, Diagnoses, KeyCounts, MalformedResponse, Model, Settings, Stats,
    Violation, Watch,
};
use history::{Event, History};
use std::ops::Range;

/// The input of a check. The history calls only the functions of the model.
#[derive(Clone, Copy)]
pub(crate) struct Task<'a> {
    pub model: Model,
    pub history: &'a History,
    pub settings: &'a Settings,
}

impl Task<'_> {
    /// An analysis with the findings of `violations`. [`Model::check`] adds the duration.
    pub fn analysis(self, algorithm: &str, keys: KeyCounts, violations: Vec<Violation>) -> Analysis {
        Analysis {
            model: self.model,
            consistency: Consistency::Linearizable,
            verdict: keys.verdict(),
            keys,
            findings: self.model.findings(&violations),
            invalid_keys: violations.iter().map(|violation| violation.key).collect(),
            violations,
            undecided: Vec::new(),
            isolation: None,
            stats: Stats {
                algorithm: algorithm.to_owned(),
                largest_key_ops: self.history.operations.len(),
                ..Stats::default()
            },
            limits: self.settings.limits,
            census: None,
        }
    }
}

/// Keys, each with a legal order of its operations as operation numbers.
pub(crate) type Orders = Vec<(u32, Vec<u32>)>;

/// Checks the histories of a model.
pub(crate) trait Checker: Sync {
    /// Decides the verdict, and explains the violations. Adds the `diagnoses` that say more than their codes.
    fn check(&self, task: Task<'_>, watch: &Watch, diagnoses: &mut Diagnoses)
    -> Result<Analysis, CheckError>;

    /// The responses that no operation of the model can return.
    fn malformed_responses(&self, task: Task<'_>) -> Result<Vec<MalformedResponse>, CheckError>;

    /// Whether the model can parse all operations; see [`Inference::ByOperations`].
    fn accepts(&self, _task: Task<'_>) -> bool {
        false
    }

    /// The legal orders of those `keys` that have one.
    fn legal_orders(&self, _task: Task<'_>, _keys: Range<u32>) -> Result<Orders, CheckError> {
        Ok(Vec::new())
    }

    /// A small history that has the violation.
    fn counterexample(&self, task: Task<'_>, violation: &Violation) -> Result<Vec<Event>, CheckError> {
        Ok(core_events(task.history, violation))
    }
}

/// The counterexample of a violation that needs no operations outside its core.
pub(crate) fn core_events(history: &History, violation: &Violation) -> Vec<Event> {
    counterexample::events(history, violation, &Context::default(), &|_| None)
}
