//! Selects the contradictions to explain, and gives each a step budget.
//!
//! A history can have a hundred thousand invalid objects, which is far too many counterexamples to read. The
//! objects with the worst damage are explained first, and among them the objects with the fewest suspects.
//!
//! Read next: `damage` for assessing the damage, `earliest` for finding the earliest
//! contradiction, `findings` for the order of the result, [`crate::proof::explain`] for one
//! explanation.

use super::initial;
use crate::consistency::WHOLE_MAX;
use crate::objects::check::{self, ConsistencyBudget, Contradiction, ObjectCheck};
use crate::objects::damage::Damage;
use crate::search::erased::{ErasedCall, ErasedCalls};
use crate::search::groups::Groups;
use crate::search::parallel;
use crate::{Analysis, AnyModel, Budget, Capability, CheckError, Limits, ReasonKind, Settings, Violation};
use history::{History, NEVER};
use rustc_hash::FxHashMap;
use std::time::Duration;

/// Maximum extra time for the first explanation if the verdict used up the time limit. With a short limit,
/// the extra time is a tenth of the limit.
const GRACE_PERIOD_MAX: Duration = Duration::from_secs(1);

/// No further explanation starts after this many steps in total, unless shrinking has a time limit instead.
const EXPLANATION_STEPS_MAX: u64 = 200_000_000;

/// The violations of a history, in report order.
pub(crate) struct Explained {
    pub violations: Vec<Violation>,
    pub keys: Vec<u32>,
    /// The damage that the last reads show, for keys with permanent damage.
    pub lasting: FxHashMap<u32, Damage>,
}

