//! The steps of a check, from a [`Job`] to its analysis.

use super::job::Job;
use super::{initial, keys, weaker};
use crate::{Analysis, CheckError, Consistency, Diagnoses};

/// Decides the verdict, and explains the violations.
pub(crate) fn analyse(job: &Job<'_>, diagnoses: &mut Diagnoses) -> Result<Analysis, CheckError> {
    let (objects, operations) = (job.history.keys.len(), job.history.operations.len());
    job.watch.begin(objects, operations, &job.settings.limits);
    let mut analysis = match job.consistency() {
        Consistency::Linearizable => keys::decide(job, diagnoses)?,
        _ => job
            .check
            .validate()
            .and_then(|()| weaker::decide(job, diagnoses))?,
    };
    diagnoses.unwritten_initial = initial::suggest(job, &mut analysis.violations);
    // The summary calls an element lost if the last reads lack it, but the sequential models allow stale reads.
    if analysis.consistency.is_compositional() {
        analysis.census = job.check.element_summary(diagnoses);
    }
    Ok(analysis)
}
