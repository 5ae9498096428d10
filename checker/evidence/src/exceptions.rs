//! The exceptions that nodes have printed and survived.
//!
//! An exception is no verdict, because programs also log exceptions on purpose. But it may have ended a thread that the node
//! needs. Stepped rounds check that with a liveness check, and [`stopped_node`] checks the timed part of a run.

use crate::{Failure, Rule, SetAside, recorded, table};
use history::note::Comparison;
pub use history::note::{Exception, ExceptionStep};
use history::notes;
use history::text::{seconds, visible};
use history::{History, Outcome, Phase, timeline};
use std::collections::BTreeMap;

/// A node has stopped if the others have worked without it for this long, beyond its faults and the failover time.
const CALM_NS_MIN: u64 = 3_000_000_000;
/// For so long after an exception, other threads of the node may still finish earlier work.
const BACKLOG_NS: u64 = 1_000_000_000;
/// The least number of its operations that have to fail in that time.
const FAILURES_MIN: usize = 3;

fn first_place(exception: &Exception) -> String {
    let Some(ExceptionStep { round, number, file }) = &exception.step else {
        return format!("at {:.1} s", exception.first_us as f64 / 1e6);
    };
    let mut place = match number {
        0 => "during the start".to_owned(),
        number => format!("in step {number}"),
    };
    place.extend(round.map(|round| format!(" of round {round}")));
    place.extend(file.as_ref().map(|file| format!(" ({file} in the run)")));
    place
}

/// Each distinct exception, and each node of which the timed part cannot tell whether it still worked afterwards.
pub(crate) fn set_aside(history: &History) -> Vec<SetAside> {
    let mut entries = Vec::from_iter(notes!(history, Exception).map(|it| {
        let text = format!(
            "a node survived an exception, first {} {}: {}",
            it.node,
            first_place(it),
            it.text
        );
        table::set_aside(table::EXCEPTION, text)
            .about(&it.signature)
            .times(it.count)
    }));
    for (exception, aftermath) in aftermaths(history) {
        if aftermath == Aftermath::Unknown {
            let text = format!(
                "no operation and no compared line shows whether {} still worked after its last exception",
                exception.node
            );
            entries.push(table::set_aside(table::NODE_NOT_CHECKED, text).at([exception.node]));
        }
    }
    entries
}

