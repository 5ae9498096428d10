//! Decides why a response missed an acknowledged update. A counterexample looks the same for each cause, so the
//! evidence has to come from the rest of the history.
//!
//! | cause | evidence |
//! |---|---|
//! | stale read | A later response shows the update, or the object's reads are proven to lag that long. |
//! | lost update | The last reads miss the update, although the system had time to catch up; see [`crate::model::loss`]. |
//! | diverged nodes | The same, but only on some nodes. |
//!
//! Without such evidence, the family is [`Family::MISSED_UPDATE`]. Afterwards, [`crate::model::failures`] withdraws a
//! cause if failed updates explain the object too.
//!
//! Read next: `loss` for losses and divergences, `stale` for stale reads, `settled` for the time to catch up.

mod loss;
mod settled;
mod stale;

use super::findings::findings;
use super::job::Job;
use crate::verdict::sentence;
use crate::{Analysis, Diagnoses, Diagnosis, Evidence, Family, Fate, Severity, Violation};
use rustc_hash::FxHashMap;
use settled::Settled;
use stale::{NEARBY_MAX, is_stale};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Maximum number of updates or reads that are tried as evidence. Each takes a pass over the calls of the object.
const CANDIDATES_MAX: usize = 16;

/// Collects the evidence about the invalid objects of a check.
pub(crate) struct Causes<'j, 'a> {
    job: &'j Job<'a>,
    settled: Settled<'j, 'a>,
    found: Mutex<Found>,
}

/// Evidence by key.
#[derive(Default)]
struct Found {
    of_last_reads: FxHashMap<u32, Evidence>,
    of_counterexample: FxHashMap<u32, Option<Evidence>>,
}

impl<'j, 'a> Causes<'j, 'a> {
    pub fn new(job: &'j Job<'a>, invalid_keys: Vec<u32>) -> Self {
        Causes {
            job,
            settled: Settled::new(job, invalid_keys),
            found: Mutex::default(),
        }
    }

    /// Diagnoses the invalid objects of a model that checks only the reads with the ascending numbers `final_reads`.
    pub fn diagnose_final_reads(
        job: &'j Job<'a>,
        final_reads: Vec<u32>,
        analysis: &mut Analysis,
        diagnoses: &mut Diagnoses,
    ) {
        let mut causes = Causes::new(job, analysis.invalid_keys.clone());
        causes.settled.final_reads = Some(final_reads);
        for key in &analysis.invalid_keys {
            let violation = analysis.violations.iter().find(|it| it.key == *key);
            let shown = violation
                .and_then(|it| causes.evidence(it, false))
                .filter(Evidence::is_permanent);
            if let Some(evidence) = shown.or_else(|| Some(causes.any_loss(*key)?.evidence)) {
                causes.confirm(*key, evidence);
            }
        }
        causes.finish(analysis, diagnoses);
    }

    /// Records evidence that holds whatever the counterexample of the object shows.
    pub(super) fn confirm(&self, key: u32, evidence: Evidence) {
        self.found().of_last_reads.insert(key, evidence);
    }

    /// Looks for the cause of a violation. If its code says that an update was missed, gives it the code of that cause.
    pub fn name(&self, violation: &mut Violation) {
        let Job { model, check, .. } = self.job;
        let symptom = *model.kind(violation).family;
        // The elements of a queue seem to overtake a lost element.
        let is_overtaken = symptom == Family::WRONG_ORDER && model.removal_nouns().is_some();
        let shows_miss = symptom == Family::MISSED_UPDATE || is_overtaken;
        let may_miss = shows_miss || symptom == Family::UNEXPLAINED;
        let evidence = may_miss.then(|| self.evidence(violation, !shows_miss)).flatten();
        if let Some(evidence) = evidence
            .as_ref()
            .filter(|it| shows_miss && it.fate != Fate::Undecided)
        {
            let numbers = Vec::from_iter(
                evidence
                    .update
                    .into_iter()
                    .chain([evidence.read])
                    .chain(evidence.witness),
            );
            if evidence.is_permanent()
                && let Some(text) = check.describe_loss(violation.key, &numbers)
            {
                (violation.sentence, violation.spans) = sentence::split(&text);
            }
            if let Some(kind) = model
                .kinds()
                .find(|kind| kind.family == self.family(evidence.fate))
            {
                violation.code = kind.code;
            }
        }
        self.found().of_counterexample.insert(violation.key, evidence);
    }

