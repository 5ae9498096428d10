//! Fixed histories with known results.

use super::random_history::{RegisterCall, all_calls};
use crate::consistency::*;
use crate::models::register::{Op, Register, Response};
use crate::tests::register::BYTE_REGISTER;
use crate::{Limits, Settings};
use history::{NEVER, Value};

/// The call with this number, invoked after all earlier ones completed. Without an output it never
/// completes.
fn next_call(number: u32, input: Option<u8>, output: Option<u8>) -> RegisterCall {
    RegisterCall {
        input,
        output,
        invoke: 2 * number + 1,
        complete: output.map_or(NEVER, |_| 2 * number + 2),
        number,
    }
}

#[test]
fn a_read_that_is_one_write_behind_is_reported_with_its_age() {
    let lines = [
        (0, "invoke", "write", "1"),
        (0, "ok", "write", "1"),
        (0, "invoke", "write", "2"),
        (0, "ok", "write", "2"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "1"),
    ];
    let mut text = String::new();
    for (time, (process, kind, f, value)) in lines.iter().enumerate() {
        let time = time * 10_000_000;
        text +=
            &format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{time}}}"#);
        text.push('\n');
    }
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let analysis = crate::check(&history, crate::Model::CasRegister).unwrap();
    let guarantees = &analysis.violations[0].still.promises;
    assert_eq!(
        guarantees,
        &[
            Guarantee::Sequential(Answer::Holds),
            Guarantee::OrderedSequential(Answer::Holds),
            Guarantee::Regular(Answer::Broken),
            Guarantee::Versions(Bound::AtMost(2)),
            Guarantee::Age(Bound::AtMost(10_000_000)),
        ]
    );
    let sentences: Vec<String> = guarantees.iter().map(Guarantee::sentence).collect();
    assert_eq!(sentences[3], "Reads were at most 1 update behind.");
    assert_eq!(sentences[4], "Reads were at most 10 ms out of date.");
}

#[test]
fn a_value_that_was_never_written_has_no_age() {
    let text = r#"{"process":0,"type":"invoke","f":"read","value":null,"time":1}
{"process":0,"type":"ok","f":"read","value":9,"time":2}
"#;
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let analysis = crate::check(&history, crate::Model::CasRegister).unwrap();
    let guarantees = &analysis.violations[0].still.promises;
    assert_eq!(guarantees[0], Guarantee::Sequential(Answer::Broken));
    assert_eq!(
        guarantees[3..],
        [Guarantee::Versions(Bound::None), Guarantee::Age(Bound::None)]
    );
}

#[test]
fn a_read_may_return_an_update_of_unknown_outcome() {
    let lines = [
        (2, "invoke", "write", "2"),
        (2, "info", "write", "2"),
        (3, "invoke", "read", "null"),
        (3, "info", "read", "null"),
        (0, "invoke", "write", "1"),
        (0, "ok", "write", "1"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "null"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "2"),
        (1, "invoke", "read", "null"),
        (1, "ok", "read", "1"),
    ];
    let lines = lines.map(|(process, kind, f, value)| {
        format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":1}}"#)
    });
    let history = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
    let analysis = crate::check(&history, crate::Model::CasRegister).unwrap();
    let guarantees = &analysis.violations[0].still.promises;
    assert_eq!(
        guarantees[..3],
        [
            Guarantee::Sequential(Answer::Holds),
            Guarantee::OrderedSequential(Answer::Holds),
            Guarantee::Regular(Answer::Broken),
        ]
    );
}

#[test]
fn equal_updates_of_unknown_outcome_take_effect_once_each() {
    // Two writes of 1, and a client that alternates between writing 2 and reading 1.
    let reads = |times: u32| -> Answer {
        let mut calls = vec![next_call(0, Some(1), None), next_call(1, Some(1), None)];
        for _ in 0..times {
            let number = calls.len() as u32;
            calls.push(next_call(number, Some(2), Some(2)));
            calls.push(next_call(number + 1, None, Some(1)));
        }
        let processes: Vec<u32> = (0..calls.len() as u32).map(|number| number.min(2)).collect();
        let budget = Budget::new(&Limits::default());
        sequential(
            &BYTE_REGISTER,
            &calls,
            &processes,
            OrderConstraint::ClientsAndUpdates,
            &budget,
        )
    };
    assert_eq!((reads(2), reads(3)), (Answer::Holds, Answer::Broken));
}

#[test]
fn an_order_that_is_not_found_within_the_limits_is_unknown() {
    let call = |number, input, output| next_call(number, input, Some(output));
    let check = |calls: &[RegisterCall], clients: u32, memory_bytes| {
        let limits = Limits {
            time: None,
            memory_bytes,
        };
        let processes: Vec<u32> = (0..calls.len() as u32).map(|index| index % clients).collect();
        sequential(
            &BYTE_REGISTER,
            calls,
            &processes,
            OrderConstraint::Clients,
            &Budget::new(&limits),
        )
    };
    // The last read returns a written value, or one that was never written.
    for (output, answer) in [(1, Answer::Holds), (9, Answer::Broken)] {
        let calls = [call(0, Some(1), 1), call(1, Some(2), 2), call(2, None, output)];
        assert_eq!(check(&calls, 2, None), answer);
        assert_eq!(
            check(&calls, 2, Some(1)),
            Answer::Unknown,
            "{output} without memory"
        );
    }
    // The writes of six clients have more orders than fit in the memory.
    let mut calls: Vec<RegisterCall> = (0..48)
        .map(|number| call(number, Some(number as u8 % 6 + 1), 0))
        .collect();
    calls.push(call(48, None, 9));
    assert_eq!(check(&calls, 6, Some(1 << 20)), Answer::Unknown);
}

