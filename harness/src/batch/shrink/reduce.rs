//! Smaller versions of a case. They are only proposals: [`super::search`] finds out which still
//! fail.

use super::case::Case;
use super::fault;
use super::sentence::{duration, with_duration};
use history::text::{counted, listed};
use nemesis::{PlannedFault, Trigger};
use std::ops::Range;

/// The time before the first fault.
const LEAD_MS: u64 = 200;
/// The time after the last fault.
const TAIL_MS: u64 = 1_000;
/// The lowest rate to try, in operations per second.
const RATE_MIN: f64 = 10.0;
/// The first limit to try for clients that had none.
const RATE_LIMITED: f64 = 1_000.0;

/// Pairs of a workload and a simpler workload that has one function fewer but is checked against the same
/// model.
const SIMPLER_WORKLOADS: [(&str, &str); 2] = [("cas-register", "register"), ("guarded", "register")];

/// A smaller case.
#[derive(Clone, Debug, PartialEq)]
pub struct Reduction {
    pub case: Case,
    /// Description of the change, worded to follow "the run": `without 18 of 37 faults`.
    pub change: String,
}

impl Reduction {
    fn new(case: Case, change: String) -> Reduction {
        Reduction { case, change }
    }
}

/// All reductions except removing faults, from coarse to fine.
pub const KINDS: [fn(&Case) -> Vec<Reduction>; 4] = [less_time, fewer_nodes, simpler_faults, less_load];

pub fn without_faults(case: &Case, range: Range<usize>) -> Reduction {
    let change = match &case.faults[range.clone()] {
        [fault] => format!("without {}", with_duration(fault)),
        faults => format!(
            "without {} of {}",
            faults.len(),
            counted(case.faults.len(), "fault")
        ),
    };
    let mut smaller = case.clone();
    smaller.faults.drain(range);
    Reduction::new(smaller, change)
}

/// Removes one fault from every round, if the faults repeat, as they do in most schedule files. A single
/// round may fail too rarely to show which of its faults are needed.
pub fn without_repeated_fault(case: &Case) -> Vec<Reduction> {
    let is_repetition = |one: &PlannedFault, other: &PlannedFault| {
        let lasts_ms = |planned: &PlannedFault| planned.end_ms.saturating_sub(planned.start_ms);
        lasts_ms(one) == lasts_ms(other)
            && (&one.fault, &one.files, &one.when, &one.until, &one.in_recovery)
                == (
                    &other.fault,
                    &other.files,
                    &other.when,
                    &other.until,
                    &other.in_recovery,
                )
    };
    let mut round: Vec<&PlannedFault> = Vec::new();
    for planned in &case.faults {
        if !round.iter().any(|known| is_repetition(known, planned)) {
            round.push(planned);
        }
    }
    if round.len() < 2 || round.len() * 2 > case.faults.len() {
        return Vec::new();
    }
    let without = |removed: &&PlannedFault| {
        let mut smaller = case.clone();
        smaller.faults.retain(|planned| !is_repetition(removed, planned));
        Reduction::new(
            smaller,
            format!("without {} in any round", with_duration(removed)),
        )
    };
    round.iter().map(without).collect()
}

/// Moves the faults to the start of the run, unless they begin there.
pub fn without_start(case: &Case) -> Option<Reduction> {
    let earlier = with_early_faults(case);
    let moved_ms = case.time_limit_ms - earlier.time_limit_ms;
    let change = format!("with all faults {} earlier", duration(moved_ms));
    (moved_ms > 0).then(|| Reduction::new(earlier, change))
}

/// The same case in a run of this length.
pub fn in_time(case: &Case, time_limit_ms: u64) -> Reduction {
    let change = format!(
        "in {} instead of {}",
        duration(time_limit_ms),
        duration(case.time_limit_ms)
    );
    let shorter = Case {
        time_limit_ms,
        ..case.clone()
    };
    Reduction::new(shorter, change)
}

/// The length of a run that ends soon after its last fault.
pub fn time_with_faults(case: &Case) -> u64 {
    let last_ms = case.faults.iter().map(|planned| planned.end_ms).max();
    last_ms.unwrap_or(0) + TAIL_MS
}

