//! The faults in the layout of a counterexample. They are not part of the proof, and need not be the cause.

use crate::document::{FaultRow, Results, ViolationRow, last_update_ms};
use crate::text::{count, visible};
use checker::Severity;

/// Maximum number of faults in [`Faults::earlier`].
const EARLIER_MAX: usize = 12;

/// The faults up to the end of a counterexample. Later faults cannot have caused it.
#[derive(Default)]
pub struct Faults<'a> {
    /// The starts and ends of the last faults that were over when the first operation started, in order.
    pub earlier: Vec<FaultEvent<'a>>,
    /// Number of faults that were over even before those.
    pub omitted_earlier: usize,
    /// The starts and ends of the faults that were active during the operations, in order.
    pub during: Vec<FaultEvent<'a>>,
    /// Number of events that `during` omits.
    pub omitted: usize,
    json: &'static str,
}

/// The start or the end of a fault.
pub struct FaultEvent<'a> {
    pub fault: &'a FaultRow,
    pub is_start: bool,
    pub at_s: f64,
    pub timing: Timing,
}

/// When an event happened, relative to the operations.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Timing {
    /// The fault was over before the first operation.
    Earlier,
    /// The fault started before the first operation, and ended before the last one had completed.
    Active,
    /// The fault started before the first operation, and outlasted all of them.
    Throughout,
    During,
}

impl FaultEvent<'_> {
    /// `kill n3`, `start n3`
    pub fn text(&self) -> String {
        let fault = self.fault;
        visible(
            if self.is_start {
                &fault.beginning
            } else {
                &fault.ending
            },
            200,
        )
    }
}

impl<'a> Faults<'a> {
    /// The limit for [`Faults::during`] in outputs that have the overview of the run at hand.
    pub const SUMMARY_EVENTS_MAX: usize = 8;

    /// Selects the faults of a violation. Without a violation, selects the last faults of the run.
    pub fn new(results: &'a Results, violation: Option<&ViolationRow>, events_max: usize) -> Faults<'a> {
        // A stepped round has no faults, and earlier faults do not affect it.
        if violation.is_some() && results.stepped_violation() == violation {
            return Faults::default();
        }
        let [from_s, to_s] = violation.map_or([f64::MAX; 2], |violation| violation.window_s);
        let window_s = [from_s, to_s.max(from_s)];
        let mut faults = Vec::from_iter(&results.faults);
        faults.sort_by(|a, b| {
            a.ended_s
                .unwrap_or(f64::MAX)
                .total_cmp(&b.ended_s.unwrap_or(f64::MAX))
        });
        let events = faults.into_iter().flat_map(|fault| events(fault, window_s));
        let (mut earlier, mut during): (Vec<_>, Vec<_>) = events.partition(|it| it.timing == Timing::Earlier);
        // Each earlier fault has two events.
        let omitted_earlier = (earlier.len() / 2).saturating_sub(EARLIER_MAX);
        earlier.drain(..2 * omitted_earlier);
        let omitted = during.len().saturating_sub(events_max);
        sort_by_relevance(&mut during, violation.map_or(to_s, focus_s));
        during.truncate(events_max);
        for events in [&mut earlier, &mut during] {
            events.sort_by(|a, b| {
                a.at_s
                    .total_cmp(&b.at_s)
                    .then(a.fault.id.cmp(&b.fault.id))
                    .then(b.is_start.cmp(&a.is_start))
            });
        }
        Faults {
            earlier,
            omitted_earlier,
            during,
            omitted,
            json: super::json_name(results),
        }
    }

    /// A sentence that counts the events that [`Faults::during`] omits.
    pub fn omitted_note(&self) -> Option<String> {
        super::omitted(self.omitted, "more fault event", "", self.json)
    }

    /// The earlier faults in one sentence, for outputs that do not list them.
    pub fn earlier_note(&self) -> Option<String> {
        let last = self.earlier.last()?.fault.with_times();
        Some(match self.earlier.len() / 2 + self.omitted_earlier {
            1 => format!("An earlier fault may have left damage: {last}."),
            all => format!(
                "{} earlier faults may have left damage; the last was {last}.",
                count(all)
            ),
        })
    }
}

/// The start and the end of a fault, as far as they precede the end of a window.
fn events(fault: &FaultRow, [from_s, to_s]: [f64; 2]) -> Vec<FaultEvent<'_>> {
    let Some(started_s) = fault.started_s.filter(|started_s| *started_s < to_s) else {
        return Vec::new();
    };
    let ended_s = fault.ended_s.filter(|ended_s| *ended_s < to_s);
    let event = |is_start: bool, at_s: f64| FaultEvent {
        fault,
        is_start,
        at_s,
        timing: match ended_s {
            Some(ended_s) if ended_s < from_s => Timing::Earlier,
            _ if at_s >= from_s => Timing::During,
            Some(_) => Timing::Active,
            None => Timing::Throughout,
        },
    };
    let end = ended_s.map(|ended_s| event(false, ended_s));
    [event(true, started_s)].into_iter().chain(end).collect()
}

