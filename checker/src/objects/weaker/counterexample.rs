//! Counterexamples to the two sequential models: minimised, verified and explained.
//!
//! The operations of such a counterexample may be on several keys.

use super::problem::{Objects, by_key};
use super::verify;
use crate::consistency::process_order::{Entry, RealTime};
use crate::objects::job::Job;
use crate::proof::format::{gap, list, plain};
use crate::proof::parts::{self, letter};
use crate::proof::verify::CORE_MAX;
use crate::verdict::kind::kinds;
use crate::verdict::sentence;
use crate::{Budget, CheckError, Limit, Relaxation, Shrink, ShrinkEnd, Violation};
use indexmap::IndexMap;
use std::time::Instant;

/// Step limits for shrinking: in total, unless it has a time limit, and for one candidate.
const SHRINK_STEPS: u64 = 50_000_000;
const CANDIDATE_STEPS: u64 = 2_000_000;
/// Maximum number of operations that the detail of a violation describes.
const DESCRIBED_MAX: usize = 26;

/// Builds the violation from the kept calls of a part without a legal order.
pub(super) fn violation(
    job: &Job<'_>,
    objects: &Objects<'_>,
    kept: Vec<Entry>,
    real_time: RealTime,
) -> Result<Violation, CheckError> {
    let began = Instant::now();
    let budget = job
        .budget
        .for_object()
        .with_shrink_deadline(job.settings.shrink.start());
    let (core, mut shrink) = shrink(objects, kept, real_time, &budget);
    let key = core.last().expect("a part without calls has an order").key;
    if core.len() <= CORE_MAX {
        let has_order = verify::has_order(objects, &objects.part(&core), real_time);
        if has_order == Some(true) {
            let problem = "the counterexample has a legal order";
            return Err(CheckError::disagreement(job.history, key, problem));
        }
        shrink.verified = has_order.is_some();
    }
    shrink.took = began.elapsed();
    let (kind, rule) = match real_time {
        RealTime::Ignored => (
            kinds::NOT_SEQUENTIAL,
            "One order of all operations explains every response and keeps the order of each client.",
        ),
        RealTime::Whole => (
            kinds::CLIENT_ORDER,
            "One order of all operations explains every response, respects real time, and keeps the order of each \
             client even if times are equal.",
        ),
        _ => (
            kinds::NOT_ORDERED_SEQUENTIAL,
            "One order of all operations explains every response, keeps the order of each client, and has the \
             updates in real-time order.",
        ),
    };
    let wording = Wording { objects, core: &core };
    let numbers: Vec<u32> = core.iter().map(|entry| entry.call.number).collect();
    let headline = wording.headline(real_time);
    let mut violation = parts::violation(key, kind.code, &headline, &numbers, shrink.from);
    for (member, entry) in violation.core.iter_mut().zip(&core) {
        member.answer_counts = entry.call.is_required();
    }
    if core.len() <= DESCRIBED_MAX {
        violation.detail = wording.processes();
        if real_time != RealTime::Ignored {
            violation.detail.extend(wording.real_time(real_time));
        }
    }
    violation.rule = Some(sentence::rule(rule));
    let reads = |entries: &[Entry]| entries.iter().filter(|entry| entry.is_read).count();
    let all = objects.entries();
    let dropped_reads = reads(&all) - reads(&core);
    violation.weakened = Relaxation {
        dropped_reads,
        optional_updates: all.len() - core.len() - dropped_reads,
    };
    violation.shrink = shrink;
    Ok(violation)
}

/// Relaxes kept calls as long as the part has no legal order.
fn shrink(
    objects: &Objects<'_>,
    kept: Vec<Entry>,
    real_time: RealTime,
    budget: &Budget,
) -> (Vec<Entry>, Shrink) {
    let select = |indices: &[u32]| crate::search::calls::select(&kept, indices);
    let mut indices: Vec<u32> = (0..kept.len() as u32).collect();
    let mut shrink = Shrink {
        from: objects.history.operations.len(),
        ended_early: Some(ShrinkEnd::NotWanted),
        ..Shrink::default()
    };
    if let Some(budget) = budget.for_shrinking() {
        let steps = if budget.has_shrink_deadline() {
            u64::MAX
        } else {
            SHRINK_STEPS
        };
        let budget = budget.with_step_limit(steps);
        shrink.ended_early = None;
        indices = linearizable_core::minimise(indices, |indices| {
            shrink.checks += 1;
            let part = objects.part(&select(indices));
            let result = objects.search(&part, real_time, &budget.at_most_steps(CANDIDATE_STEPS));
            match result.map_err(|failure| failure.limit) {
                Ok(_) => Some(false),
                Err(None) => Some(true),
                Err(Some(limit)) => {
                    shrink.ended_early = Some(match limit {
                        Limit::Time if budget.time_left().is_none_or(|left| !left.is_zero()) => {
                            ShrinkEnd::Steps
                        }
                        limit => limit.into(),
                    });
                    (!budget.is_late()).then_some(false)
                }
            }
        });
    }
    shrink.to = indices.len();
    shrink.steps = vec![shrink.from, kept.len(), indices.len()];
    shrink.steps.dedup();
    shrink.minimal = shrink.ended_early.is_none();
    (select(&indices), shrink)
}

