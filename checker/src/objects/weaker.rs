//! A weaker consistency model as the verdict of a check.
//!
//! [`crate::consistency`] gives quick answers for one object. A verdict needs more: it covers the
//! whole history, uses the limits of the check, and comes with a proof.
//!
//! Read next: `regularity`; `whole_history` for the two sequential models, with `problem` for its input,
//! `counterexample` for its violations and `verify` for its second checker;
//! `equal_times` for the use of their search in a check of linearizability.

mod counterexample;
pub mod equal_times;
mod problem;
mod regularity;
mod verify;
mod whole_history;

pub(super) use problem::Objects;

use super::job::Job;
use crate::{Analysis, CheckError, Consistency, Diagnoses};

/// Decides a consistency model that is weaker than linearizability. The model must accept all operations.
pub(super) fn decide(job: &Job<'_>, diagnoses: &mut Diagnoses) -> Result<Analysis, CheckError> {
    match job.settings.consistency {
        Consistency::Regular => regularity::decide(job, diagnoses),
        _ => whole_history::decide(job),
    }
}

#[cfg(test)]
mod tests;