    /// The severity of the diagnosis of a [named](Causes::name) violation.
    pub fn severity(&self, violation: &Violation) -> Severity {
        self.diagnosis(violation.key, Some(violation))
            .map_or(Severity::Unclassified, |it| it.family.severity)
    }

    /// Stores the diagnoses of all invalid objects, and counts them in the findings.
    pub fn finish(&self, analysis: &mut Analysis, diagnoses: &mut Diagnoses) {
        let violations = FxHashMap::from_iter(analysis.violations.iter().map(|it| (it.key, it)));
        let diagnose = |key: &u32| Some((*key, self.diagnosis(*key, violations.get(key).copied())?));
        diagnoses.objects = analysis.invalid_keys.iter().filter_map(diagnose).collect();
        analysis.findings = findings(&analysis.invalid_keys, diagnoses);
    }

    /// Permanent damage takes precedence over the counterexample, which may show only one of its symptoms. The exception
    /// is a counterexample with surplus data, which no loss explains.
    fn diagnosis(&self, key: u32, violation: Option<&Violation>) -> Option<Diagnosis> {
        const SURPLUS: [Family; 3] = [Family::FAILED_UPDATE, Family::FROM_NOWHERE, Family::ELEMENT_TWICE];
        let found = self.found();
        let shown = violation.and_then(|_| found.of_counterexample.get(&key)?.as_ref());
        let evidence = shown
            .filter(|it| it.is_permanent())
            .or(found.of_last_reads.get(&key))
            .or(shown);
        let symptom = violation.map(|it| self.job.model.kind(it).family);
        let cause = evidence.filter(|it| match symptom {
            Some(symptom) if it.is_permanent() => !SURPLUS.contains(symptom) && !symptom.is_final,
            Some(symptom) => *symptom == Family::UNEXPLAINED,
            None => true,
        });
        Some(Diagnosis {
            family: cause.map(|it| self.family(it.fate)).or(symptom)?,
            evidence: evidence.cloned(),
        })
    }

    fn family(&self, fate: Fate) -> &'static Family {
        match fate {
            Fate::Lost => self.job.model.definition().loss,
            Fate::Diverged => &Family::DIVERGED,
            Fate::Stale => &Family::STALE_READ,
            Fate::Undecided => &Family::MISSED_UPDATE,
        }
    }

    /// The fate of the update that the last read of a counterexample misses. If values repeat, the counterexample
    /// `is_unclassified`, and may not contain that update.
    fn evidence(&self, violation: &Violation, is_unclassified: bool) -> Option<Evidence> {
        let object = self.job.check.observations(self.job.by_key.get(violation.key))?;
        let index = |number: u32| {
            object
                .calls
                .binary_search_by_key(&number, |call| call.number)
                .ok()
        };
        let core = Vec::from_iter(violation.core.iter().filter_map(|it| index(it.operation)));
        let read = core.iter().copied().rfind(|member| object.is_read(*member));
        let last_missed =
            |read: usize| (read.saturating_sub(NEARBY_MAX)..read).rfind(|it| object.misses(read, *it));
        let is_missed = |update: &usize| read.is_none_or(|read| object.misses(read, *update));
        let missed = if is_unclassified {
            vec![last_missed(read?)?]
        } else {
            Vec::from_iter(core.into_iter().filter(is_missed).take(CANDIDATES_MAX))
        };
        if let Some(mut loss) = missed.iter().find_map(|update| self.loss(&object, *update)) {
            // The reader already knows the read of the counterexample.
            if let Some(read) = read.filter(|it| loss.misses.contains(it) && !object.has_anonymous_updates) {
                loss.evidence.read = object.calls[read].number;
            }
            return Some(loss.evidence);
        }
        let read = read?;
        let update = missed.last().copied().or_else(|| last_missed(read));
        let number = |index: usize| object.calls[index].number;
        let later = update
            .and_then(|it| object.witnesses(it, read).next())
            .map(number);
        let (fate, witness) = if is_stale(self.job.history, &object, read, &missed) {
            (Fate::Stale, later)
        } else {
            (Fate::Undecided, None)
        };
        Some(Evidence {
            fate,
            update: update.map(number),
            read: number(read),
            witness,
            last_reads: Vec::new(),
            lag_ns: 0,
        })
        .filter(|it| it.update.is_some() || fate == Fate::Stale)
    }

    fn found(&self) -> MutexGuard<'_, Found> {
        self.found.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
