//! Makes the round of a finding small, by replaying it with fewer steps.
//!
//! A replay can take more than a second, so each try counts: `cuts` guesses from the `causes` which steps are
//! needless, and `odds` combines those guesses. A replay skips the steps that have become impossible, so its trace
//! can be shorter than the try, and that trace is the base of the next try. Afterwards, `anomalies` tests
//! which late messages and duplicates the result needs.

mod anomalies;
mod causes;
mod cuts;
mod odds;

pub use anomalies::{anomalies, test_anomalies};
pub(crate) use cuts::{Cut, Kind};
pub(crate) use odds::Odds;

use crate::replay::{replay, replay_changed};
use crate::script::{Handling, Instruction, Script};
use crate::stepper::Stepper;
use crate::trace::{Action, Crash, Trace};

/// The number of replays that a result has to pass.
const CONFIRMATIONS: usize = 3;
/// The replays that a shrunk stall gets, because the order of threads can end a stall by chance.
const STALL_TRIES: usize = 2;
/// The most earlier results that may replace an unreliable result.
const FALLBACKS_MAX: usize = 3;

/// Returns the smallest round with the finding of `trace`, when nothing more can be removed or the stepper has stopped.
/// A stall in a smaller round still needs [`confirm_stall`].
pub fn shrink(trace: &Trace, stepper: &mut impl Stepper) -> Trace {
    shrink_and_report(trace, stepper, |_| {})
}

/// Like [`shrink`], and calls `report` with each smaller round.
pub fn shrink_and_report(trace: &Trace, stepper: &mut impl Stepper, report: impl Fn(&Trace)) -> Trace {
    let mut best = trace.clone();
    let mut larger = Vec::new();
    let mut odds = Odds::new(best.lead_up() + 1);
    loop {
        let cuts = odds.choose(cuts::propose(&best.before_check()));
        if cuts.is_empty() {
            return confirm(best, larger, stepper);
        }
        let script = apply(&cuts, &best);
        let Ok(replayed) = replay_changed(&script, &changed_nodes(&cuts, &best), stepper) else {
            return Trace {
                is_partly_shrunk: true,
                ..best
            };
        };
        if stepper.trace().repeats(trace) && size(stepper.trace()) < size(&best) {
            larger.push(std::mem::replace(&mut best, stepper.trace().clone()));
            report(&best);
            odds.record_success(
                replayed
                    .origins
                    .iter()
                    .map(|&position| script.steps[position].number - 1),
            );
        } else {
            odds.record_failure(&cuts);
        }
    }
}

/// Replays a shrunk stall with the whole progress check. `None` if the nodes were only slow, or the time is up.
pub fn confirm_stall(trace: &Trace, stepper: &mut impl Stepper) -> Option<Trace> {
    if trace
        .progress_check
        .as_ref()
        .is_none_or(|check| check.confirms_from.is_some())
    {
        return Some(trace.clone());
    }
    for _ in 0..STALL_TRIES {
        replay(&Script::from_trace(trace), stepper).ok()?;
        if stepper.trace().repeats(trace) {
            return Some(stepper.trace().clone());
        }
    }
    None
}

/// Returns the smallest trace that replays reliably. A cut can have succeeded by luck, such as a short back-off.
/// `larger` has the earlier results, the smallest last. If no trace passes in time, returns `best`.
fn confirm(best: Trace, larger: Vec<Trace>, stepper: &mut impl Stepper) -> Trace {
    'candidates: for candidate in std::iter::once(&best).chain(larger.iter().rev().take(FALLBACKS_MAX)) {
        let script = Script::from_trace(candidate);
        for _ in 0..CONFIRMATIONS {
            if replay_changed(&script, &[], stepper).is_err() {
                break 'candidates;
            } else if !stepper.trace().repeats(candidate) {
                continue 'candidates;
            }
        }
        return candidate.clone();
    }
    best
}