/// The failed rule if a node has stopped working after an exception, while the other nodes went on.
pub fn stopped_node(history: &History) -> Option<Rule> {
    aftermaths(history)
        .into_iter()
        .find_map(|(exception, aftermath)| {
            let Aftermath::Stopped(symptom) = aftermath else {
                return None;
            };
            let value = format!(
                "node {} {symptom} after its exception at {:.1} s, while other nodes did: {}",
                visible(&exception.node, 40),
                seconds(exception.last_us.saturating_mul(1000)),
                visible(&exception.text, 300)
            );
            Some(Rule::of_system(Failure::Stall, table::RECOVERED, false, value))
        })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Aftermath {
    Worked,
    Stopped(&'static str),
    Unknown,
}

/// The last exception of each node outside stepped rounds, and what the node did afterwards.
fn aftermaths(history: &History) -> Vec<(Exception, Aftermath)> {
    let mut timed = Vec::from_iter(notes!(history, Exception).filter(|it| it.step.is_none()).cloned());
    timed.sort_by_key(|it| it.last_us);
    let last = BTreeMap::from_iter(timed.into_iter().map(|it| (it.node.clone(), it)));
    let with_aftermath = |it: Exception| {
        let aftermath = aftermath(history, &it);
        (it, aftermath)
    };
    last.into_values().map(with_aftermath).collect()
}

fn aftermath(history: &History, exception: &Exception) -> Aftermath {
    let [first_ns, last_ns] = [exception.first_us, exception.last_us].map(|us| us.saturating_mul(1000));
    let node = history.nodes.iter().position(|it| *it == exception.node);
    let start_ns = timeline::phase_start_ns(history, Phase::Run).unwrap_or(0);
    let operations = recorded::sent_operations(history).map(|(_, it)| it);
    let (own, others): (Vec<_>, Vec<_>) = operations
        .filter(|it| it.start_ns >= start_ns)
        .partition(|it| Some(usize::from(it.node)) == node);
    let last_success_ns = |operations: &[&history::Operation]| {
        let successes = operations.iter().filter(|it| it.outcome == Outcome::Ok);
        successes.map(|it| it.start_ns).max()
    };
    let mut lines_us = Comparison::of(history).unwrap_or_default().last_value_us;
    let own_line_ns = lines_us.remove(&exception.node).map(|us| us.saturating_mul(1000));
    // A node that logs an exception for each request has worked between its exceptions.
    let since_ns = last_success_ns(&own).max(own_line_ns);
    if since_ns > Some(last_ns.saturating_add(BACKLOG_NS)) {
        return Aftermath::Worked;
    }
    let from_ns = first_ns.max(since_ns.unwrap_or(0));
    let failures = own.iter().filter(|it| it.start_ns > from_ns).count();
    let outlasts = |until_ns: Option<u64>| {
        until_ns.is_some_and(|it| has_calm_span(history, &exception.node, from_ns, it))
    };
    if history.setup.rounds {
        // Each round has new processes, and its own check of the recovery.
        Aftermath::Worked
    } else if own_line_ns.is_some() && outlasts(lines_us.values().min().map(|us| us.saturating_mul(1000))) {
        Aftermath::Stopped("printed no compared line")
    } else if !recorded::is_served_by_primary(history)
        && last_success_ns(&own).is_some()
        && failures >= FAILURES_MIN
        && outlasts(last_success_ns(&others))
    {
        Aftermath::Stopped("completed no operation")
    } else if since_ns > Some(last_ns) {
        Aftermath::Worked
    } else {
        Aftermath::Unknown
    }
}

/// Whether the time between the last fault of a node and `until_ns` was long enough for the node to catch up. The other nodes
/// have worked until then, so their faults explain nothing.
fn has_calm_span(history: &History, node: &str, from_ns: u64, until_ns: u64) -> bool {
    let faults = timeline::faults(history);
    let faults = faults
        .iter()
        .filter(|it| it.fault.nodes().contains(&node) && it.installed_ns.is_some_and(|ns| ns < until_ns));
    let healed_ns = faults.map(|it| it.healed_ns.unwrap_or(u64::MAX)).max();
    let failover_ns = history.header.as_ref().and_then(|it| it.failover_ns);
    let calm_ns = until_ns.saturating_sub(from_ns.max(healed_ns.unwrap_or(0)));
    calm_ns >= CALM_NS_MIN.saturating_add(failover_ns.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::Run;
    use serde_json::json;

    /// A run in which n3 has an exception at 5 s.
    fn run() -> Run {
        let exception = json!({
            "signature": "KeyError at a.py:3", "text": "KeyError: 7 at a.py:3", "node": "n3", "count": 2,
            "first_us": 5_000_000, "last_us": 5_000_000,
        });
        Run::new(3).note(29_000, "survived-exception", &exception)
    }

    fn with_lines(run: Run, n3_s: u64) -> Run {
        let last = json!({"n1": 25_000_000, "n2": 25_000_000, "n3": n3_s * 1_000_000});
        let lines =
            json!({"patterns": [], "disagreements": [], "is_only_check": false, "last_value_us": last});
        run.note(29_000, "agreement", &lines)
    }

    fn judge(run: &Run, refuses_from_ms: u64) -> (Option<String>, Vec<String>) {
        let outcome = |ms, node, _: &str| {
            if node == 3 && ms >= refuses_from_ms {
                "fail"
            } else {
                "ok"
            }
        };
        let history = run.history(outcome);
        let clauses = Vec::from_iter(set_aside(&history).iter().map(SetAside::clause));
        (stopped_node(&history).map(|it| it.value), clauses)
    }

    #[test]
    fn an_exception_is_named_and_is_no_verdict() {
        let named = "a node survived an exception, first n3 at 5.0 s: KeyError: 7 at a.py:3".to_owned();
        let (stall, clauses) = judge(&run(), u64::MAX);
        assert!(
            stall.is_none() && clauses.len() == 1 && clauses[0].starts_with(&named),
            "{clauses:?}"
        );
        assert_eq!(
            judge(&with_lines(run().served_by_primary(), 25), 0),
            (None, clauses)
        );
    }

    #[test]
    fn a_node_that_stops_working_after_an_exception_is_a_stall() {
        let stall = judge(&run(), 5_000).0.unwrap();
        assert!(
            stall.starts_with("node n3 completed no operation after its exception at 5.0 s"),
            "{stall}"
        );
        let stall = judge(&with_lines(run().served_by_primary(), 4), 0).0.unwrap();
        assert!(stall.starts_with("node n3 printed no compared line"), "{stall}");
    }

    #[test]
    fn a_fault_of_another_node_does_not_excuse_a_node_that_has_stopped() {
        let pause = json!({"kind": "pause", "nodes": ["n2"]});
        let run = with_lines(run().served_by_primary(), 4).fault(&pause, 4_500, 23_000);
        assert!(judge(&run, 0).0.is_some());
    }

    #[test]
    fn a_node_that_had_no_chance_to_work_is_named_as_not_checked() {
        let partition = json!({"kind": "pause", "nodes": ["n3"]});
        let late_fault = with_lines(run().served_by_primary(), 4).fault(&partition, 4_500, 23_000);
        for run in [run().served_by_primary(), late_fault] {
            let (stall, clauses) = judge(&run, 0);
            assert!(
                stall.is_none() && clauses[1].contains("whether n3 still worked"),
                "{clauses:?}"
            );
        }
    }
}
