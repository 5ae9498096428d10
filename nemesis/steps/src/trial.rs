//! The replays with which shrinking tests its guesses. They are plain data, so that any cluster can play them.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::stepper::{Stepper, Stopped};

/// A round that may repeat a finding with fewer steps.
pub trait Trial: Serialize + DeserializeOwned {
    /// What shrinking needs to go on from the round.
    type Success: Serialize + DeserializeOwned;

    /// Begins a round and plays it.
    fn play(&self, stepper: &mut impl Stepper) -> TrialResult<Self>;
}

/// `None` if the round has not repeated the finding.
pub type TrialResult<T> = Result<Option<<T as Trial>::Success>, Stopped>;

/// One or more clusters of the same system. A [`Stepper`] is one cluster.
pub trait Clusters<T: Trial> {
    /// The number of trials that can run at once.
    fn count(&self) -> usize;

    /// Plays at most [`Clusters::count`] trials, and returns their results in the same order.
    fn play(&mut self, trials: Vec<T>) -> Vec<TrialResult<T>>;
}

impl<T: Trial, S: Stepper> Clusters<T> for S {
    fn count(&self) -> usize {
        1
    }

    fn play(&mut self, trials: Vec<T>) -> Vec<TrialResult<T>> {
        trials.iter().map(|trial| trial.play(self)).collect()
    }
}