/// Moves the faults to the start of the run, and ends it soon after them.
fn less_time(case: &Case) -> Vec<Reduction> {
    let shortest_ms = time_with_faults(case);
    let middle_ms = shortest_ms.midpoint(case.time_limit_ms);
    // Saving less than a tenth of the time is not worth a run.
    let is_worth_a_run = |time_limit_ms: &u64| time_limit_ms * 10 <= case.time_limit_ms * 9;
    let times = [shortest_ms, middle_ms].into_iter().filter(is_worth_a_run);
    let shorter = times.map(|time_limit_ms| in_time(case, time_limit_ms));
    without_start(case).into_iter().chain(shorter).collect()
}

/// Moves the faults to the start of the run, and shortens it accordingly. Changes nothing if they
/// begin early, or one of them waits for a number of operations.
pub fn with_early_faults(case: &Case) -> Case {
    let counts_operations = |planned: &PlannedFault| matches!(planned.when, Some(Trigger::Operations(_)));
    let first_ms = case.faults.iter().map(|planned| planned.start_ms).min();
    let earlier_ms = first_ms.unwrap_or(0).saturating_sub(LEAD_MS);
    let is_possible = earlier_ms >= LEAD_MS && earlier_ms < case.time_limit_ms;
    let mut earlier = case.clone();
    if is_possible && !case.faults.iter().any(counts_operations) {
        for planned in &mut earlier.faults {
            planned.start_ms -= earlier_ms;
            planned.end_ms -= earlier_ms;
        }
        earlier.time_limit_ms -= earlier_ms;
    }
    earlier
}

/// Removes nodes: first down to three, then one at a time. Nodes that no fault targets are removed first.
fn fewer_nodes(case: &Case) -> Vec<Reduction> {
    let is_hit = |name: &str| {
        let mut faults = case.faults.iter();
        faults.any(|planned| fault::targets_node(&planned.fault, name))
    };
    let mut order: Vec<&String> = case.nodes.iter().rev().collect();
    order.sort_by_key(|name| is_hit(name));
    let several = match order.len() {
        count @ 5.. => Some(order[..count - 3].to_vec()),
        _ => None,
    };
    several
        .into_iter()
        .chain(order.iter().map(|name| vec![*name]))
        .map(|removed| {
            let change = format!("without {}", listed(&removed, "and"));
            Reduction::new(without_nodes(case, &removed), change)
        })
        .collect()
}

fn without_nodes(case: &Case, removed: &[&String]) -> Case {
    let rest = |planned: &PlannedFault| {
        let mut rest = planned.fault.clone();
        for name in removed {
            rest = fault::without_node(&rest, name)?;
        }
        Some(PlannedFault {
            fault: rest,
            ..planned.clone()
        })
    };
    Case {
        faults: case.faults.iter().filter_map(rest).collect(),
        nodes: case
            .nodes
            .iter()
            .filter(|node| !removed.contains(node))
            .cloned()
            .collect(),
        ..case.clone()
    }
}

fn simpler_faults(case: &Case) -> Vec<Reduction> {
    let mut reductions = Vec::new();
    for (index, planned) in case.faults.iter().enumerate() {
        for simpler in fault::simpler(planned, &case.nodes) {
            let change = format!(
                "with {} instead of {}",
                with_duration(&simpler),
                with_duration(planned)
            );
            let mut smaller = case.clone();
            smaller.faults[index] = simpler;
            smaller.faults.sort_by_key(|planned| planned.start_ms);
            reductions.push(Reduction::new(smaller, change));
        }
    }
    reductions
}

/// Reduces the number of clients and objects, the rate, and the kinds of operations.
fn less_load(case: &Case) -> Vec<Reduction> {
    let clients = smaller(case.clients).map(|clients| Case {
        clients,
        ..case.clone()
    });
    let keys = smaller(case.key_count).map(|key_count| Case {
        key_count,
        ..case.clone()
    });
    let rates = match case.rate {
        0.0 => vec![RATE_LIMITED],
        rate => vec![(rate / 8.0).round(), (rate / 2.0).round()],
    };
    let rates = rates
        .into_iter()
        .filter(|rate| *rate >= RATE_MIN)
        .map(|rate| Case { rate, ..case.clone() });
    let workloads = SIMPLER_WORKLOADS
        .iter()
        .filter(|(name, _)| *name == case.workload)
        .map(|(_, simpler)| Case {
            workload: (*simpler).to_owned(),
            ..case.clone()
        });
    clients
        .chain(keys)
        .chain(rates)
        .chain(workloads)
        .map(|smaller| {
            let change = load_change(case, &smaller);
            Reduction::new(smaller, change)
        })
        .collect()
}

