//! The verdict on sequential and ordered sequential consistency.
//!
//! Neither model is compositional: every object may have a legal order although the history has none. A
//! violation of one object is still a violation of the history. The exact search is often too large, so cheaper
//! attempts come first, each of which can prove only one of the verdicts:
//!
//! 1. A linearizable history satisfies both models, if real time implies the order of each process.
//! 2. A search in which reads may be stale but not late finds the order of most real systems.
//! 3. Where that search gets stuck, a small part of the history usually shows a violation.

use super::equal_times::has_overlapping_process;
use super::problem::Objects;
use super::{counterexample, verify};
use crate::consistency::process_order::{Entry, Failure, RealTime};
use crate::objects::check::KeyVerdict;
use crate::objects::job::Job;
use crate::{Analysis, Budget, CheckError, Consistency, KeyCounts, Violation};

const TIMELY: RealTime = RealTime::BeforeUpdates { slack: 0 };
/// For sequential consistency, the numbers of events by which updates may be late in further attempts.
const SLACKS: [u32; 3] = [8, 64, 512];
/// Numbers of calls around a blocked call in the parts that may show a violation.
const RADII: [usize; 6] = [1, 2, 4, 12, 40, 150];
/// Maximum number of objects that are searched for a violation by themselves.
const SUSPECTS_MAX: usize = 20;
/// Step limit for one of these parts.
const PART_STEPS: u64 = 1_000_000;

enum Proof {
    Order(Vec<Entry>),
    /// The kept calls of a part without a legal order.
    Violation(Vec<Entry>),
    Undecided,
}

pub(super) fn decide(job: &Job<'_>) -> Result<Analysis, CheckError> {
    // The history counts as one object.
    let analysis = |algorithm: &str, violations: Vec<Violation>, unknown| {
        let keys = KeyCounts::new(job.keys().len().min(1), violations.len(), unknown);
        job.analysis(algorithm, keys, violations)
    };
    let suspects = keys_not_known_as_linearizable(job)?;
    if suspects.is_empty() && !has_overlapping_process(job.history) {
        return Ok(analysis("linearizability of each object", Vec::new(), 0));
    }
    let objects = Objects::new(job.history, job.check, &job.by_key);
    let check = Check {
        job,
        all: objects.entries(),
        objects: &objects,
        real_time: match job.settings.consistency {
            Consistency::OrderedSequential => RealTime::AmongUpdates,
            _ => RealTime::Ignored,
        },
    };
    const ALGORITHM: &str = "search in process order";
    Ok(match check.proof(&suspects) {
        Proof::Undecided => analysis(ALGORITHM, Vec::new(), 1),
        Proof::Order(order) => {
            verify::order(&objects, &order, check.real_time)?;
            analysis(ALGORITHM, Vec::new(), 0)
        }
        Proof::Violation(kept) => {
            let violation = counterexample::violation(job, &objects, kept, check.real_time)?;
            analysis(ALGORITHM, vec![violation], 0)
        }
    })
}

fn keys_not_known_as_linearizable(job: &Job<'_>) -> Result<Vec<u32>, CheckError> {
    let mut keys = Vec::new();
    for key in job.keys() {
        let attempt = |all: &[u32]| job.attempt(all.len(), |budget| job.check_key(key, all, budget));
        let (_, verdict) = job.watched(key, attempt)?;
        keys.extend((!matches!(verdict, KeyVerdict::Valid)).then_some(key));
    }
    Ok(keys)
}

struct Check<'a> {
    job: &'a Job<'a>,
    objects: &'a Objects<'a>,
    all: Vec<Entry>,
    real_time: RealTime,
}

