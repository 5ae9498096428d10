//! Selects the contradictions that are explained, and shares the remaining time among them.
//!
//! A history can have a hundred thousand invalid objects, but nobody reads that many
//! counterexamples. The explained ones are those with the worst damage, and of these the ones that
//! promise to be short. Read next: [`crate::damage`] for the damage, [`crate::earliest`] for the story
//! that is told about it, [`crate::severity`] for the order of the result,
//! [`crate::proof::explain`] for one explanation.

use crate::consistency::WHOLE_MAX;
use crate::damage::Damage;
use crate::erased::{ErasedCall, ErasedCalls};
use crate::groups::Groups;
use crate::history_check::{self, ConsistencyBudget, Contradiction, HistoryCheck};
use crate::{
    Analysis, Budget, CheckError, Limits, Model, ReasonKind, Settings, Severity, Violation, initial,
};
use history::{History, NEVER};
use rayon::prelude::*;
use rustc_hash::FxHashMap;
use std::time::{Duration, Instant};

/// Minimum time for the first explanation, even if the verdict took all of the limit.
const TIME_MIN: Duration = Duration::from_secs(1);

pub(crate) struct Elapsed {
    pub began: Instant,
    pub until_verdict: Duration,
}

impl Elapsed {
    /// Time that is left of the limit, if there is one.
    fn remaining(&self, limits: &Limits) -> Option<Duration> {
        limits.time.map(|time| time.saturating_sub(self.began.elapsed()))
    }
}

/// The violations of a history, in the order in which they are reported.
pub(crate) struct Explained {
    pub violations: Vec<Violation>,
    pub keys: Vec<u32>,
    /// The damage that their last reads show, for keys where it is lasting.
    pub lasting: FxHashMap<u32, Damage>,
}

