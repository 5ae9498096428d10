//! Compares the register algorithms with the general search, on histories that are too long for brute force.

use super::op_table::OpTable;
use super::{beam, *};
use crate::proof::verify;
use crate::{Calls, Limits};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::time::Duration;

/// Generates a history of a simulated register with random parameters. Some calls have an unknown outcome,
/// and some reads return a wrong value.
pub(super) fn generate_any(rng: &mut ChaCha8Rng) -> Calls<Op, Response> {
    let clients = rng.random_range(2..=7);
    let length = rng.random_range(10..=30);
    let unknown = [0.0, 0.05, 0.3][rng.random_range(0..3)];
    let wrong = [0.0, 0.1][rng.random_range(0..2)];
    generate(rng, clients, length, unknown, wrong)
}

/// Generates a history of `length` calls by `clients` clients. `unknown` is the share of unknown outcomes,
/// and `wrong` the share of wrong reads.
pub(super) fn generate(
    rng: &mut ChaCha8Rng,
    clients: usize,
    length: usize,
    unknown: f64,
    wrong: f64,
) -> Calls<Op, Response> {
    let values = rng.random_range(2..=6);
    let strict = rng.random_bool(0.3);
    let mut calls = Calls::new();
    let mut pending: Vec<Option<(crate::Invoked, Op, Option<Response>)>> = vec![None; clients];
    let mut abandoned = Vec::new();
    let mut state = Value::NULL;
    let apply = |state: &mut Value, op: Op| match op {
        Op::Read => Response::Value(*state),
        Op::Write(new) => {
            *state = new;
            Response::Done
        }
        Op::Cas(old, new) if *state == old => {
            *state = new;
            Response::Done
        }
        Op::Cas(..) => Response::Failed,
    };
    let mut started = 0;
    while started < length || pending.iter().any(Option::is_some) {
        if !abandoned.is_empty() && rng.random_bool(0.1) {
            let late = abandoned.swap_remove(rng.random_range(0..abandoned.len()));
            apply(&mut state, late);
        }
        let mut value = || Value::integer(rng.random_range(1..=values)).unwrap();
        let (a, b) = (value(), value());
        let client = rng.random_range(0..clients);
        match pending[client].take() {
            None if started < length => {
                started += 1;
                let op = match rng.random_range(0..4) {
                    0 => Op::Write(a),
                    1 => Op::Cas(a, b),
                    _ => Op::Read,
                };
                pending[client] = Some((calls.invoke(op), op, None));
            }
            None => {}
            Some((_, op, None)) if rng.random_bool(unknown) => abandoned.push(op),
            Some((call, op, None)) => pending[client] = Some((call, op, Some(apply(&mut state, op)))),
            Some((call, Op::Read, Some(_))) if rng.random_bool(wrong) => calls.ok(call, Response::Value(a)),
            // A call without a response may have taken effect; one that failed has not.
            Some((_, _, Some(Response::Failed))) if !strict => {}
            Some((call, _, Some(response))) => calls.ok(call, response),
        }
    }
    calls
}

#[test]
fn every_algorithm_agrees_with_the_general_search_on_longer_histories() {
    let history = History::default();
    let register = Register::new(&history, &Settings::default()).unwrap();
    let mut rng = ChaCha8Rng::seed_from_u64(5);
    let budget = Budget::new(&Limits::default());
    let (mut legal, mut illegal, mut recent) = (0, 0, 0);
    for number in 0..crate::tests::histories(1_000) {
        let calls = generate_any(&mut rng);
        let calls = calls.as_slice();
        let expected = crate::search::frontier::search(&register, calls, &budget).is_legal();
        let last = register.recent(calls, calls.len() as u32, &budget);
        assert!(
            last.is_none() || !expected,
            "history {number}: {calls:?} {last:?}"
        );
        recent += usize::from(last.is_some_and(|last| last.len() < calls.len()));
        let table = OpTable::new(calls, Value::NULL).unwrap();
        for (name, judgement) in [
            judge(&table, &budget, &|_, _| None),
            judge(&table, &budget, &|begun, _| {
                register.recent(calls, begun, &budget)
            }),
            beam::judge(&table, &budget, &|_, _| None),
        ]
        .into_iter()
        .flatten()
        {
            assert_eq!(
                judgement.is_legal(),
                expected,
                "history {number}, {name}: {calls:?}"
            );
            if let SearchResult::Legal { order } = judgement {
                verify::linearization(&register, calls, &order)
                    .unwrap_or_else(|problem| panic!("history {number}, {name}: {problem}"));
            }
        }
        *(if expected { &mut legal } else { &mut illegal }) += 1;
    }
    assert!(legal > 100 && illegal > 100, "{legal} legal, {illegal} illegal");
    assert!(recent > 25, "the latest calls sufficed only {recent} times");
}

