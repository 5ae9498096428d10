//! The verdict on regularity, which is decided for each key separately.
//!
//! If the updates are linearizable together with a group of reads, they are linearizable with each of these
//! reads. A group that fails is split, down to a single read. The counterexample to linearizability then has
//! at most one read, so it also contradicts regularity.

use super::{Decision, Task};
use crate::consistency::is_read;
use crate::objects::check::{Contradiction, KeyVerdict};
use crate::verdict::sentence;
use crate::{Analysis, Budget, CheckError, KeyCounts, Limits, Violation};
use std::time::Duration;

const RULE: &str = "Updates are linearizable, and each read returns a current or concurrent state.";
/// Time for the first explanation if the verdict used up the time limit.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

pub(super) fn decide(task: &Task<'_, '_>) -> Result<Decision, CheckError> {
    let mut decision = Decision {
        algorithm: "regularity, by groups of reads",
        ..Decision::default()
    };
    let mut contradictions = Vec::new();
    for key in task.keys() {
        let name = || task.history.key_name(key);
        match task
            .watch
            .during(name, task.by_key.get(key).len(), || check_key(task, key))?
        {
            (KeyVerdict::Valid, _) => {}
            (KeyVerdict::Unknown(undecided), _) => decision.undecided.push(undecided),
            (KeyVerdict::Invalid(found), operations) => contradictions.push((found, operations)),
        }
    }
    decision.keys = KeyCounts::new(task.keys().len(), contradictions.len(), decision.undecided.len());
    let limits = Limits {
        time: task.budget.time_left().map(|left| left.max(GRACE_PERIOD)),
        ..task.settings.limits
    };
    let budget = Budget::new(&limits).with_shrink_deadline(task.settings.shrink.start());
    let mut contradictions = contradictions.into_iter();
    while decision.violations.len() < Analysis::VIOLATIONS_MAX
        && (decision.violations.is_empty() || !task.budget.is_late())
        && let Some((found, operations)) = contradictions.next()
    {
        decision
            .violations
            .push(explain(task, &found, &operations, &budget)?);
    }
    let violations = &mut decision.violations;
    violations.sort_by_key(|violation| (task.model.kind(violation).family.severity, violation.core.len()));
    let explained = violations.iter().map(|violation| violation.key);
    decision.invalid_keys = explained
        .chain(contradictions.map(|(found, _)| found.key))
        .collect();
    Ok(decision)
}

/// Returns the verdict on a key and, for a violation, the operations that are not linearizable.
fn check_key(task: &Task<'_, '_>, key: u32) -> Result<(KeyVerdict, Vec<u32>), CheckError> {
    let all = task.by_key.get(key);
    let check = |operations: &[u32], budget: &Budget| {
        let result = task
            .check
            .check_key(key, operations, task.settings.algorithm, budget);
        result.map(|(_, verdict)| verdict)
    };
    if matches!(
        task.attempt(all.len(), |budget| check(all, budget))?,
        KeyVerdict::Valid
    ) {
        return Ok((KeyVerdict::Valid, Vec::new()));
    }
    let erased = task.check.erased(all).expect("the operations were validated");
    let reads = erased.calls().iter().filter(|call| is_read(erased.spec(), call));
    let reads: Vec<u32> = reads.map(|call| call.number).collect();
    let mut updates = all.to_vec();
    updates.retain(|number| reads.binary_search(number).is_err());
    // Reads that contradict each other are usually neighbours, so alternate reads go to different halves.
    let halves = |reads: &[u32]| [1, 0].map(|first| reads.iter().skip(first).step_by(2).copied().collect());
    let mut groups: Vec<Vec<u32>> = halves(&reads).into_iter().chain([Vec::new()]).collect();
    let mut undecided = None;
    while let Some(group) = groups.pop() {
        let mut operations = [updates.as_slice(), &group].concat();
        operations.sort();
        let verdict = match group.len() {
            0 | 1 => check(&operations, &task.budget)?,
            _ => task.attempt(all.len(), |budget| check(&operations, budget))?,
        };
        match verdict {
            KeyVerdict::Valid => {}
            KeyVerdict::Unknown(_) if task.budget.is_late() => return Ok((verdict, Vec::new())),
            _ if group.len() > 1 => groups.extend(halves(&group)),
            KeyVerdict::Invalid(_) => return Ok((verdict, operations)),
            KeyVerdict::Unknown(_) => undecided = Some(verdict),
        }
        // Some algorithms never check the time limit.
        if !groups.is_empty() && task.budget.is_late() {
            let undecided = super::Undecided {
                key,
                limit: crate::Limit::Time,
                placed: 0,
                of: erased.calls().iter().filter(|call| call.is_required()).count(),
                event: 0,
                width: 0,
                suspects: Vec::new(),
                course: Vec::new(),
            };
            return Ok((KeyVerdict::Unknown(undecided), Vec::new()));
        }
    }
    Ok((undecided.unwrap_or(KeyVerdict::Valid), Vec::new()))
}

fn explain(
    task: &Task<'_, '_>,
    found: &Contradiction,
    operations: &[u32],
    budget: &Budget,
) -> Result<Violation, CheckError> {
    let violation = task.check.explain(found, operations, None, budget, None);
    let mut violation = violation.map_err(|problem| task.disagreement(found.key, problem))?;
    violation
        .detail
        .retain(|sentence| sentence::expected_rule(sentence).is_none());
    violation.detail.push(sentence::expectation(RULE));
    let all = task.by_key.get(found.key).len();
    violation.weakened.dropped_reads += all - operations.len();
    violation.shrink.from += all - operations.len();
    Ok(violation)
}