impl Check<'_> {
    fn proof(&self, suspects: &[u32]) -> Proof {
        let mut hard_objects = Vec::new();
        for key in suspects {
            if hard_objects.len() == SUSPECTS_MAX || self.job.budget.is_late() {
                break;
            }
            let entries = self.objects.needed_entries_of(*key);
            if let Err(failure) = self.attempt(&entries, TIMELY) {
                if let Some(kept) = self.violation_near(&entries, &failure) {
                    return Proof::Violation(kept);
                }
                hard_objects.push(entries);
            }
        }
        let needed = self
            .job
            .keys()
            .flat_map(|key| self.objects.needed_entries_of(key));
        let mut needed: Vec<Entry> = needed.collect();
        needed.sort_by_key(|entry| entry.call.number);
        let slacks = SLACKS.into_iter().filter(|_| self.real_time == RealTime::Ignored);
        for slack in [0].into_iter().chain(slacks) {
            match self.attempt(&needed, RealTime::BeforeUpdates { slack }) {
                Ok(order) => return Proof::Order(order),
                Err(failure) => {
                    if let Some(kept) = self.violation_near(&needed, &failure) {
                        return Proof::Violation(kept);
                    }
                }
            }
            // Without relaxed updates, the search follows the needed values, and finds updates that are very late.
            if slack == 0
                && let Ok(order) = self.attempt(&needed, self.real_time)
            {
                return Proof::Order(order);
            }
        }
        for entries in hard_objects {
            let is_violated = |budget: &Budget| self.is_violated(&entries, budget);
            if self.job.attempt(entries.len(), is_violated) {
                return Proof::Violation(entries);
            }
        }
        self.exact_proof(needed)
    }

    /// Searches without further constraints, up to the limits of the check.
    fn exact_proof(&self, needed: Vec<Entry>) -> Proof {
        let search = |entries: &[Entry]| self.objects.search(entries, self.real_time, &self.job.budget);
        let result = match search(&self.objects.part(&needed)) {
            // The order relies on the freedom of a relaxed update.
            Ok(order) if order.iter().any(|entry| entry.process.is_none()) => {
                search(&self.all).map_err(|failure| (failure.limit, self.all.clone()))
            }
            result => result.map_err(|failure| (failure.limit, needed)),
        };
        match result {
            Ok(order) => Proof::Order(order),
            Err((None, kept)) => Proof::Violation(kept),
            Err((Some(_), _)) => Proof::Undecided,
        }
    }

    fn attempt(&self, entries: &[Entry], real_time: RealTime) -> Result<Vec<Entry>, Failure> {
        let search = |budget: &Budget| self.objects.search(entries, real_time, budget);
        self.job.attempt(entries.len(), search)
    }

    fn is_violated(&self, kept: &[Entry], budget: &Budget) -> bool {
        let result = self
            .objects
            .search(&self.objects.part(kept), self.real_time, budget);
        result.is_err_and(|failure| failure.limit.is_none())
    }

    /// Looks for a violation in growing parts of `entries` around the calls that blocked a search.
    fn violation_near(&self, entries: &[Entry], failure: &Failure) -> Option<Vec<Entry>> {
        let urgent = failure.blocked.first()?;
        for radius in RADII {
            let near = |center: &Entry, radius: usize, is_candidate: &dyn Fn(&Entry) -> bool| -> Vec<Entry> {
                let (before, after) =
                    entries.split_at(entries.partition_point(|entry| entry.call.number < center.call.number));
                let before = before
                    .iter()
                    .rev()
                    .filter(|entry| is_candidate(entry))
                    .take(radius);
                let after = after.iter().filter(|entry| is_candidate(entry)).take(radius + 1);
                before.chain(after).copied().collect()
            };
            let in_process = |center: &Entry| near(center, radius, &|entry| entry.process == center.process);
            let on_key = |entry: &Entry| entry.key == urgent.key;
            let own = near(urgent, radius, &|entry| {
                on_key(entry) && entry.process == urgent.process
            });
            let parts = [
                own.clone(),
                [own, near(urgent, 2 * radius, &on_key)].concat(),
                [in_process(urgent), near(urgent, 2 * radius, &|_| true)].concat(),
                failure.blocked.iter().flat_map(in_process).collect(),
            ];
            for part in parts {
                if self.job.budget.is_late() {
                    return None;
                }
                let kept = self.with_sources(part);
                if self.is_violated(&kept, &self.job.budget.at_most_steps(PART_STEPS)) {
                    return Some(kept);
                }
            }
        }
        None
    }

    /// Sorts calls, and adds the updates that they may have observed, unless these are many.
    fn with_sources(&self, mut kept: Vec<Entry>) -> Vec<Entry> {
        let sort = |kept: &mut Vec<Entry>| {
            kept.sort_by_key(|entry| entry.call.number);
            kept.dedup_by_key(|entry| entry.call.number);
        };
        sort(&mut kept);
        let sources = self.objects.relevant_updates(&kept);
        if sources.len() <= 2 * kept.len() {
            let entry = |number: u32| self.all[self.all.partition_point(|entry| entry.call.number < number)];
            kept.extend(sources.iter().map(|call| entry(call.number)));
            sort(&mut kept);
        }
        kept
    }
}
