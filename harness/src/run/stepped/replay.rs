//! Plays a step file. The order of a program's threads can make an execution differ from the file although the bug is still
//! there, so an execution that differs is tried again.

use super::SteppedRounds;
use super::stepper::ClusterStepper;
use crate::plan::Mode;
use std::time::{Duration, Instant};
use steps::{MISFIT_NOTE, Options, Script, Stepper, Trace, conclude};

const TRIES_MAX: usize = 3;
/// No further try begins after this time.
const TRIES_TIME: Duration = Duration::from_secs(30);

/// One execution of a step file.
struct Execution {
    trace: Trace,
    /// The number of the first step that differed from the file.
    differing_step: Option<usize>,
    misfit: Option<String>,
}

impl Execution {
    fn is_conclusive(&self) -> bool {
        self.trace.has_finding() || self.differing_step.is_none()
    }
}

impl SteppedRounds<'_> {
    /// Returns the round with a finding, or else the round that has followed the file furthest.
    pub(super) fn replay(
        &self,
        stepper: &mut ClusterStepper<'_>,
        options: &Options,
        script: &Script,
    ) -> Option<Trace> {
        self.progress.phase("steps", None);
        let start = Instant::now();
        let mut best = self.execute(stepper, options, script)?;
        for _ in 1..TRIES_MAX {
            // Without keys, state that has survived a reset would look like a violation.
            if best.is_conclusive() || self.plan.mode == Mode::Rounds || start.elapsed() > TRIES_TIME {
                break;
            }
            match self.execute(stepper, options, script) {
                Some(next) if next.is_conclusive() || next.differing_step > best.differing_step => {
                    best = next
                }
                Some(_) => {}
                None => {
                    if let Some(obstacle) = stepper.take_obstacle() {
                        tracing::warn!("cannot try the step file again: {obstacle:#}");
                    }
                    break;
                }
            }
        }
        if let Some(misfit) = &best.misfit {
            self.spec.recorder.note_extension(MISFIT_NOTE, misfit);
        }
        Some(best.trace)
    }

    fn execute(
        &self,
        stepper: &mut ClusterStepper<'_>,
        options: &Options,
        script: &Script,
    ) -> Option<Execution> {
        let mut replayed = steps::replay(script, stepper).ok()?;
        if self.needs_second_round() {
            replayed = steps::replay(script, stepper).ok()?;
        }
        let (mut trace, mut misfit) = (stepper.trace().clone(), None);
        if !trace.has_finding() {
            conclude(stepper, options).ok()?;
            if stepper.trace().has_finding() {
                trace = stepper.trace().clone();
            } else {
                misfit = replayed.misfit(script, stepper.trace());
            }
        }
        let difference = replayed.first_difference();
        trace.comparison = Some(match difference {
            Some(difference) => format!("The execution differed from the step file. {difference}"),
            None => "Every step happened as in the step file.".to_owned(),
        });
        Some(Execution {
            trace,
            differing_step: difference.map(|it| it.step),
            misfit,
        })
    }
}