/// Explains the worst contradictions, and lists the keys of all. `whole` is the budget of the whole check.
pub(crate) fn explain<'h>(
    check: &(dyn ObjectCheck<'h> + 'h),
    history: &'h History,
    model: AnyModel,
    by_key: &Groups,
    contradictions: Vec<Contradiction>,
    options: &Settings,
    whole: &Budget,
) -> Result<Explained, CheckError> {
    let explained_objects = contradictions.len().min(Analysis::VIOLATIONS_MAX);
    let mut contradictions = assess(check, history, by_key, &contradictions, &whole.for_object());
    let lasting = contradictions
        .iter()
        .map(|(found, _)| found)
        .filter(|found| found.damage.is_permanent());
    let lasting = lasting.map(|found| (found.key, found.damage)).collect();
    // A counterexample is at most as large as the set of suspects.
    contradictions.sort_by_key(|(contradiction, _)| {
        (
            contradiction.damage,
            contradiction.suspects.len(),
            contradiction.last_invoke,
        )
    });
    let grace_period = options.limits.time.map(|time| (time / 10).min(GRACE_PERIOD_MAX));
    let limits = Limits {
        time: whole.time_left().max(grace_period),
        ..options.limits
    };
    let budget = Budget::new(&limits).with_shrink_deadline(options.shrink.start());
    // The steps are only counted, so that no explanation is cut off halfway.
    let budget = budget.with_step_limit(u64::MAX);
    let mut violations: Vec<Violation> = Vec::new();
    let mut contradictions = contradictions.into_iter();
    while violations.len() < Analysis::VIOLATIONS_MAX
        && (violations.is_empty() || !whole.is_late())
        && (budget.has_shrink_deadline() || budget.steps_taken() < EXPLANATION_STEPS_MAX)
        && let Some((mut contradiction, mut erased)) = contradictions.next()
    {
        let consistency_budget = |calls: usize| consistency_budget(&budget, calls, history.operations.len());
        // Eventually consistent models guarantee less than any of the weaker consistency models.
        let is_checked = !model.has(Capability::Eventual) && violations.len() < Analysis::WEAKER_MAX;
        let consistency_budget = is_checked.then_some(&consistency_budget as ConsistencyBudget<'_>);
        let operations = by_key.get(contradiction.key);
        // Only the last reads show permanent damage, so an earlier contradiction would hide it.
        let may_be_earlier = !contradiction.suspects.is_empty() && !contradiction.damage.is_permanent();
        if may_be_earlier && !whole.is_late() {
            erased = erased.or_else(|| check.erased(operations));
            if let Some(erased) = &erased {
                let steps = refinement_steps(operations.len(), explained_objects);
                contradiction = check::earliest(erased, contradiction, &whole.at_most_steps(steps));
            }
        }
        let violation = check.explain(&contradiction, operations, erased, &budget, consistency_budget);
        violations.push(violation.map_err(|problem| CheckError::Disagreement {
            key: history.key_name(contradiction.key),
            problem,
        })?);
    }
    violations.sort_by_key(|violation| {
        (
            model.kind(violation).family.severity,
            violation.core.len(),
            !contradicts_real_time(violation),
            last_event(history, violation),
        )
    });
    initial::suggest_for_keys(check, history, by_key, &mut violations, whole);
    let explained = violations.iter().map(|violation| violation.key);
    let keys = explained.chain(contradictions.map(|(contradiction, _)| contradiction.key));
    Ok(Explained {
        keys: keys.collect(),
        violations,
        lasting,
    })
}

/// Step limit for finding a better contradiction in one of `objects` invalid objects: enough for a few
/// linear-time searches, plus a share of a fixed amount for harder searches. An object that runs out of steps
/// may be counted under a different kind of violation.
fn refinement_steps(operations: usize, objects: usize) -> u64 {
    const PER_OPERATION: u64 = 200;
    const PER_OBJECT_MAX: u64 = 2_000_000;
    const SHARED: u64 = 20_000_000;
    PER_OPERATION * operations as u64 + (SHARED / objects.max(1) as u64).min(PER_OBJECT_MAX)
}

/// Assesses the worst damage behind each contradiction. If all contradictions will be explained, keeps their
/// type-erased calls for that, because interning the values of a long history takes as long as deciding it.
fn assess<'c, 'h>(
    check: &'c (dyn ObjectCheck<'h> + 'h),
    history: &History,
    by_key: &Groups,
    contradictions: &[Contradiction],
    budget: &Budget,
) -> Vec<(Contradiction, Option<ErasedCalls<'c>>)> {
    let are_few = contradictions.len() <= Analysis::VIOLATIONS_MAX;
    let end_ns = check::final_phase_start_ns(history);
    let client_at_end = |call: &ErasedCall| {
        let operation = &history.operations[call.number as usize];
        (operation.start_ns >= end_ns?).then(|| history.client(operation))
    };
    let objects = contradictions.len();
    let steps = |index: usize| {
        Some(refinement_steps(
            by_key.get(contradictions[index].key).len(),
            objects,
        ))
    };
    let assess = |index: usize, budget: &Budget| {
        let found = contradictions[index].clone();
        if !budget.is_late()
            && let Some(erased) = check.erased(by_key.get(found.key))
        {
            let found = check::assess(&erased, found, &client_at_end, budget);
            return (found, are_few.then_some(erased));
        }
        (found, None)
    };
    parallel::search_each(objects, 1, budget, steps, assess, Some)
}

fn contradicts_real_time(violation: &Violation) -> bool {
    let mut reasons = violation.reasons.iter();
    reasons.any(|reason| matches!(reason.kind, ReasonKind::RealTime { .. }))
}

/// The budget for the weaker consistency models of an object with `calls` calls.
///
/// These checks are optional, so their effort follows the size of the input. An object gets a quadratic number
/// of steps, because regularity needs one search per read. For long histories they take about as long as the
/// verdict did. A time limit for shrinking asks for a thorough explanation, and raises the limit to its maximum.
fn consistency_budget(budget: &Budget, calls: usize, operations: usize) -> Budget {
    const STEPS_MAX: u64 = 10_000_000;
    const STEPS_PER_PAIR_OF_CALLS: u64 = 3;
    const WHOLE_OBJECT_MIN: u64 = 30_000;
    const WHOLE_OBJECT_MAX: u64 = 2_000_000;
    const CONTEXT_MIN: u64 = 500_000;
    const STEPS_PER_OPERATION: u64 = 5;
    const MEMORY_BYTES: usize = 32 << 20;
    let steps_min = if budget.has_shrink_deadline() {
        STEPS_MAX
    } else if calls > WHOLE_MAX {
        CONTEXT_MIN
    } else {
        (STEPS_PER_PAIR_OF_CALLS * (calls * calls) as u64).clamp(WHOLE_OBJECT_MIN, WHOLE_OBJECT_MAX)
    };
    let steps = (STEPS_PER_OPERATION * operations as u64).clamp(steps_min, STEPS_MAX);
    budget.at_most_bytes(MEMORY_BYTES).with_step_limit(steps)
}

/// The last event of the core, which completes the contradiction.
fn last_event(history: &History, violation: &Violation) -> u32 {
    let events = violation.core.iter().map(|member| {
        let operation = &history.operations[member.operation as usize];
        match operation.complete {
            NEVER => operation.invoke,
            complete => complete,
        }
    });
    events.max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check;

    /// Registers that were written twice and then returned the first value.
    fn stale_registers(count: usize) -> history::History {
        let mut lines = String::new();
        let mut event = |key: usize, kind: &str, f: &str, value: &str| {
            lines += &format!(r#"{{"process":0,"type":"{kind}","f":"{f}","key":{key},"value":{value}}}"#);
            lines.push('\n');
        };
        for key in 0..count {
            for value in ["1", "2"] {
                event(key, "invoke", "write", value);
                event(key, "ok", "write", value);
            }
            event(key, "invoke", "read", "null");
            event(key, "ok", "read", "1");
        }
        history::read_bytes(lines.as_bytes()).unwrap()
    }

    #[test]
    fn every_invalid_key_is_classified_however_many_there_are() {
        let analysis = check(&stale_registers(2_000), crate::Model::CasRegister).unwrap();
        let counts: Vec<usize> = analysis.findings.iter().map(|finding| finding.objects).collect();
        assert_eq!(counts, [2_000]);
    }

    #[test]
    fn all_invalid_keys_are_listed_and_some_are_explained() {
        let count = Analysis::VIOLATIONS_MAX * 3;
        let analysis = check(&stale_registers(count), crate::Model::CasRegister).unwrap();
        assert_eq!(analysis.violations.len(), Analysis::VIOLATIONS_MAX);
        assert_eq!(analysis.keys.invalid, count);
        let explained = analysis.violations.iter().map(|violation| violation.key);
        assert!(explained.eq(analysis.invalid_keys[..Analysis::VIOLATIONS_MAX].iter().copied()));
        let mut all = analysis.invalid_keys;
        all.sort_unstable();
        assert!(all.into_iter().eq(0..count as u32));
    }
}