fn apply(cuts: &[Cut], trace: &Trace) -> Script {
    let mut script = Script::from_trace(trace);
    let mut removed = Vec::new();
    for cut in cuts {
        let softens = match (cut.kind, &mut script.steps[cut.subject].instruction) {
            (Kind::Soften, Instruction::Crash { kind, .. }) => {
                *kind = Crash::Kill;
                true
            }
            (Kind::Soften, Instruction::Fill { count, .. }) => {
                *count = cuts::SMALL_FILL;
                true
            }
            (Kind::Soften | Kind::Restart, Instruction::Handle(handling, _)) => {
                *handling = Handling::Deliver;
                true
            }
            _ => false,
        };
        removed.extend(
            cut.steps
                .iter()
                .copied()
                .filter(|&step| !softens || step != cut.subject),
        );
    }
    script.steps.retain(|step| !removed.contains(&(step.number - 1)));
    script
}

/// The nodes that notice the cuts directly.
fn changed_nodes(cuts: &[Cut], trace: &Trace) -> Vec<usize> {
    let nodes = |&step: &usize| match trace.steps[step].action {
        Action::Drop { message } => [trace.messages[message].from, trace.messages[message].to],
        Action::Duplicate { message } => [trace.messages[message].to; 2],
        _ => [trace.actor(step).expect("in all other steps, a node acts"); 2],
    };
    cuts.iter().flat_map(|cut| &cut.steps).flat_map(nodes).collect()
}

/// The effort of understanding a trace. A power failure counts extra, because it suggests a missing sync.
fn size(trace: &Trace) -> usize {
    let weight = |action| match action {
        Action::Drop { .. } | Action::Wait { .. } | Action::Duplicate { .. } => 1,
        Action::Deliver { .. } | Action::Propose { .. } | Action::Read { .. } | Action::Call { .. } => 2,
        Action::Crash {
            kind: Crash::Kill, ..
        } => 4,
        Action::Crash {
            kind: Crash::PowerFailure,
            ..
        } => 5,
        Action::Operate { .. } => 4,
        Action::Fill { count, .. } => 4 + count / 8,
        Action::DeliverAndCutPower { .. } => 7,
    };
    trace.steps[..trace.lead_up()]
        .iter()
        .map(|step| weight(step.action))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stepper::{Options, Stopped};
    use crate::trace::Step;

    /// A wait of node 1 is a violation after another step, and once without one.
    struct Lucky {
        trace: Trace,
        has_luck: bool,
        options: Options,
    }

    impl Stepper for Lucky {
        fn begin_round(&mut self) -> Result<(), Stopped> {
            self.trace = Trace {
                nodes: vec!["a".to_owned(), "b".to_owned()],
                ..Trace::default()
            };
            Ok(())
        }

        fn perform(&mut self, action: Action) -> Result<(), Stopped> {
            self.trace.is_violation = matches!(action, Action::Wait { node: 1, .. })
                && (!self.trace.steps.is_empty() || std::mem::take(&mut self.has_luck));
            self.trace.steps.push(Step {
                action,
                elapsed_ms: 1,
                log: Vec::new(),
                waiting: Vec::new(),
            });
            Ok(())
        }

        fn call(&mut self, _: usize, _: &crate::Operation) -> Result<(), Stopped> {
            Err(Stopped)
        }

        fn options(&self) -> &Options {
            &self.options
        }

        fn wait_together(&mut self, _: &[usize], _: u64) -> Result<(), Stopped> {
            Err(Stopped)
        }

        fn skip_time(&mut self, _: u64) -> Result<(), Stopped> {
            Err(Stopped)
        }

        fn trace_mut(&mut self) -> &mut Trace {
            &mut self.trace
        }

        fn trace(&self) -> &Trace {
            &self.trace
        }
    }

    #[test]
    fn a_cut_that_succeeded_by_luck_is_undone() {
        let mut stepper = Lucky {
            trace: Trace::default(),
            has_luck: true,
            options: Options::default(),
        };
        stepper.begin_round().unwrap();
        for node in [0, 0, 1] {
            stepper.perform(Action::Wait { node, limit_ms: 1 }).unwrap();
        }
        let found = stepper.trace.clone();
        assert!(shrink(&found, &mut stepper).steps.len() > 1);
        assert!(!stepper.has_luck, "a try has used the luck");
    }
}
