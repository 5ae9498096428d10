//! The faults in the layout of a counterexample. They are not part of the proof, and need not be the cause.

use super::clock::Clock;
use crate::document::{FaultRow, NemesisRow, Results, ViolationRow, last_update_ms};
use crate::text::{count, visible};
use checker::Severity;

/// Maximum number of faults in [`Faults::earlier`].
const EARLIER_MAX: usize = 12;
/// Maximum number of [`Faults::actions`] before the first operation.
const EARLIER_ACTIONS_MAX: usize = 2;

/// The faults up to the end of a counterexample. Later faults cannot have caused it.
#[derive(Default)]
pub struct Faults<'a> {
    /// The starts and ends of the last faults that were over when the first operation started, in order.
    pub earlier: Vec<FaultEvent<'a>>,
    /// Number of faults that were over even before those.
    pub omitted_earlier: usize,
    /// The starts and ends of the faults that were active during the operations, in order.
    pub during: Vec<FaultEvent<'a>>,
    /// Number of events during the operations that are omitted.
    pub omitted: usize,
    /// The last uninterpreted actions of another tool's nemesis, with their times.
    pub actions: Vec<(f64, &'a NemesisRow)>,
    /// The scale of all times.
    pub clock: Clock<'a>,
    json: &'static str,
}

/// The start or the end of a fault.
pub struct FaultEvent<'a> {
    pub fault: &'a FaultRow,
    pub is_start: bool,
    /// On the [`Faults::clock`].
    pub at: f64,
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
        let text = visible(
            if self.is_start {
                &fault.beginning
            } else {
                &fault.ending
            },
            200,
        );
        if fault.started_s > Some(self.at) {
            format!("{text} (being set up)")
        } else {
            text
        }
    }
}

impl<'a> Faults<'a> {
    /// The limit for [`Faults::during`] in outputs that have the overview of the run at hand.
    pub const SUMMARY_EVENTS_MAX: usize = 8;

    /// Selects the faults of a violation. Without a violation, selects the last faults of the run.
    pub fn new(results: &'a Results, violation: Option<&'a ViolationRow>, events_max: usize) -> Faults<'a> {
        // A stepped round has no faults, and earlier faults do not affect it.
        if violation.is_some() && results.stepped_violation() == violation {
            return Faults::default();
        }
        let clock = violation.map(Clock::new).unwrap_or_default();
        let [from, to] = violation.map_or([f64::MAX; 2], |violation| clock.window(violation));
        // A reset removes the damage of earlier rounds.
        let previous_round_s = violation.and_then(|it| it.previous_round_s);
        let faults = results.faults.iter();
        let faults = faults.filter(|it| it.ended_s.is_none() || Some(it.requested_s) > previous_round_s);
        let mut faults = Vec::from_iter(faults.filter_map(|it| Some((it, clock.fault(results, it, to)?))));
        faults.sort_by(|(_, (_, a)), (_, (_, b))| a.unwrap_or(f64::MAX).total_cmp(&b.unwrap_or(f64::MAX)));
        let events = faults
            .into_iter()
            .flat_map(|(fault, period)| events(fault, period, from));
        let (mut earlier, mut during): (Vec<_>, Vec<_>) = events.partition(|it| it.timing == Timing::Earlier);
        // Each earlier fault has two events.
        let omitted_earlier = (earlier.len() / 2).saturating_sub(EARLIER_MAX);
        earlier.drain(..2 * omitted_earlier);
        let omitted = during.len().saturating_sub(events_max);
        let timed = violation.filter(|it| it.has_times());
        sort_by_relevance(&mut during, timed.map_or(to, focus_s));
        during.truncate(events_max);
        for events in [&mut earlier, &mut during] {
            events.sort_by(|a, b| {
                a.at.total_cmp(&b.at)
                    .then(a.fault.id.cmp(&b.fault.id))
                    .then(b.is_start.cmp(&a.is_start))
            });
        }
        let actions = results.uninterpreted_actions().into_iter();
        let mut actions = Vec::from_iter(actions.filter_map(|it| Some((clock.action(it)?, it))));
        actions.retain(|(at, _)| *at < to);
        let during_actions = actions.iter().filter(|(at, _)| *at >= from).count();
        let kept = (during_actions + EARLIER_ACTIONS_MAX).min(events_max);
        actions.drain(..actions.len().saturating_sub(kept));
        Faults {
            actions,
            clock,
            earlier,
            omitted_earlier,
            during,
            omitted: omitted + during_actions.saturating_sub(kept),
            json: super::json_name(results),
        }
    }

    /// A sentence that counts the events that [`Faults::during`] omits.
    pub fn omitted_note(&self) -> Option<String> {
        super::omitted(self.omitted, "more fault event", "", self.json)
    }

    /// The earlier faults in one sentence, for outputs that do not list them.
    pub fn earlier_note(&self) -> Option<String> {
        let end = self.earlier.last()?;
        let last = if self.clock == Clock::Seconds {
            end.fault.with_times()
        } else {
            format!(
                "{} (until {})",
                visible(&end.fault.beginning, 80),
                self.clock.text(end.at)
            )
        };
        Some(match self.earlier.len() / 2 + self.omitted_earlier {
            1 => format!("An earlier fault may have left damage: {last}."),
            all => format!(
                "{} earlier faults may have left damage; the last was {last}.",
                count(all)
            ),
        })
    }
}