#[test]
fn backtracking_decides_long_histories_with_few_configurations() {
    let history = History::default();
    let register = Register::new(&history, &Settings::default()).unwrap();
    let mut rng = ChaCha8Rng::seed_from_u64(9);
    let budget = Budget::new(&Limits::default());
    for number in 0..9 {
        let unknown = [0.0, 0.01, 0.05][number % 3];
        let mut calls = generate(&mut rng, 10, 1_000, unknown, 0.0);
        let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
        let (name, judgement) = beam::judge(&table, &budget, &|_, _| None).unwrap();
        let SearchResult::Legal { order } = judgement else {
            panic!("history {number}, {name}: {judgement:?}");
        };
        assert_eq!(
            name, "narrow frontier",
            "history {number}: the narrowest attempt suffices"
        );
        verify::linearization(&register, calls.as_slice(), &order)
            .unwrap_or_else(|problem| panic!("history {number}: {problem}"));
        // Append sequential calls. The last read returns an overwritten value that no other call writes.
        let [old, new] = [101, 102].map(|value| Value::integer(value).unwrap());
        for (op, response) in [
            (Op::Write(old), Response::Done),
            (Op::Write(new), Response::Done),
            (Op::Read, Response::Value(old)),
        ] {
            let call = calls.invoke(op);
            calls.ok(call, response);
        }
        let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
        let (_, judgement) = beam::judge(&table, &budget, &|_, _| None).unwrap();
        assert!(judgement.is_illegal(), "history {number}: {judgement:?}");
    }
}

#[test]
fn histories_with_too_many_pending_calls_are_left_to_the_general_search() {
    let history = History::default();
    let register = Register::new(&history, &Settings::default()).unwrap();
    let budget = Budget::new(&Limits::default());
    for (count, has_room) in [(127, true), (128, true), (129, false)] {
        for response in [Value::NULL, Value::integer(9).unwrap()] {
            let mut calls = Calls::new();
            let reads: Vec<_> = (0..count).map(|_| calls.invoke(Op::Read)).collect();
            for (index, read) in reads.into_iter().enumerate() {
                let is_last = index + 1 == count;
                calls.ok(
                    read,
                    Response::Value(if is_last { response } else { Value::NULL }),
                );
            }
            let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
            let judged = beam::judge(&table, &budget, &|_, _| None);
            assert_eq!(judged.is_some(), has_room, "{count}");
            assert!(
                judged.is_none_or(|(_, judgement)| judgement.is_legal() == response.is_null()),
                "{count}"
            );
            let judgement = register.search(calls.as_slice(), &budget);
            assert_eq!(judgement.is_legal(), response.is_null(), "{count}: {judgement:?}");
        }
    }
}

#[test]
fn every_algorithm_keeps_its_limits() {
    let mut rng = ChaCha8Rng::seed_from_u64(6);
    let mut calls = Calls::new();
    for _ in 0..20_000 {
        let value = Value::integer(rng.random_range(1..=3)).unwrap();
        let (a, b) = (calls.invoke(Op::Write(value)), calls.invoke(Op::Read));
        calls.ok(a, Response::Done);
        calls.ok(b, Response::Value(value));
    }
    let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
    // The budget is checked even if there is nothing to search.
    let mut reads = Calls::new();
    for _ in 0..2_000 {
        let read = reads.invoke(Op::Read);
        reads.ok(read, Response::Value(Value::NULL));
    }
    let reads = OpTable::new(reads.as_slice(), Value::NULL).unwrap();
    for (limits, limit) in [
        (
            Limits {
                time: Some(std::time::Duration::ZERO),
                memory_bytes: None,
            },
            Limit::Time,
        ),
        (
            Limits {
                time: None,
                memory_bytes: Some(1000),
            },
            Limit::Memory,
        ),
    ] {
        let budget = Budget::new(&limits);
        for (name, judgement) in [
            judge(&table, &budget, &|_, _| None),
            beam::judge(&table, &budget, &|_, _| None),
            beam::judge(&reads, &budget, &|_, _| None),
        ]
        .into_iter()
        .flatten()
        {
            let SearchResult::Unknown(stuck) = judgement else {
                panic!("{name} went on beyond its limit");
            };
            assert_eq!(stuck.limit, limit, "{name}");
        }
    }
}