struct Wording<'a> {
    objects: &'a Objects<'a>,
    core: &'a [Entry],
}

impl Wording<'_> {
    fn client(&self, entry: &Entry) -> String {
        let history = self.objects.history;
        history.client_name(&history.operations[entry.call.number as usize])
    }

    /// `write(4) on x`, `read → 4 on key 7`.
    fn call(&self, entry: &Entry) -> String {
        let (spec, history) = (self.objects.spec(entry.key), self.objects.history);
        let output = entry.call.output.map(|output| spec.show_output(&output));
        let output = output.filter(|output| output != "ok");
        let output = output.map_or_default(|output| format!(" → {}", sentence::response(&output)));
        let name = plain(history.key_name(entry.key).trim_matches('"'));
        let key = match history.keys[entry.key as usize] {
            null if null.is_null() => String::new(),
            number if number.as_integer().is_some() => format!(" on key {name}"),
            _ => format!(" on {name}"),
        };
        format!("{}{output}{key}", spec.show_input(&entry.call.input))
    }

    fn headline(&self, real_time: RealTime) -> String {
        let (count, keys) = (self.core.len(), by_key(self.core).len());
        match self.core {
            [only] => format!(
                "No order of the updates explains {} of client {}.",
                self.call(only),
                self.client(only)
            ),
            [first, second] if first.process == second.process => format!(
                "Client {} ran {} and then {}, which no order of the updates explains.",
                self.client(first),
                self.call(first),
                self.call(second)
            ),
            _ => {
                let keys = if keys > 1 {
                    format!(" on {keys} keys")
                } else {
                    String::new()
                };
                let updates = match real_time {
                    RealTime::Ignored => "",
                    RealTime::Whole => " and real time",
                    _ => " and of the updates",
                };
                format!(
                    "No order explains these {count} operations{keys} and keeps the order of each client{updates}."
                )
            }
        }
    }

    /// A sentence for each process: `Client 0 ran A: write(1) on x, then C: read → null on y.`
    fn processes(&self) -> Vec<String> {
        let mut processes: IndexMap<Option<u32>, (String, Vec<String>)> = IndexMap::new();
        for (index, entry) in self.core.iter().enumerate() {
            let (_, calls) = processes
                .entry(entry.process)
                .or_insert((self.client(entry), Vec::new()));
            calls.push(format!("{}: {}", letter(index), self.call(entry)));
        }
        let sentences = processes
            .values()
            .map(|(client, calls)| format!("Client {client} ran {}.", calls.join(", then ")));
        sentences.map(|sentence| sentence::unmarked(&sentence)).collect()
    }

    /// The real-time order of the calls of different processes, as far as it counts.
    fn real_time(&self, real_time: RealTime) -> Option<String> {
        let is_timed = |entry: &Entry| !entry.is_read || real_time == RealTime::Whole;
        let updates = || self.core.iter().enumerate().filter(|(_, entry)| is_timed(entry));
        let operation = |entry: &Entry| &self.objects.history.operations[entry.call.number as usize];
        let facts = updates().filter_map(|(later, second)| {
            let before = updates().filter(|(_, first)| first.call.precedes(&second.call));
            let (earlier, first) = before.max_by_key(|(_, first)| first.call.complete)?;
            let gap = gap(operation(first), operation(second));
            (first.process != second.process).then(|| {
                format!(
                    "{} completed{gap} before {} began",
                    letter(earlier),
                    letter(later)
                )
            })
        });
        let facts: Vec<String> = facts.collect();
        let facts: Vec<&str> = facts.iter().map(String::as_str).collect();
        (!facts.is_empty()).then(|| sentence::unmarked(&format!("{}.", list(&facts))))
    }
}
