//! Compares the decree check with brute force on small random histories, and tests its sentences on fixed
//! histories.

use super::NULL_PROPOSED;
use crate::proof::argument;
use crate::{CheckError, Model, ReasonKind, SpanKind, Verdict, check};
use history::{Event, EventType, Header, History, Operation, Outcome, Value, Writer, read_bytes};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

/// Events as (process, kind, function, value), 100 ms apart, all on decree 147.
type Script<'a> = &'a [(u64, EventType, &'a str, serde_json::Value)];

fn history(script: Script) -> History {
    let header = Header {
        schema: history::SCHEMA.into(),
        run: "test".into(),
        system: "paxos".into(),
        workload: "decree".into(),
        model: "decree".into(),
        seed: 0,
        nodes: vec!["n1".into(), "n2".into()],
        clients: 4,
        nemesis: vec![],
        client_timeout_ns: 1,
        failover_ns: None,
        served_by_primary: false,
        started_at: "2026-11-23T06:45:12Z".into(),
    };
    let mut bytes = Vec::new();
    let mut writer = Writer::new(&mut bytes, &header).unwrap();
    for (number, (process, kind, f, value)) in script.iter().enumerate() {
        let node = format!("n{}", process % 2 + 1);
        let mut event = Event {
            index: 0,
            time: number as u64 * 100_000_000,
            process: *process,
            kind: *kind,
            f: (*f).to_owned(),
            key: Some(json!(147)),
            value: value.clone(),
            node: Some(node),
            error: None,
        };
        writer.event(&mut event).unwrap();
    }
    read_bytes(&bytes).unwrap()
}

use EventType::{Fail, Info, Invoke, Ok as Returned};

fn violation_of(script: Script) -> crate::Violation {
    let analysis = check(&history(script), Model::Decree).unwrap();
    assert_eq!(analysis.verdict, Verdict::Invalid);
    let violation = analysis.violations[0].clone();
    assert!(
        violation.shrink.verified && violation.shrink.minimal,
        "{violation:?}"
    );
    assert!(argument::is_cycle(&violation.reasons), "{violation:?}");
    violation
}

/// The general search may find a contradiction before the one that the explanation shows.
#[test]
fn every_algorithm_explains_the_same_contradiction() {
    let script = [
        (0, Invoke, "propose", json!(17)),
        (0, Returned, "propose", json!(17)),
        (5, Invoke, "propose", json!(42)),
        (1, Invoke, "read", json!(null)),
        (2, Invoke, "read", json!(null)),
        (2, Returned, "read", json!(42)),
        (1, Returned, "read", json!(42)),
        (1, Invoke, "read", json!(null)),
        (1, Returned, "read", json!(17)),
        (2, Invoke, "read", json!(null)),
        (2, Returned, "read", json!(17)),
    ];
    let settings = crate::Settings {
        algorithm: crate::Algorithm::Search,
        ..crate::Settings::default()
    };
    let analysis = Model::Decree.check(&history(&script), &settings).unwrap();
    assert_eq!(analysis.violations[0].sentence, violation_of(&script).sentence);
}

#[test]
fn two_decisions_are_explained_by_the_clearest_pair() {
    let violation = violation_of(&[
        (0, Invoke, "propose", json!(17)),
        (0, Returned, "propose", json!(17)),
        (1, Invoke, "read", json!(null)),
        (3, Invoke, "propose", json!(42)),
        (1, Returned, "read", json!(42)),
        (3, Returned, "propose", json!(42)),
    ]);
    assert_eq!(violation.code, "decree.two-decisions");
    assert_eq!(
        violation.sentence,
        "Decree 147 was decided twice: first as 17, then as 42."
    );
    assert_eq!(
        violation
            .core
            .iter()
            .map(|member| member.operation)
            .collect::<Vec<_>>(),
        [0, 2]
    );
    assert_eq!(
        violation.reasons[0].kind,
        ReasonKind::RealTime { gap_ns: 200_000_000 }
    );
    assert_eq!(
        violation.reasons[0].sentence,
        "A comes before B: A completed 200 ms before B began."
    );
    assert_eq!(violation.reasons[0].short, "A completed 200 ms before B began");
    assert_eq!(
        violation.reasons[1].sentence,
        "B must come before A: B returned its own value, so nothing had been decided."
    );
    assert_eq!(
        violation.orders[0].sentence,
        "B must return 17 here, but returned 42."
    );
    let values: Vec<&str> = violation
        .spans
        .iter()
        .filter(|span| span.kind == SpanKind::Value)
        .map(|span| span.text.as_str())
        .collect();
    assert_eq!(values, ["17", "42"], "147 is the name of the decree");
    let json_text = |text: &str| Some(text.to_owned());
    assert_eq!(
        (&violation.orders[0].must, &violation.orders[0].was),
        (&json_text("17"), &json_text("42"))
    );
    assert_eq!(violation.shrink.steps, [3, 2]);
    for part in [
        "B: client 3 through n2",
        "propose(42) at 0.300 s",
        "42 at 0.500 s.",
    ] {
        assert!(violation.detail[1].contains(part), "{:?}", violation.detail[1]);
    }
}

#[test]
fn a_decision_that_a_later_read_misses_is_undone() {
    let violation = violation_of(&[
        (0, Invoke, "propose", json!(17)),
        (0, Returned, "propose", json!(17)),
        (1, Invoke, "read", json!(null)),
        (1, Returned, "read", json!(null)),
    ]);
    assert_eq!(violation.code, "decree.undone");
    assert_eq!(
        violation.sentence,
        "Decree 147 was decided as 17, but a read 100 ms later found it undecided."
    );
    let expected: Vec<(Option<&str>, Option<&str>)> = violation
        .orders
        .iter()
        .map(|order| (order.must.as_deref(), order.was.as_deref()))
        .collect();
    // The other order breaks by real time.
    assert_eq!(expected, [(Some("17"), Some("null")), (None, None)]);
}

#[test]
fn a_proposal_may_win_long_after_its_timeout() {
    let script = [
        (0, Invoke, "propose", json!(17)),
        (0, Info, "propose", json!(null)),
        (1, Invoke, "read", json!(null)),
        (1, Returned, "read", json!(null)),
        (1, Invoke, "read", json!(null)),
        (1, Returned, "read", json!(17)),
    ];
    let history = history(&script);
    assert_eq!(check(&history, Model::Decree).unwrap().verdict, Verdict::Valid);
    assert_eq!(
        Model::Decree
            .witness(&history, &crate::Settings::default(), 0)
            .unwrap()
            .unwrap(),
        [1, 0, 2]
    );
}

#[test]
fn hostile_values_are_truncated_and_escaped_in_sentences() {
    let hostile = format!("\u{1b}[31m\u{202e}{}", "x".repeat(1_000_000));
    let violation = violation_of(&[
        (0, Invoke, "read", json!(null)),
        (0, Returned, "read", json!(hostile)),
    ]);
    assert!(
        violation.sentence.chars().count() < 150,
        "{}",
        violation.sentence.len()
    );
    assert!(!violation.sentence.contains(['\u{1b}', '\u{202e}']));
}

#[test]
fn unknown_functions_and_null_proposals_are_rejected() {
    let error = |script: Script| check(&history(script), Model::Decree).unwrap_err();
    let unknown = error(&[(0, Invoke, "cas", json!([1, 2]))]);
    assert!(
        matches!(&unknown, CheckError::UnknownFunction { f, .. } if f == "cas"),
        "{unknown}"
    );
    let null = error(&[(0, Invoke, "propose", json!(null))]);
    let expected = CheckError::Malformed {
        event: 0,
        problem: NULL_PROPOSED,
    };
    assert_eq!(null, expected);
}

/// Tries every order recursively.
fn brute_force(operations: &[Operation], propose: u8, decided: Value) -> bool {
    if operations
        .iter()
        .all(|operation| operation.outcome != Outcome::Ok)
    {
        return true;
    }
    operations.iter().enumerate().any(|(index, operation)| {
        let blocked = operations
            .iter()
            .any(|other| other.outcome == Outcome::Ok && other.complete < operation.invoke);
        if blocked || operation.outcome == Outcome::Fail {
            return false;
        }
        let next = if operation.f == propose && decided.is_null() {
            operation.input
        } else {
            decided
        };
        if operation.outcome == Outcome::Ok && operation.output != next {
            return false;
        }
        let mut rest = operations.to_vec();
        rest.remove(index);
        brute_force(&rest, propose, next)
    })
}

fn is_legal(history: &History) -> bool {
    brute_force(
        &history.operations,
        history.function("propose").unwrap_or(99),
        Value::NULL,
    )
}

/// A random history of two to seven operations. The responses come from a correct implementation that applies
/// each operation at a random time. In most histories, one response is then replaced at random.
fn random(rng: &mut ChaCha8Rng) -> History {
    let processes = rng.random_range(2..=4u64);
    let operations = rng.random_range(2..=7);
    let mut open: Vec<Option<(usize, bool)>> = vec![None; processes as usize];
    let mut next_process: Vec<u64> = (0..processes).collect();
    let mut script: Vec<(u64, EventType, &str, serde_json::Value)> = Vec::new();
    let (mut started, mut decided) = (0, json!(null));
    // The values of abandoned proposals, which may still take effect.
    let mut abandoned: Vec<serde_json::Value> = Vec::new();
    while started < operations || open.iter().any(Option::is_some) {
        if !abandoned.is_empty() && rng.random_bool(0.3) {
            let value = abandoned.remove(rng.random_range(0..abandoned.len()));
            if decided.is_null() {
                decided = value;
            }
        }
        let client = rng.random_range(0..processes as usize);
        let Some((invocation, _)) = open[client] else {
            if started < operations {
                let (f, value) = if rng.random_bool(0.5) {
                    ("propose", json!(rng.random_range(1..=3)))
                } else {
                    ("read", json!(null))
                };
                script.push((next_process[client], Invoke, f, value));
                open[client] = Some((script.len() - 1, false));
                started += 1;
            }
            continue;
        };
        let (process, _, f, value) = script[invocation].clone();
        let end = rng.random_range(0..10);
        if end == 0 {
            script.push((process, Fail, f, json!(null)));
        } else if end <= 2 {
            if f == "propose" {
                abandoned.push(value);
            }
            // Half of the operations of unknown outcome have no completion event.
            if rng.random_bool(0.5) {
                script.push((process, Info, f, json!(null)));
            }
            next_process[client] += processes;
        } else {
            if f == "propose" && decided.is_null() {
                decided = value;
            }
            script.push((process, Returned, f, decided.clone()));
        }
        open[client] = None;
    }
    if rng.random_bool(0.6) {
        let answers: Vec<usize> = (0..script.len())
            .filter(|index| script[*index].1 == Returned)
            .collect();
        if !answers.is_empty() {
            let index = answers[rng.random_range(0..answers.len())];
            script[index].3 = [json!(null), json!(1), json!(2), json!(3)][rng.random_range(0..4)].clone();
        }
    }
    history(&script)
}

fn histories() -> usize {
    crate::tests::histories(5_000) as usize
}

#[test]
fn on_random_histories_the_checker_and_brute_force_agree() {
    let seed = 20_261_123;
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let (mut legal, mut illegal, mut codes) = (0, 0, std::collections::BTreeMap::new());
    for number in 0..histories() {
        let history = random(&mut rng);
        let analysis = check(&history, Model::Decree)
            .unwrap_or_else(|error| panic!("seed {seed}, history {number}: {error}"));
        let expected = if is_legal(&history) {
            Verdict::Valid
        } else {
            Verdict::Invalid
        };
        assert_eq!(
            analysis.verdict, expected,
            "seed {seed}, history {number}: {:#?}",
            history.operations
        );
        match analysis.violations.first() {
            None => legal += 1,
            Some(violation) => {
                illegal += 1;
                *codes.entry(violation.code).or_insert(0) += 1;
                assert!(
                    violation.shrink.minimal,
                    "seed {seed}, history {number}: {violation:#?}"
                );
                assert!(
                    argument::is_cycle(&violation.reasons),
                    "seed {seed}, history {number}: {violation:#?}"
                );
                let kept = |member: &crate::CoreOperation| {
                    let operation = history.operations[member.operation as usize];
                    if member.answer_counts {
                        operation
                    } else {
                        Operation {
                            invoke: operation.invoke,
                            ..relaxed(operation)
                        }
                    }
                };
                let core: Vec<Operation> = violation.core.iter().map(kept).collect();
                assert!(
                    !is_legal_relaxed(&history, &core),
                    "seed {seed}, history {number}: {violation:#?}"
                );
            }
        }
    }
    assert!(
        legal > histories() / 5 && illegal > histories() / 5,
        "{legal} legal, {illegal} illegal"
    );
    assert_eq!(codes.len(), 6, "every kind of violation occurs: {codes:?}");
}

/// Brute force over a core. Every other proposal is of unknown outcome and as early as possible, so
/// it may take effect at any time or never.
fn is_legal_relaxed(history: &History, core: &[Operation]) -> bool {
    let propose = history.function("propose").unwrap_or(99);
    let weak = |operation: &&Operation| {
        operation.f == propose
            && operation.outcome != Outcome::Fail
            && !core
                .iter()
                .any(|kept| kept.process == operation.process && kept.invoke == operation.invoke)
    };
    let others = history
        .operations
        .iter()
        .filter(weak)
        .map(|operation| relaxed(*operation));
    let all: Vec<Operation> = core.iter().copied().chain(others).collect();
    brute_force(&all, propose, Value::NULL)
}

fn relaxed(operation: Operation) -> Operation {
    Operation {
        outcome: Outcome::Info,
        invoke: 0,
        complete: history::NEVER,
        output: Value::NULL,
        ..operation
    }
}

#[test]
fn the_comparison_notices_a_checker_that_is_wrong() {
    // A checker without the third rule: no null read after the decision.
    let without_rule_three = |history: &History| {
        let mut forgiving = history.clone();
        forgiving.operations.retain(|operation| {
            operation.f == 0 && history.functions[0] == "propose" || !operation.output.is_null()
        });
        check(&forgiving, Model::Decree).unwrap().verdict
    };
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let noticed = (0..2_000).filter(|_| {
        let history = random(&mut rng);
        let expected = if is_legal(&history) {
            Verdict::Valid
        } else {
            Verdict::Invalid
        };
        without_rule_three(&history) != expected
    });
    assert!(noticed.count() > 10);
}

#[test]
fn weakening_never_makes_a_legal_history_illegal() {
    let mut rng = ChaCha8Rng::seed_from_u64(2);
    let mut tried = 0;
    while tried < 10_000 {
        let mut history = random(&mut rng);
        if !is_legal(&history) {
            continue;
        }
        tried += 1;
        let propose = history.function("propose").unwrap_or(99);
        while !history.operations.is_empty() && rng.random_bool(0.8) {
            let index = rng.random_range(0..history.operations.len());
            let operation = &mut history.operations[index];
            if operation.f == propose && operation.outcome != Outcome::Fail {
                *operation = relaxed(*operation);
            } else {
                history.operations.remove(index);
            }
            assert!(is_legal(&history), "{:#?}", history.operations);
        }
    }
}

#[test]
fn nodes_with_their_own_values_must_only_agree() {
    let code = |first: serde_json::Value, second: serde_json::Value| {
        let mut history = history(&[
            (0, Invoke, "read", json!(null)),
            (0, Returned, "read", first),
            (1, Invoke, "propose", json!(1)),
            (1, Info, "propose", json!(1)),
            (0, Invoke, "read", json!(null)),
            (0, Returned, "read", second),
        ]);
        history.setup.own_values = true;
        let codes = [crate::Algorithm::Best, crate::Algorithm::Search].map(|algorithm| {
            let settings = crate::Settings {
                algorithm,
                ..crate::Settings::default()
            };
            let analysis = Model::Decree.check(&history, &settings).unwrap();
            assert_eq!(analysis.verdict == Verdict::Valid, analysis.violations.is_empty());
            analysis.violations.first().map(|violation| violation.code)
        });
        assert_eq!(codes[0], codes[1]);
        codes[0]
    };
    assert_eq!(code(json!(101), json!(101)), None);
    assert_eq!(code(json!(null), json!(101)), None);
    assert_eq!(code(json!(101), json!(102)), Some("decree.two-decisions"));
    assert_eq!(code(json!(101), json!(null)), Some("decree.undone"));
}