#[test]
fn a_violation_is_reported_whole_if_there_is_no_time_to_shrink_it() {
    let history = History::default();
    let register = Register::new(&history, &Settings::default()).unwrap();
    let mut calls = Calls::new();
    let reader = calls.invoke(Op::Read);
    for _ in 0..2_000 {
        let write = calls.invoke(Op::Write(Value::NULL));
        calls.ok(write, Response::Done);
    }
    calls.ok(reader, Response::Value(Value::integer(9).unwrap()));
    let no_time = Budget::new(&Limits {
        time: Some(Duration::ZERO),
        memory_bytes: None,
    });
    let suspects: Vec<u32> = (0..2_001).collect();
    let core = crate::proof::shrink::shrink(&register, calls.as_slice(), &suspects, &no_time);
    assert!(!core.minimal);
    assert_eq!(core.members, suspects);
    assert_eq!(core.steps, [2_001]);
    // If only the time for shrinking is zero, the suspects of the algorithm are checked once.
    let budget = Budget::new(&Limits::default())
        .with_shrink_deadline(crate::ShrinkBudget::Time(Duration::ZERO).start());
    let core = crate::proof::shrink::shrink(&register, calls.as_slice(), &suspects[..1], &budget);
    assert_eq!(
        (core.members, core.ended_early),
        (vec![0], Some(crate::ShrinkEnd::Time))
    );
}

#[test]
fn a_long_chain_of_pending_swaps_is_found_with_few_configurations() {
    let value = |number| match number {
        0 => Value::NULL,
        more => Value::integer(more).unwrap(),
    };
    for steps in 1..=40 {
        // All swaps are pending when the last value is read.
        let mut calls = Calls::new();
        let swaps: Vec<_> = (0..steps)
            .map(|step| calls.invoke(Op::Cas(value(step), value(step + 1))))
            .collect();
        let read = calls.invoke(Op::Read);
        calls.ok(read, Response::Value(value(steps)));
        swaps.into_iter().for_each(|swap| calls.ok(swap, Response::Done));
        let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
        let (name, judgement) = beam::judge(&table, &Budget::new(&Limits::default()), &|_, _| None).unwrap();
        assert!(judgement.is_legal(), "{steps}, {name}: {judgement:?}");
    }
}

#[test]
fn a_pending_write_does_not_replace_an_unknown_swap_to_the_same_value() {
    let value = |number| Value::integer(number).unwrap();
    let mut calls = Calls::new();
    calls.invoke(Op::Cas(Value::NULL, value(1)));
    let swap = calls.invoke(Op::Cas(value(1), value(2)));
    let write = calls.invoke(Op::Write(value(1)));
    let early = calls.invoke(Op::Read);
    calls.ok(early, Response::Value(value(2)));
    calls.ok(swap, Response::Done);
    let late = calls.invoke(Op::Read);
    calls.ok(write, Response::Done);
    calls.ok(late, Response::Value(value(1)));
    // The order is: the unknown swap, the other swap, the early read, and only then the write.
    let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
    let (_, judgement) = beam::judge(&table, &Budget::new(&Limits::default()), &|_, _| None).unwrap();
    assert!(judgement.is_legal(), "{judgement:?}");
}

mod sentences {
    use crate::{Analysis, Model, Settings, Verdict};

    /// Checks events "process type function value", 1 ms apart, on the key x.
    fn analysis(events: &str, strict_fail: bool) -> Analysis {
        let mut lines = String::new();
        for (event, time) in events.split(';').zip(1u64..) {
            let [process, kind, f, value] = event.split_whitespace().collect::<Vec<_>>()[..] else {
                panic!("four words: {event}");
            };
            lines += &format!(
                "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"key\":\"x\",\"value\":{value},\"time\":{}}}\n",
                time * 1_000_000
            );
        }
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let options = Settings {
            strict_fail,
            ..Settings::default()
        };
        Model::CasRegister.check(&history, &options).unwrap()
    }

    fn explain(events: &str) -> (&'static str, String) {
        let analysis = analysis(events, true);
        assert_eq!(analysis.verdict, Verdict::Invalid);
        let violation = &analysis.violations[0];
        assert!(
            violation.shrink.verified && violation.shrink.minimal,
            "{violation:#?}"
        );
        (violation.code, violation.sentence.clone())
    }

    #[test]
    fn a_value_that_was_never_written() {
        assert_eq!(
            explain("7 invoke read null; 7 ok read 9"),
            (
                "register.read-from-nowhere",
                "Client 7 read 9 from x, but 9 had never been written.".to_owned()
            )
        );
        let (code, sentence) = explain("7 invoke cas [9,1]; 7 ok cas [9,1]");
        assert_eq!(code, "register.read-from-nowhere");
        assert_eq!(
            sentence,
            "Client 7 replaced 9 in x, but 9 had never been written."
        );
    }

    #[test]
    fn a_value_that_was_written_too_late() {
        let (code, sentence) = explain("7 invoke read null; 7 ok read 9; 1 invoke write 9; 1 ok write 9");
        assert_eq!(code, "register.read-from-nowhere");
        assert_eq!(
            sentence,
            "Client 7 read 9 from x, 1 ms before the first write of 9 began."
        );
    }

