//! What the objects that lost data have in common: an interval of time, and the faults in it.
//!
//! Each lost value was still there when a client last wrote or read it, and was gone when a read first missed it.
//! If one event lost all values, it lies in all these intervals. The reverse does not follow, so the sentences
//! name times and faults, and no cause.
//!
//! Read next: `interval` for one object, `restarts` for the data files around the faults.

mod interval;

use super::build::bounded;
use super::{FaultRow, Results};
use crate::text::{clock, count, counted, listed, seconds, visible};
use checker::{Analysis, Diagnoses};
use history::History;
use interval::{Interval, intervals};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum number of objects that are listed.
const LISTED_MAX: usize = 100;
/// Maximum number of faults that a sentence names.
const NAMED_MAX: usize = 3;

/// The objects that lost acknowledged data, and the interval in which that can have happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LossesRow {
    /// The finding in words.
    pub sentence: String,
    /// Number of objects for which the interval of a loss is known.
    pub count: usize,
    /// Number of objects whose interval contains `window_s`. If it is less than `count`, no single event
    /// explains all losses.
    pub common: usize,
    /// The interval that most objects have in common.
    pub window_s: [f64; 2],
    /// Numbers of the faults that were active in `window_s`, as in `faults`.
    pub faults: Vec<u32>,
    /// Up to 100 objects. Those that have `window_s` in common come first, the last seen first.
    pub objects: Vec<LossRow>,
}

/// The last lost value of an object.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LossRow {
    /// Key of the object.
    pub key: serde_json::Value,
    /// The value or element.
    pub value: serde_json::Value,
    /// Start of the last read that returned the value, or of its update if no read did.
    pub seen_s: f64,
    /// Whether a read returned the value.
    pub was_read: bool,
    /// Node that handled that operation; null if it is not known.
    pub seen_on: Option<String>,
    /// End of the next read that missed the value.
    pub missed_s: f64,
    /// Node that handled that read; null if it is not known.
    pub missed_on: Option<String>,
}

impl LossesRow {
    /// `None` if no object lost data, or the history has no times.
    pub(super) fn new(
        history: &History,
        analysis: &Analysis,
        diagnoses: &Diagnoses,
        faults: &[FaultRow],
    ) -> Option<LossesRow> {
        let mut all = intervals(history, analysis, diagnoses);
        let (from_ns, to_ns) = most_common(&all)?;
        let is_common =
            |interval: &Interval<'_>| interval.start_ns() <= from_ns && to_ns <= interval.end_ns();
        all.sort_by_key(|interval| (!is_common(interval), std::cmp::Reverse(interval.start_ns())));
        let window_s = [from_ns, to_ns].map(seconds);
        let active: Vec<&FaultRow> = faults.iter().filter(|it| it.overlaps(window_s)).collect();
        let object = |interval: &Interval<'_>| LossRow {
            key: bounded(history, history.keys[interval.seen.key as usize]),
            value: interval.value.clone(),
            seen_s: seconds(interval.start_ns()),
            was_read: history::functions::is_read(history.function_name(interval.seen)),
            seen_on: history.node_name(interval.seen).map(str::to_owned),
            missed_s: seconds(interval.end_ns()),
            missed_on: history.node_name(interval.missed).map(str::to_owned),
        };
        let mut row = LossesRow {
            sentence: String::new(),
            count: all.len(),
            common: all.iter().filter(|interval| is_common(interval)).count(),
            window_s,
            faults: active.iter().map(|fault| fault.id).collect(),
            objects: all.iter().take(LISTED_MAX).map(object).collect(),
        };
        let faults = faults_clause(&active, faults, window_s[0]);
        row.sentence = format!("{}{faults}.", row.interval_clause(analysis.model.noun()));
        Some(row)
    }

    fn interval_clause(&self, noun: &str) -> String {
        let [from, to] = self.window_s.map(|time_s| clock(time_s, 3));
        let (objects, between) = (counted(self.count, noun), format!("{from} and {to}"));
        if self.count == 1 {
            format!("The value was lost between {between}")
        } else if self.common == self.count {
            format!(
                "Of the values that {objects} lost, the last was seen at {from} and the first was missed at {to}"
            )
        } else {
            format!(
                "No single event explains the losses in {objects}: at most {} can date from one interval, \
                 between {between}",
                count(self.common)
            )
        }
    }
}

/// The first interval that the most intervals contain.
fn most_common(intervals: &[Interval<'_>]) -> Option<(u64, u64)> {
    let edges = |interval: &Interval<'_>| [(interval.start_ns(), false), (interval.end_ns(), true)];
    let mut edges: Vec<(u64, bool)> = intervals.iter().flat_map(edges).collect();
    edges.sort_unstable();
    let (mut open, mut most, mut best) = (0_i64, 0, None);
    for pair in edges.windows(2) {
        open += if pair[0].1 { -1 } else { 1 };
        if open > most {
            (most, best) = (open, Some((pair[0].0, pair[1].0)));
        }
    }
    best
}

/// The end of the sentence. `active` are the faults in the interval that starts at `from_s`.
fn faults_clause(active: &[&FaultRow], all: &[FaultRow], from_s: f64) -> String {
    let names: Vec<String> = active.iter().map(|fault| fault.with_times()).collect();
    match (names.as_slice(), last_before(all, from_s)) {
        // A history from another tool may not record its faults.
        ([], _) if all.is_empty() => String::new(),
        ([], None) => "; no fault was active until then".to_owned(),
        ([], Some(last)) => format!(
            "; no fault was active in between, but an earlier fault may matter, and the last was {}",
            last.with_times()
        ),
        ([only], _) => format!("; the only fault active in between was {only}"),
        (names, _) if names.len() <= NAMED_MAX => {
            format!(
                "; the reads do not single out one of the faults active in between: {}",
                listed(names, "and")
            )
        }
        (names, _) => format!(
            "; the reads do not single out one of the {} faults active in between",
            count(names.len())
        ),
    }
}

/// The fault that ended last before a moment.
fn last_before(faults: &[FaultRow], at_s: f64) -> Option<&FaultRow> {
    let ended = faults.iter().filter_map(|fault| Some((fault.ended_s?, fault)));
    let earlier = ended.filter(|(ended_s, _)| *ended_s < at_s);
    Some(earlier.max_by(|one, other| one.0.total_cmp(&other.0))?.1)
}

impl Results {
    /// The sentence about lost data, if several objects lost data. The counterexample tells the story of one.
    pub(crate) fn losses_sentence(&self) -> Option<String> {
        let losses = self.losses.as_ref().filter(|losses| losses.count > 1)?;
        Some(visible(&losses.sentence, 600))
    }
}