/// The start and the end of a fault. The first operation starts at `from`.
fn events(fault: &FaultRow, (start, end): (f64, Option<f64>), from: f64) -> Vec<FaultEvent<'_>> {
    let event = |is_start: bool, at: f64| FaultEvent {
        fault,
        is_start,
        at,
        timing: match end {
            Some(end) if end < from => Timing::Earlier,
            _ if at >= from => Timing::During,
            Some(_) => Timing::Active,
            None => Timing::Throughout,
        },
    };
    [event(true, start)]
        .into_iter()
        .chain(end.map(|end| event(false, end)))
        .collect()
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
            _ if event.at >= focus_s => 1,
            Some(ended_s) if ended_s < focus_s => 2,
            _ => 0,
        };
        (group, (event.at - focus_s).abs())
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
        let mut results = Results::from_json(document.as_bytes()).unwrap();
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
            faults.during.iter().map(|event| event.at).collect(),
            faults.omitted,
        )
    }

    #[test]
    fn a_fault_counts_while_it_is_being_set_up() {
        let document = include_str!("../../../tests/report/golden/results-first.json");
        let mut results = Results::from_json(document.as_bytes()).unwrap();
        let row = results.violations.swap_remove(0);
        results.faults.truncate(1);
        let fault = &mut results.faults[0];
        (fault.requested_s, fault.started_s, fault.ended_s) = (0.0, Some(row.window_s[1] + 1.0), None);
        assert!(
            Faults::new(&results, Some(&row), 1).during[0]
                .text()
                .ends_with("(being set up)")
        );
    }

    #[test]
    fn the_faults_of_earlier_rounds_leave_no_damage() {
        let document = include_str!("../../../tests/report/golden/results-first.json");
        let mut results = Results::from_json(document.as_bytes()).unwrap();
        let mut row = results.violations.swap_remove(0);
        results.faults.truncate(1);
        let fault = &mut results.faults[0];
        (fault.requested_s, fault.started_s, fault.ended_s) = (0.002, Some(0.002), Some(0.003));
        for (previous_round_s, is_named) in [(None, true), (Some(0.001), true), (Some(0.004), false)] {
            row.previous_round_s = previous_round_s;
            let note = Faults::new(&results, Some(&row), 1).earlier_note();
            assert_eq!(note.is_some(), is_named, "{previous_round_s:?}");
        }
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