/// The likely time of the cause. Data is lost after it was acknowledged, and the read that misses it may come
/// much later, so for lost data this is the acknowledgement. For any other violation, it is the end.
fn focus_s(violation: &ViolationRow) -> f64 {
    match Severity::new(&violation.code) {
        Severity::DataLost => violation.window_s[0] + last_update_ms(violation) / 1000.0,
        _ => violation.window_s[1],
    }
}

/// Puts the starts of the faults that were active at `focus_s` first, then later events, then earlier events.
/// Within each group, nearer events come first.
fn sort_by_relevance(events: &mut [FaultEvent<'_>], focus_s: f64) {
    let key = |event: &FaultEvent<'_>| {
        let group: u8 = match event.fault.ended_s {
            _ if event.at_s >= focus_s => 1,
            Some(ended_s) if ended_s < focus_s => 2,
            _ => 0,
        };
        (group, (event.at_s - focus_s).abs())
    };
    events.sort_by(|a, b| key(a).0.cmp(&key(b).0).then(key(a).1.total_cmp(&key(b).1)));
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times in seconds of the fault events shown for a violation with this code, and the number
    /// omitted. A writes from 0 to 1 s, and B reads from 99 to 100 s. Each fault lasts half a second.
    fn shown(code: &str, starts_s: &[f64]) -> (Vec<f64>, usize) {
        let document = include_str!("../../../tests/report/golden/results-first.json");
        let mut results: Results = serde_json::from_str(document).unwrap();
        let fault = results.faults[0].clone();
        let faults = (0u32..).zip(starts_s).map(|(id, start_s)| FaultRow {
            id,
            started_s: Some(*start_s),
            ended_s: Some(start_s + 0.5),
            ..fault.clone()
        });
        results.faults = faults.collect();
        let mut row = results.violations.swap_remove(0);
        code.clone_into(&mut row.code);
        row.window_s = [0.0, 100.0];
        (row.core[0].start_ns, row.core[0].end_ns) = (0, Some(1_000_000_000));
        (row.core[1].start_ns, row.core[1].end_ns) = (99_000_000_000, Some(100_000_000_000));
        row.core[1].input = serde_json::Value::Null;
        let faults = Faults::new(&results, Some(&row), Faults::SUMMARY_EVENTS_MAX);
        (
            faults.during.iter().map(|event| event.at_s).collect(),
            faults.omitted,
        )
    }

    #[test]
    fn the_faults_right_after_a_lost_write_are_shown_and_the_others_counted() {
        let starts_s = [-0.25, 0.25, 0.75, 2.0, 3.0, 4.0, 90.0, 95.0, 98.0];
        let after_the_write = vec![0.75, 1.25, 2.0, 2.5, 3.0, 3.5, 4.0, 4.5];
        assert_eq!(shown("register.lost-write", &starts_s), (after_the_write, 10));
        let before_the_read = vec![4.0, 4.5, 90.0, 90.5, 95.0, 95.5, 98.0, 98.5];
        assert_eq!(shown("register.stale-read", &starts_s), (before_the_read, 10));
        assert_eq!(shown("register.lost-write", &starts_s[5..]).1, 0);
    }
}