    #[test]
    fn a_write_that_failed() {
        let (code, sentence) =
            explain("1 invoke write 638; 1 fail write 638; 2 invoke read null; 2 ok read 638");
        assert_eq!(code, "register.aborted-effect");
        assert_eq!(sentence, "Client 2 read 638 from x, but the write of 638 failed.");
    }

    #[test]
    fn a_stale_read() {
        let (code, sentence) = explain(
            "1 invoke write 2; 1 ok write 2; 1 invoke write 4; 1 ok write 4; 7 invoke read null;
             7 ok read 2; 3 invoke read null; 3 ok read 4",
        );
        assert_eq!(code, "register.stale-read");
        assert_eq!(
            sentence,
            "Client 7 read 2 from x, 1 ms after the write of 4 had completed."
        );
    }

    #[test]
    fn a_lost_write() {
        let (code, sentence) = explain(
            r#"1 invoke write 4; 1 ok write 4; "harness" info phase "final"; 7 invoke read null; 7 ok read null"#,
        );
        assert_eq!(code, "register.lost-write");
        assert_eq!(
            sentence,
            "The write of 4 to x was acknowledged, but no later read returned it."
        );
    }

    #[test]
    fn a_write_is_lost_only_if_a_final_read_could_have_returned_it() {
        let stale = "1 invoke write 4; 1 ok write 4; 7 invoke read null; 7 ok read null";
        let (code, sentence) = explain(&format!("\"harness\" info phase \"run\"; {stale}"));
        assert_eq!(code, "register.missed-update");
        assert_eq!(
            sentence,
            "Client 7 read null from x, 1 ms after the write of 4 had completed."
        );
        let with_final_read = format!(
            "\"harness\" info phase \"run\"; {stale}; \"harness\" info phase \"final\"; 2 invoke read null; 2 ok read null"
        );
        assert_eq!(explain(&with_final_read).0, "register.lost-write");
    }

    #[test]
    fn a_value_that_comes_back() {
        let (code, sentence) = explain(
            "1 invoke write 2; 1 ok write 2; 2 invoke write 4; 3 invoke read null; 3 ok read 4; 3 invoke read null;
             3 ok read 2",
        );
        assert_eq!(code, "register.going-back");
        assert_eq!(
            sentence,
            "x went back from 4 to 2 without a write of 2 in between."
        );
        let (_, sentence) =
            explain("1 invoke write 4; 3 invoke read null; 3 ok read 4; 3 invoke read null; 3 ok read null");
        assert_eq!(sentence, "x went back from 4 to null, its initial value.");
    }

    #[test]
    fn two_winners() {
        let (code, sentence) = explain(
            "1 invoke write 3; 1 ok write 3; 1 invoke cas [3,4]; 2 invoke cas [3,5]; 1 ok cas [3,4]; 2 ok cas [3,5]",
        );
        assert_eq!(code, "register.two-winners");
        assert_eq!(sentence, "Two compare-and-sets both replaced 3 in x.");
    }

    #[test]
    fn a_compare_and_set_that_failed_wrongly() {
        let events = "1 invoke write 3; 1 ok write 3; 2 invoke cas [3,4]; 2 fail cas null; 1 invoke read null; 1 ok read 3";
        let (code, sentence) = explain(events);
        assert_eq!(code, "register.refused-wrongly");
        assert_eq!(
            sentence,
            "Client 2 failed to replace 3 in x although x held 3 all the time."
        );
        assert_eq!(
            analysis(events, false).verdict,
            Verdict::Valid,
            "failed calls may be left out"
        );
    }

    #[test]
    fn reasons_name_the_writer_of_a_value() {
        let analysis = analysis(
            "1 invoke write 2; 1 ok write 2; 1 invoke write 4; 1 ok write 4; 7 invoke read null; 7 ok read 2",
            false,
        );
        let sentences: Vec<&str> = analysis.violations[0]
            .reasons
            .iter()
            .map(|reason| reason.sentence.as_str())
            .collect();
        assert!(
            sentences
                .iter()
                .any(|sentence| sentence.ends_with("C read 2, which A had written, and B replaced it by 4.")),
            "{sentences:?}"
        );
    }

    #[test]
    fn thousands_of_unknown_writes_are_explained_quickly() {
        let mut events = String::new();
        for process in 0..4_000 {
            events += &format!("{process} invoke write {};", process % 7);
        }
        events += "9000 invoke read null; 9000 ok read 3; 9000 invoke read null; 9000 ok read 5; 9000 invoke \
                   read null; 9000 ok read 9";
        let (code, _) = explain(&events);
        assert_eq!(code, "register.read-from-nowhere");
    }
}