#[test]
fn reads_before_and_after_a_completion_are_checked_separately() {
    let check = |completes: bool| {
        let mut calls = crate::Calls::new();
        let writes = [1, 2, 3].map(|value| calls.invoke(Some(value)));
        for is_second in [false, true] {
            if is_second && completes {
                calls.ok(writes[2], 0);
            }
            let read = calls.invoke(None);
            calls.ok(read, 0);
        }
        regular(&BYTE_REGISTER, calls.as_slice(), &Budget::new(&Limits::default()))
    };
    assert_eq!((check(false), check(true)), (Answer::Holds, Answer::Broken));
}

#[test]
fn failures_of_different_inputs_are_checked_separately() {
    let history = History::default();
    let register = Register::new(&history, &Settings::default()).unwrap();
    let [null, one] = [Value::NULL, Value::integer(1).unwrap()];
    let check = |compared: [Value; 2]| {
        let mut calls = crate::Calls::new();
        for old in compared {
            let call = calls.invoke(Op::Cas(old, one));
            calls.ok(call, Response::Failed);
        }
        regular(&register, calls.as_slice(), &Budget::new(&Limits::default()))
    };
    assert_eq!(check([one, one]), Answer::Holds);
    assert_eq!(check([one, null]), Answer::Broken, "the register held null");
}

#[test]
fn events_at_the_same_time_keep_their_order_unless_moved() {
    let write = |number: u32, invoke: u32| RegisterCall {
        input: Some(1),
        output: Some(0),
        invoke,
        complete: invoke + 1,
        number,
    };
    let read = RegisterCall {
        input: None,
        output: Some(0),
        ..write(1, 3)
    };
    let calls = [write(0, 1), read];
    let budget = Budget::new(&Limits::default());
    assert_eq!(
        age(&BYTE_REGISTER, &calls, &[(5, 10), (10, 12)], 0, &budget),
        Bound::AtMost(1),
        "the write completed before the read, at the same time"
    );
}

#[test]
fn staleness_beyond_versions_max_is_unknown() {
    let check = |writes: u32| -> Bound<u32> {
        let call = |number, input, output| next_call(number, input, Some(output));
        let mut calls: Vec<RegisterCall> = (0..writes)
            .map(|number| call(number, Some(number as u8 + 1), 0))
            .collect();
        calls.push(call(writes, None, 1));
        versions(&BYTE_REGISTER, &calls, &mut 1, &Budget::new(&Limits::default()))
    };
    assert_eq!(
        (check(1), check(VERSIONS_MAX), check(VERSIONS_MAX + 1)),
        (Bound::AtMost(1), Bound::AtMost(VERSIONS_MAX), Bound::Unknown)
    );
}

#[test]
fn reads_with_different_inputs_are_checked_separately() {
    let lines = [
        ("invoke", "add", "1"),
        ("ok", "add", "1"),
        ("invoke", "contains", "1"),
        ("ok", "contains", "[1,true]"),
        ("invoke", "contains", "2"),
        ("ok", "contains", "[2,true]"),
    ];
    let lines = lines.map(|(kind, f, value)| {
        format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value},"time":1}}"#)
    });
    let history = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
    let analysis = crate::check(&history, crate::Model::Set).unwrap();
    let guarantees = &analysis.violations[0].still.promises;
    assert_eq!(guarantees[2], Guarantee::Regular(Answer::Broken));
}

#[test]
fn only_the_context_is_checked_in_a_long_history() {
    let mut text = String::new();
    let mut time = 0u64;
    let mut call = |process: u32, f: &str, input: &str, output: usize| {
        for (kind, value) in [("invoke", input.to_owned()), ("ok", output.to_string())] {
            time += 10_000_000;
            text += &format!(
                r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{time}}}"#
            );
            text.push('\n');
        }
    };
    let last = WHOLE_MAX / 2 + 1;
    for value in 1..=last {
        call(0, "write", &value.to_string(), value);
        call(1, "read", "null", if value == last { last - 1 } else { value });
    }
    let history = history::read_bytes(text.as_bytes()).unwrap();
    let analysis = crate::check(&history, crate::Model::CasRegister).unwrap();
    let violation = &analysis.violations[0];
    let expected = RemainingGuarantees {
        promises: vec![
            Guarantee::Sequential(Answer::Holds),
            Guarantee::OrderedSequential(Answer::Holds),
            Guarantee::Regular(Answer::Broken),
            Guarantee::Versions(Bound::AtMost(2)),
            Guarantee::Age(Bound::AtMost(10_000_000)),
        ],
        of: Some(CONTEXT_CALLS),
    };
    assert_eq!(violation.still.of, expected.of);
    // Repeat without the time limit, because its effect depends on the load of the machine.
    let register = Register::new(&history, &Settings::default()).unwrap();
    let calls = all_calls(&register, &history);
    let core: Vec<u32> = violation.core.iter().map(|member| member.operation).collect();
    let unlimited = Budget::new(&Limits::default());
    assert_eq!(
        remaining_guarantees(&register, &history, &calls, &core, &unlimited),
        expected
    );
}
