//! Reads the key of a violation once more, with all nodes connected. The checker can then tell a lost write from a
//! stale read.

use super::budget::ShrinkTimes;
use super::round::{Found, Purpose, RoundSetup};
use super::stepper::ClusterStepper;
use crate::plan::Mode;
use checker::Family;
use history::Note;
use nemesis::Journal;
use steps::{Recovery, Stepper};

/// Continues the stepper's last round if it is a violation. Only the calls on the violated key become part of the history.
pub fn perform(stepper: &mut ClusterStepper<'_>, found: &Found, times: ShrinkTimes) {
    let names_causes = stepper
        .plan
        .kind
        .model
        .kinds()
        .any(|kind| *kind.family == Family::MISSED_UPDATE);
    let (key, offset) = (found.trace().key, found.trace().violated_key);
    if !names_causes
        || found.trace().disagreement.is_some()
        || !stepper.trace().is_violation
        || stepper.trace().key != key
    {
        return;
    }
    let Some(mut recovery) = Recovery::new(stepper) else {
        return;
    };
    let setup = RoundSetup {
        purpose: Purpose::Replay,
        ..found.setup_until(times.final_reads(stepper.now()))
    };
    let (servers, mut round) = stepper.play(setup.clone(), |it| recovery.find_servers(it));
    if let Ok(servers) = servers {
        if stepper.plan.mode == Mode::SingleObject {
            stepper.recorder().append(round.lines);
        }
        stepper.recorder().note(Note::FinalReads(key + offset));
        round = stepper.play(setup, |it| recovery.read(it, &servers, offset)).1;
        stepper.recorder().append(round.lines);
    }
    // The violation stands without these reads, and shrinking starts new nodes.
    if let Some(obstacle) = round.interruption {
        tracing::info!("cannot read the key of the violation again: {obstacle}");
    }
}
