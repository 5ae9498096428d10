//! Finds one small counterexample soon after the verdict; see [`Settings::is_brief`](crate::Settings::is_brief).
//!
//! The effort of an explanation differs a thousandfold between the objects of one history. So each object gets a
//! short attempt, until one has a small counterexample. Only if none has, one object is explained in full.

use super::{Case, Explainer};
use crate::{Analysis, CheckError, ShrinkBudget, ShrinkEnd, Violation};
use std::collections::BTreeSet;

/// Step limit of one attempt: a base, plus an amount per operation of the object.
const ATTEMPT_STEPS: u64 = 100_000;
const ATTEMPT_STEPS_PER_OPERATION: u64 = 40;
/// No further attempt starts after this many steps in total: with a small counterexample, and without one.
const STEPS_WITH_SMALL: u64 = 100_000;
const STEPS_WITHOUT_SMALL: u64 = 1_000_000;
/// Step limit for the weaker consistency models of all objects together.
const GUARANTEE_STEPS: u64 = 60_000;
/// The same, for objects on which these checks rarely finish.
const HARD_GUARANTEE_STEPS: u64 = 10_000;
/// The cost of describing an operation. A counterexample that was not shrunk may have thousands.
const STEPS_PER_MEMBER: usize = 200;
/// A counterexample with this many operations ends the attempts early.
const SMALL: usize = 2;
/// An algorithm that suspects more calls has only found the end of the contradiction.
const FEW_SUSPECTS: usize = 16;

/// Explains some of the cases, which are ordered by their damage. Returns the worst violation first.
pub(super) fn violations<'a>(
    explainer: &Explainer<'_, 'a>,
    cases: &[Case<'a>],
) -> Result<Vec<Violation>, CheckError> {
    let Some(worst) = cases.first() else {
        return Ok(Vec::new());
    };
    let mut found = attempts(explainer, cases)?;
    let is_final = |violation: &Violation| {
        // An attempt that ran out of steps is not among the violations, so this limit is the object's own.
        let is_exhausted = violation.shrink.ended_early == Some(ShrinkEnd::Steps);
        violation.shrink.minimal || is_exhausted || is_small(explainer, violation) || explainer.is_late()
    };
    let misses_loss =
        worst.0.damage.is_permanent() && !found.iter().any(|(case, _)| case.0.damage.is_permanent());
    let unfinished = match found.first().filter(|_| !misses_loss) {
        Some((case, violation)) => (!is_final(violation)).then_some(*case),
        None => Some(worst),
    };
    if let Some(case) = unfinished {
        found.retain(|(other, _)| other.0.key != case.0.key);
        let contradiction = explainer.earliest(case, &explainer.job.budget);
        found.push((case, explainer.explain(case, &contradiction, &explainer.budget)?));
        found.sort_by_key(|(_, violation)| explainer.rank(violation));
    }
    let is_hard = explainer
        .job
        .check
        .has_hard_variants(explainer.job.by_key.get(worst.0.key));
    let budget = explainer.budget.at_most_steps(if is_hard {
        HARD_GUARANTEE_STEPS
    } else {
        GUARANTEE_STEPS
    });
    for (case, violation) in found.iter_mut().take(Analysis::WEAKER_MAX) {
        explainer.add_guarantees(case, violation, &budget);
    }
    Ok(found.into_iter().map(|(_, violation)| violation).collect())
}

/// The explanations that need few steps, the worst first.
fn attempts<'c, 'a>(
    explainer: &Explainer<'_, 'a>,
    cases: &'c [Case<'a>],
) -> Result<Vec<(&'c Case<'a>, Violation)>, CheckError> {
    // Cases of one sort mostly have the same kind of violation, so the first of each sort always gets an attempt.
    let mut sorts = BTreeSet::new();
    let (firsts, others): (Vec<_>, Vec<_>) = cases
        .iter()
        .partition(|(it, _)| sorts.insert((it.damage, it.suspects.len() > FEW_SUSPECTS)));
    let mut found: Vec<(&Case<'a>, Violation)> = Vec::new();
    for (index, case) in firsts
        .into_iter()
        .chain(others)
        .take(explainer.objects)
        .enumerate()
    {
        let has_small = found
            .first()
            .is_some_and(|(_, violation)| is_small(explainer, violation));
        let steps_max = if has_small {
            STEPS_WITH_SMALL
        } else {
            STEPS_WITHOUT_SMALL
        };
        if explainer.is_late() || index >= sorts.len() && explainer.budget.steps_taken() > steps_max {
            break;
        }
        let operations = explainer.job.by_key.get(case.0.key).len() as u64;
        let budget = || {
            explainer
                .budget
                .at_most_steps(ATTEMPT_STEPS + ATTEMPT_STEPS_PER_OPERATION * operations)
        };
        let (contradiction, budget) = (explainer.earliest(case, &budget()), budget());
        let violation = explainer.explain(case, &contradiction, &budget)?;
        // A local counterexample is complete even if the search for a better one was cut off.
        let is_complete = violation.possible.is_some() && violation.shrink.verified;
        if !budget.is_out_of_steps() || is_complete || explainer.job.settings.shrink == ShrinkBudget::Nothing
        {
            budget.add_steps(STEPS_PER_MEMBER * violation.core.len());
            found.push((case, violation));
            found.sort_by_key(|(_, violation)| explainer.rank(violation));
        }
    }
    Ok(found)
}

fn is_small(explainer: &Explainer<'_, '_>, violation: &Violation) -> bool {
    violation.core.len() <= SMALL || explainer.job.settings.shrink == ShrinkBudget::Nothing
}