/// Explains the worst contradictions, and lists all.
pub(crate) fn explain<'h>(
    check: &(dyn HistoryCheck<'h> + 'h),
    history: &'h History,
    model: Model,
    by_key: &Groups,
    contradictions: Vec<Contradiction>,
    options: &Settings,
    elapsed: &Elapsed,
) -> Result<Explained, CheckError> {
    let objects = contradictions.len();
    let damage_budget = side_budget(options, elapsed, objects);
    let mut contradictions = assess(check, history, by_key, contradictions, &damage_budget);
    let lasting = contradictions
        .iter()
        .map(|(found, _)| found)
        .filter(|found| found.damage.is_lasting());
    let lasting = lasting.map(|found| (found.key, found.damage)).collect();
    // A counterexample is at most as large as the set of suspects.
    contradictions.sort_by_key(|(contradiction, _)| {
        (
            contradiction.damage,
            contradiction.suspects.len(),
            contradiction.last_invoke,
        )
    });
    let limits = Limits {
        time: elapsed.remaining(&options.limits).map(|time| time.max(TIME_MIN)),
        ..options.limits
    };
    let budget = Budget::new(&limits).with_shrink_deadline(options.shrink.start());
    let story_budget = side_budget(options, elapsed, objects);
    let mut violations: Vec<Violation> = Vec::new();
    let mut contradictions = contradictions.into_iter();
    while violations.len() < Analysis::VIOLATIONS_MAX
        && (violations.is_empty() || !budget.is_late())
        && let Some((mut contradiction, mut erased)) = contradictions.next()
    {
        let consistency_budget = |calls: usize| {
            let limits = consistency_limits(&options.limits, calls, history.operations.len(), elapsed);
            Budget::new(&limits)
        };
        // Eventual models promise less than any of the weaker consistency models.
        let is_checked = !model.is_eventual() && violations.len() < Analysis::WEAKER_MAX;
        let consistency_budget = is_checked.then_some(&consistency_budget as ConsistencyBudget<'_>);
        let operations = by_key.get(contradiction.key);
        // Only the last reads show that something is gone for good.
        let may_be_earlier = !contradiction.suspects.is_empty() && !contradiction.damage.is_lasting();
        if may_be_earlier && !story_budget.is_late() {
            erased = erased.or_else(|| check.erased(operations));
            if let Some(erased) = &erased {
                contradiction = history_check::earliest(erased, contradiction, &story_budget);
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
            Severity::new(violation.code),
            violation.core.len(),
            !contradicts_real_time(violation),
            last_event(history, violation),
        )
    });
    initial::suggest(check, history, by_key, &mut violations, &limits);
    let explained = violations.iter().map(|violation| violation.key);
    let keys = explained.chain(contradictions.map(|(contradiction, _)| contradiction.key));
    Ok(Explained {
        keys: keys.collect(),
        violations,
        lasting,
    })
}

/// Time for finding better contradictions: about as much as the verdict took, and some for each
/// invalid object. Objects that get none would be counted under another kind of violation.
fn side_time(until_verdict: Duration, objects: usize) -> Duration {
    const PER_OBJECT: Duration = Duration::from_millis(200);
    const TIME_MAX: Duration = Duration::from_secs(2);
    let for_objects = PER_OBJECT.saturating_mul(u32::try_from(objects).unwrap_or(u32::MAX));
    until_verdict.max(for_objects).min(TIME_MAX)
}

fn side_budget(options: &Settings, elapsed: &Elapsed, objects: usize) -> Budget {
    let time = side_time(elapsed.until_verdict, objects);
    let remaining = elapsed.remaining(&options.limits);
    Budget::new(&Limits {
        time: Some(remaining.map_or(time, |remaining| remaining.min(time))),
        ..options.limits
    })
}

/// Looks for the worst damage behind each contradiction. If all will be explained, it keeps their calls
/// for that, because numbering the values of a long history takes as long as its verdict.
fn assess<'c, 'h>(
    check: &'c (dyn HistoryCheck<'h> + 'h),
    history: &History,
    by_key: &Groups,
    contradictions: Vec<Contradiction>,
    budget: &Budget,
) -> Vec<(Contradiction, Option<ErasedCalls<'c>>)> {
    let are_few = contradictions.len() <= Analysis::VIOLATIONS_MAX;
    let end_ns = history_check::start_of_end_ns(history);
    let client_at_end = |call: &ErasedCall| {
        let operation = &history.operations[call.number as usize];
        (operation.start_ns >= end_ns?).then(|| history.client(operation))
    };
    let assess = |found: Contradiction| {
        if !budget.is_late()
            && let Some(erased) = check.erased(by_key.get(found.key))
        {
            let found = history_check::assess(&erased, found, &client_at_end, budget);
            return (found, are_few.then_some(erased));
        }
        (found, None)
    };
    contradictions.into_par_iter().map(assess).collect()
}

fn contradicts_real_time(violation: &Violation) -> bool {
    let mut reasons = violation.reasons.iter();
    reasons.any(|reason| matches!(reason.kind, ReasonKind::RealTime { .. }))
}

/// Limits for the weaker consistency models of an object with `calls` calls.
///
/// These checks are optional, so they are short. The memory limit usually ends them, because it
/// does not depend on the load of the machine. For long histories they take about as long as the
/// verdict did, but at least as long as most checks need for an object of this size.
fn consistency_limits(limits: &Limits, calls: usize, operations: usize, elapsed: &Elapsed) -> Limits {
    const TIME_MAX: Duration = Duration::from_secs(2);
    const WHOLE_OBJECT_MIN: Duration = Duration::from_millis(200);
    const CONTEXT_MIN: Duration = Duration::from_millis(50);
    const MEMORY_BYTES: usize = 32 << 20;
    let time = if calls > WHOLE_MAX {
        elapsed.until_verdict.clamp(CONTEXT_MIN, TIME_MAX)
    } else if operations > WHOLE_MAX {
        elapsed.until_verdict.clamp(WHOLE_OBJECT_MIN, TIME_MAX)
    } else {
        TIME_MAX
    };
    let remaining = elapsed.remaining(limits).map(|time| time.max(CONTEXT_MIN));
    let memory = limits.memory_bytes.unwrap_or(MEMORY_BYTES);
    Limits {
        time: Some(remaining.map_or(time, |remaining| remaining.min(time))),
        memory_bytes: Some(memory.min(MEMORY_BYTES)),
    }
}

/// The last event of the core, at which the contradiction was complete.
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

    #[test]
    fn a_quick_verdict_leaves_time_for_each_invalid_object() {
        let side_ms = |verdict_ms, objects| side_time(Duration::from_millis(verdict_ms), objects).as_millis();
        assert_eq!(
            [1, 5, 26, usize::MAX].map(|objects| side_ms(3, objects)),
            [200, 1000, 2000, 2000]
        );
        assert_eq!(
            [700, 60_000].map(|verdict_ms| side_ms(verdict_ms, 1)),
            [700, 2000]
        );
    }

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
    fn all_invalid_keys_are_listed_and_some_are_explained() {
        let count = Analysis::VIOLATIONS_MAX * 3;
        let analysis = check(&stale_registers(count), Model::CasRegister).unwrap();
        assert_eq!(analysis.violations.len(), Analysis::VIOLATIONS_MAX);
        assert_eq!(analysis.keys.invalid, count);
        let explained = analysis.violations.iter().map(|violation| violation.key);
        assert!(explained.eq(analysis.invalid_keys[..Analysis::VIOLATIONS_MAX].iter().copied()));
        let mut all = analysis.invalid_keys;
        all.sort_unstable();
        assert!(all.into_iter().eq(0..count as u32));
    }
}
