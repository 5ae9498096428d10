//! The rounds that check the progress of a decree.
//!
//! A node that knows the decision answers without its peers, so a check at the end of an ordinary round would test
//! little. These rounds stop their disturbances at a random step instead.

use rand::RngExt;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;

use super::DecreeSearch;
use super::ledger::Entry;
use super::round::{Round, TIMEOUT_MS};
use crate::liveness::{self, Rigour, Service};
use crate::search::End;
use crate::search::majorities::Majorities;
use crate::stepper::{Options, Quorums, Stepper, Stopped};

/// The most steps of the disturbances.
const DISTURBANCES_MAX: usize = 50;
/// The number of majorities in a round.
const MAJORITIES: usize = 3;

impl DecreeSearch {
    /// Returns whether the round may go on.
    pub(super) fn check_liveness(
        &mut self,
        stepper: &mut dyn Stepper,
        (options, quorums): (&Options, &Quorums),
        majorities: &mut Majorities,
        rng: &mut ChaCha8Rng,
        journal: &mut Vec<Entry>,
    ) -> Result<bool, Stopped> {
        // A separate learner that has missed the decision need not ever hear of it.
        let has_learners = !options.learners.is_empty();
        if majorities.report.passed > 0 && !has_learners {
            let mut round = Round::new(
                stepper,
                options,
                &mut self.profile,
                self.agenda.trials.adopted(),
                rng,
            );
            round.steps_max = round.rng.random_range(1..=DISTURBANCES_MAX);
            let played = if round.profile.has_quorums() && round.rng.random_bool(0.7) {
                round.play_walk(0)
            } else {
                round.play_unstructured()
            };
            *journal = round.ledger.journal;
            if let Err(End::Stopped) = played {
                return Err(Stopped);
            }
        }
        let mut nodes = Vec::from_iter(0..stepper.trace().nodes.len());
        nodes.shuffle(rng);
        for _ in 0..if has_learners { 1 } else { MAJORITIES } {
            let start = stepper.trace().steps.len();
            let Some(members) = quorums
                .majority(&nodes, stepper)
                .filter(|_| !stepper.trace().has_finding())
            else {
                break;
            };
            let service = liveness::check(
                stepper,
                &members,
                quorums.span_ms(TIMEOUT_MS),
                None,
                Rigour::CONFIRMED,
                &majorities.known_symptoms,
            )?;
            majorities.record(service, stepper.trace().steps.len() - start);
            if !matches!(service, Service::Prompt(_)) {
                return Ok(false);
            }
            nodes.sort_by_key(|node| members.contains(node));
        }
        Ok(true)
    }
}

/// Checks a bare majority with the nodes that have survived an exception. Returns whether the round may go on.
pub(super) fn check_after_exceptions(
    stepper: &mut dyn Stepper,
    options: &Options,
    majorities: &mut Majorities,
) -> Result<bool, Stopped> {
    let mut nodes = Vec::from_iter(0..stepper.trace().nodes.len());
    nodes.sort_by_key(|&node| !stepper.needs_liveness_check(node));
    let is_due = stepper.needs_liveness_check(nodes[0])
        && majorities.report.passed > 0
        && options.learners.is_empty()
        && !stepper.trace().has_finding();
    let Some(quorums) = options.quorums.as_ref().filter(|_| is_due) else {
        return Ok(true);
    };
    let Some(members) = quorums.majority(&nodes, stepper) else {
        return Ok(true);
    };
    let (start, span_ms) = (stepper.trace().steps.len(), quorums.span_ms(TIMEOUT_MS));
    let service = liveness::check(
        stepper,
        &members,
        span_ms,
        None,
        Rigour::CONFIRMED,
        &majorities.known_symptoms,
    )?;
    majorities.record(service, stepper.trace().steps.len() - start);
    Ok(matches!(service, Service::Prompt(_)))
}
