//! Converts the disk steps and crashes of a run into the words that its results store.

use nemesis::{Crash, Execution, PlannedFault};
use results::document::crash_points::{CrashPoints, DiskStep, StepCrash};

/// `None` if the faults had no crash points.
pub fn coverage(execution: &Execution) -> Option<CrashPoints> {
    if !execution
        .schedule
        .faults
        .iter()
        .any(PlannedFault::has_crash_points)
    {
        return None;
    }
    let crashes = || execution.crashes.iter();
    let steps = execution.steps.iter().map(|(step, seen)| DiskStep {
        step: step.describe(),
        seen: *seen,
        crashes: crashes().filter(|crash| crash.step == *step).count(),
    });
    let mut steps: Vec<DiskStep> = steps.collect();
    steps.sort_by_key(|step| step.seen);
    let row = |crash: &Crash| StepCrash {
        fault: crash.fault,
        node: crash.node.clone(),
        sentence: crash.describe(),
    };
    Some(CrashPoints {
        steps,
        crashes: crashes().map(row).collect(),
    })
}
