//! The verdict on regularity, which is decided for each key separately.
//!
//! If the updates are linearizable together with a group of reads, they are linearizable with each of these
//! reads. A group that fails is split, down to a single read. The counterexample to linearizability then has
//! at most one read, so it also contradicts regularity.

use super::equal_times::has_overlapping_process;
use crate::consistency::is_read;
use crate::objects::cause::Causes;
use crate::objects::check::KeyVerdict;
use crate::objects::job::Job;
use crate::objects::violations::explanation_budget;
use crate::verdict::sentence;
use crate::{Analysis, Budget, CheckError, Diagnoses, KeyCounts, Limit, SearchResult};
use std::time::Duration;

const RULE: &str = "Updates are linearizable, and each read returns a current or concurrent state.";
/// Time for the first explanation if the verdict used up the time limit.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

pub(super) fn decide(job: &Job<'_>, diagnoses: &mut Diagnoses) -> Result<Analysis, CheckError> {
    let (mut contradictions, mut undecided) = (Vec::new(), Vec::new());
    for key in job.keys() {
        match job.watched(key, |all| check_key(job, key, all))? {
            (KeyVerdict::Valid, _) => {}
            (KeyVerdict::Unknown(search), _) => undecided.push(search),
            (KeyVerdict::Invalid(found), operations) => contradictions.push((found, operations)),
        }
    }
    let keys = KeyCounts::new(job.keys().len(), contradictions.len(), undecided.len());
    let budget = explanation_budget(job, job.budget.time_left().and(Some(GRACE_PERIOD)));
    let mut violations = Vec::new();
    let causes = Causes::new(job, contradictions.iter().map(|(it, _)| it.key).collect());
    let mut contradictions = contradictions.into_iter();
    while violations.len() < Analysis::VIOLATIONS_MAX
        && (violations.is_empty() || !job.budget.is_late())
        && let Some((found, operations)) = contradictions.next()
    {
        let erased = job.check.erased(&operations);
        let violation = job.check.explain(&found, &operations, &erased, false, &budget);
        let mut violation = violation.map_err(|it| CheckError::disagreement(job.history, found.key, it))?;
        causes.name(&mut violation);
        violation.rule = Some(sentence::rule(RULE));
        let other_reads = job.by_key.get(found.key).len() - operations.len();
        violation.weakened.dropped_reads += other_reads;
        violation.shrink.from += other_reads;
        violations.push(violation);
    }
    violations.sort_by_key(|violation| (job.model.kind(violation).family.severity, violation.core.len()));
    let mut analysis = job.analysis("regularity, by groups of reads", keys, violations);
    analysis.invalid_keys.extend(contradictions.map(|(it, _)| it.key));
    causes.finish(&mut analysis, diagnoses);
    analysis.undecided = undecided;
    // Regularity knows only real time.
    if has_overlapping_process(job.history) {
        analysis.stats.has_concurrent_equal_times = true;
    }
    Ok(analysis)
}

/// Returns the verdict on a key and, for a violation, the operations that are not linearizable.
fn check_key(job: &Job<'_>, key: u32, all: &[u32]) -> Result<(KeyVerdict, Vec<u32>), CheckError> {
    let check = |operations: &[u32], budget: &Budget| job.check_key(key, operations, budget).map(|it| it.1);
    if let KeyVerdict::Valid = job.attempt(all.len(), |budget| check(all, budget))? {
        return Ok((KeyVerdict::Valid, Vec::new()));
    }
    let erased = job.check.erased(all);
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
            0 | 1 => check(&operations, &job.budget)?,
            _ => job.attempt(all.len(), |budget| check(&operations, budget))?,
        };
        match verdict {
            KeyVerdict::Valid => {}
            KeyVerdict::Unknown(_) if job.budget.is_late() => return Ok((verdict, Vec::new())),
            _ if group.len() > 1 => groups.extend(halves(&group)),
            KeyVerdict::Invalid(_) => return Ok((verdict, operations)),
            KeyVerdict::Unknown(_) => undecided = Some(verdict),
        }
        // Some algorithms never check the time limit.
        if !groups.is_empty() && job.budget.is_late() {
            let result = SearchResult::not_begun(Limit::Time, erased.calls());
            return Ok((KeyVerdict::new(key, erased.calls(), result), Vec::new()));
        }
    }
    Ok((undecided.unwrap_or(KeyVerdict::Valid), Vec::new()))
}
