use super::*;
use crate::checker::cases::{Case, all};
use checker::Verdict;
use std::collections::BTreeMap;

fn bytes(plan: HistoryPlan) -> Vec<u8> {
    let mut bytes = Vec::new();
    plan.write(&mut bytes).unwrap();
    bytes
}

fn plan(case: &Case, events: u64, seed: u64) -> HistoryPlan {
    HistoryPlan {
        events,
        seed,
        ..case.plan
    }
}

#[test]
fn a_history_depends_only_on_its_plan() {
    let case = &all(1000, 1)[0];
    assert_eq!(bytes(plan(case, 1000, 1)), bytes(plan(case, 1000, 1)));
    assert_ne!(bytes(plan(case, 1000, 1)), bytes(plan(case, 1000, 2)));
}

/// Whether a case is fast enough for this test; `tests/measure/speed.rs` checks all cases with longer histories. In
/// short histories with many concurrent or unknown operations, the search for weaker consistency models takes
/// 2 s per violation.
fn is_quick(case: &Case) -> bool {
    !case.streamed
        && (case.plan.wrong.is_none() || case.plan.processes == 5 && case.plan.unknown_percent <= 1)
}

#[test]
#[ignore = "needs a long run"]
fn the_checker_finds_the_planned_verdict() {
    for case in all(1000, 1).iter().filter(|case| is_quick(case)) {
        for seed in 1..=2 {
            let history = history::read_bytes(&bytes(plan(case, 1000, seed))).unwrap();
            assert_eq!(history.events, 1000, "{}", case.name);
            let limits = checker::Limits {
                time: Some(std::time::Duration::from_secs(60)),
                memory_bytes: Some(1 << 30),
            };
            let options = checker::Settings {
                limits,
                ..checker::Settings::default()
            };
            let analysis = case.plan.kind.model().check(&history, &options).unwrap();
            let expected = match case.plan.wrong {
                Some(_) => Verdict::Invalid,
                None => Verdict::Valid,
            };
            assert_eq!(analysis.verdict, expected, "{}, seed {seed}", case.name);
        }
    }
}

#[test]
fn only_a_response_near_the_end_is_wrong() {
    let cases = all(2000, 1);
    for case in cases
        .iter()
        .filter(|case| case.plan.wrong.is_some() && !case.streamed)
    {
        let events: Vec<Event> = Events::new(case.plan).collect();
        // Without the wrong response, the history begins with the same events.
        let correct_plan = HistoryPlan {
            wrong: None,
            ..case.plan
        };
        let correct_events: Vec<Event> = Events::new(correct_plan).collect();
        let first_difference = events
            .iter()
            .zip(&correct_events)
            .position(|(event, correct)| event != correct);
        assert!(
            first_difference >= Some(1840),
            "{}: {first_difference:?}",
            case.name
        );
    }
}

#[test]
fn the_percentage_of_unknown_outcomes_is_as_planned() {
    for percent in [0, 10, 50] {
        let cases = all(20_000, 1);
        let case = cases
            .iter()
            .find(|case| case.plan.unknown_percent == percent && case.plan.wrong.is_none())
            .unwrap();
        let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
        for event in Events::new(case.plan) {
            let kind = match event.kind {
                EventType::Info => "info",
                EventType::Invoke => "invoke",
                EventType::Ok | EventType::Fail => "known",
            };
            *counts.entry(kind).or_default() += 1;
        }
        let unknown = f64::from(counts.get("info").copied().unwrap_or(0));
        let actual = unknown / f64::from(counts["invoke"]) * 100.0;
        assert!((actual - f64::from(percent)).abs() < 2.0, "{percent}: {actual}");
    }
}