/// An eighth and a half of a number, but at least 1.
fn smaller(number: u32) -> impl Iterator<Item = u32> {
    let numbers = [number / 8, number / 2].map(|smaller| smaller.max(1));
    numbers.into_iter().filter(move |smaller| *smaller < number)
}

fn load_change(case: &Case, smaller: &Case) -> String {
    if smaller.workload != case.workload {
        return format!("with workload {} instead of {}", smaller.workload, case.workload);
    }
    let (now, then, noun) = if smaller.clients != case.clients {
        (smaller.clients, case.clients, "client")
    } else if smaller.key_count != case.key_count {
        (smaller.key_count, case.key_count, "object")
    } else {
        return format!("with {} operations/s", smaller.rate);
    };
    format!("with {} instead of {then}", counted(now as usize, noun))
}

#[cfg(test)]
mod tests {
    use super::super::case::tests::case;
    use super::*;

    const KILL_AND_PAUSE: &str = r#"
        {"start_ms": 3000, "end_ms": 3400, "fault": {"kind": "kill", "nodes": ["n5"]}},
        {"start_ms": 3200, "end_ms": 4000, "fault": {"kind": "pause", "nodes": ["n1", "n5"]}}"#;

    fn changes(reductions: &[Reduction]) -> Vec<&str> {
        reductions.iter().map(|reduction| &*reduction.change).collect()
    }

    #[test]
    fn faults_move_to_the_start_and_the_run_ends_after_them() {
        let case = case(KILL_AND_PAUSE);
        let reductions = less_time(&case);
        assert_eq!(
            changes(&reductions),
            [
                "with all faults 2.8 s earlier",
                "in 5 s instead of 10 s",
                "in 7.5 s instead of 10 s"
            ]
        );
        let earlier = &reductions[0].case;
        assert_eq!(
            (earlier.faults[0].start_ms, earlier.faults[1].end_ms),
            (200, 1200)
        );
        assert_eq!(earlier.time_limit_ms, 7_200);
        let shortest = Case {
            time_limit_ms: 2_200,
            ..earlier.clone()
        };
        assert_eq!(less_time(&shortest), []);
    }

    #[test]
    fn faults_that_count_operations_keep_their_time() {
        let waiting = r#"{"start_ms": 3000, "end_ms": 3400, "when": {"operations": 200},
            "fault": {"kind": "kill", "nodes": ["n5"]}}"#;
        let case = case(waiting);
        assert_eq!(with_early_faults(&case), case);
    }

    #[test]
    fn nodes_without_faults_are_removed_first() {
        let case = case(KILL_AND_PAUSE);
        let reductions = fewer_nodes(&case);
        assert_eq!(
            changes(&reductions),
            [
                "without n4 and n3",
                "without n4",
                "without n3",
                "without n2",
                "without n5",
                "without n1"
            ]
        );
        let without_n5 = &reductions[4].case;
        assert_eq!(without_n5.nodes, ["n1", "n2", "n3", "n4"]);
        assert_eq!(without_n5.faults.len(), 1, "the kill had no other node");
        assert!(reductions.iter().all(|reduction| reduction.case.is_valid()));
    }

    #[test]
    fn the_load_shrinks_to_one_client_and_one_object() {
        let mut case = case("");
        let mut steps = 0;
        while let Some(reduction) = less_load(&case).into_iter().next() {
            case = reduction.case;
            steps += 1;
        }
        assert_eq!((case.clients, case.key_count, case.rate), (1, 1, 10.0));
        assert!(steps < 10, "{steps}");
        case.workload = "cas-register".to_owned();
        assert_eq!(
            changes(&less_load(&case)),
            ["with workload register instead of cas-register"]
        );
    }
}
