//! Histories of a single decree as people record them. None is invalid because of a guess, and none hides a
//! violation.

use crate::place::Place;

pub const VALID: i32 = 0;
pub const INVALID: i32 = 1;
pub const UNKNOWN: i32 = 2;
pub const REFUSED: i32 = 255;

/// Checks a file whose lines are separated by `; `, and returns the output as one line.
#[track_caller]
pub fn check(code: i32, lines: &str, options: &str) -> String {
    let place = Place::new();
    let file = place.write("history", &(lines.replace("; ", "\n") + "\n"));
    place.expect_words(code, &format!("check {file} --model single-decree {options}"))
}

/// Writes a table of operations that follow each other. Each is `function argument result`, where `_` is an empty cell.
fn file(place: &Place, operations: &str) -> String {
    let mut table = "client,op,input,output,start,end\n".to_owned();
    for (index, operation) in operations.split("; ").enumerate() {
        let cells = operation.replace('_', "").replace(' ', ",");
        table += &format!("{index},{cells},10:00:{index}0,10:00:{index}1\n");
    }
    place.write("history.csv", &table)
}

/// Each case has the operations, the options, the exit code, and a part of the output.
fn assert_cases(cases: &[(&str, &str, i32, &str)]) {
    let place = Place::new();
    for (operations, options, code, expected) in cases {
        let command = format!(
            "check {} --model single-decree {options}",
            file(&place, operations)
        );
        let text = place.expect_words(*code, command.trim_end());
        assert!(text.contains(expected), "{operations} {options}: {text}");
    }
}

#[test]
fn a_result_that_may_repeat_the_argument_or_be_a_flag_names_its_option() {
    let (done, applied) = ("--map propose.result=done", "--map propose.result=applied");
    assert_cases(&[
        ("write a a; write b b; read _ a", "", REFUSED, done),
        ("write a a; write b b; read _ a", done, VALID, ""),
        ("write a a; read _ a; write b b; read _ b", "", INVALID, ""),
        ("propose a a; propose b b; read _ a", "", INVALID, done),
        ("propose 0 1; propose 1 0; read _ 0", "", INVALID, applied),
        (
            "propose false true; propose true false; read _ false",
            applied,
            VALID,
            "",
        ),
    ]);
}

#[test]
fn a_proposal_may_return_the_decision_an_acknowledgement_or_nothing() {
    assert_cases(&[
        ("propose a a; propose b a; read _ a", "", VALID, "3 ok"),
        ("propose a _; read _ a", "", VALID, "only the reads show it"),
        (
            "propose a OK; read _ a",
            "",
            VALID,
            "=decision if they are values",
        ),
        (
            "propose a OK; propose b OK; read _ a",
            "",
            VALID,
            "invalid: pass --map propose.result=applied",
        ),
        ("propose 1 true; propose 2 false; read _ 1", "", VALID, "1 failed"),
        (
            "propose a timeout; propose b OK; read _ b",
            "",
            VALID,
            "1 unknown",
        ),
        (
            "write a OK; put b rejected; get _ a; learn _ a",
            "",
            VALID,
            "1 failed",
        ),
    ]);
}

#[test]
fn a_violation_in_every_reading_is_reported() {
    assert_cases(&[
        ("propose a a; propose b b", "", INVALID, "decided twice"),
        (
            "propose a _; read _ a; propose b _; read _ b",
            "",
            INVALID,
            "decided twice",
        ),
        (
            "propose a OK; read _ a; read _ _",
            "",
            INVALID,
            "found it undecided",
        ),
        (
            "propose a true; read _ b; propose b false",
            "",
            INVALID,
            "before any client proposed it",
        ),
        (
            "propose a a; read _ -",
            "",
            INVALID,
            r#"the result "-" as undecided"#,
        ),
        (
            "propose a a; read _ timeout; propose b b",
            "",
            INVALID,
            "decided twice",
        ),
        (
            "propose a z; read _ z",
            "",
            INVALID,
            "--map propose.result:z=info if it reports an error",
        ),
        ("propose 1 1; read _ 7", "", INVALID, "no client had proposed"),
        (
            "propose a a; propose timeout timeout",
            "",
            INVALID,
            "decided twice",
        ),
    ]);
}

#[test]
fn the_meaning_of_a_success_is_not_guessed_if_the_verdict_depends_on_it() {
    let late = "propose a OK; read _ _; read _ a";
    let winners = "propose a true; propose b true; read _ a";
    assert_cases(&[
        (
            late,
            "",
            REFUSED,
            "=done if some value was chosen: the history is invalid",
        ),
        (late, "--map propose.result=done", INVALID, "found it undecided"),
        (late, "--map propose.result=none", VALID, "1 unknown"),
        (
            winners,
            "",
            REFUSED,
            "=done if some value was chosen: the history is valid",
        ),
        (winners, "--map propose.result=applied", INVALID, "decided twice"),
        (winners, "--map propose.result=done", VALID, "3 ok"),
        (
            winners,
            "--map propose.result=won",
            REFUSED,
            "decision, applied, done and none",
        ),
        (
            "write a _; write b _; read _ a",
            "",
            REFUSED,
            "--map propose.result=applied",
        ),
        (
            "propose a false; read _ a",
            "",
            REFUSED,
            "--map propose.result=done",
        ),
        (
            "propose a _",
            "--map propose.result=decision",
            INVALID,
            "returned no value",
        ),
    ]);
}

#[test]
fn a_result_that_could_be_a_value_or_an_outcome_is_refused_with_the_option_for_each() {
    for (operations, outcome, value) in [
        ("read _ -; propose a a", r#"read.absent="-""#, "read"),
        ("read _ -1; propose 5 5", "read.absent=-1", "read"),
        ("propose a a; read _ timeout", "read.result:timeout=info", "read"),
        ("propose a a; read _ 超时", "read.result:超时=info", "read"),
        ("propose a a; propose b _", "propose.result:null=info", "propose"),
        (
            "propose a a; propose b NACK",
            "propose.result:NACK=info",
            "propose",
        ),
        ("propose a OK; propose b a", "propose.result=applied", "propose"),
        (
            "propose 2 1; propose 1 0; read _ 2",
            "propose.result=applied",
            "propose",
        ),
        ("propose a 17; read _ a", "propose.result=done", "propose"),
    ] {
        let value = format!("--map {value}.result=decision");
        assert_cases(&[
            (operations, "", REFUSED, outcome),
            (operations, "", REFUSED, &value),
            (operations, &format!("--map {outcome}"), VALID, "VALID"),
            (operations, &value, INVALID, "INVALID"),
        ]);
    }
}

#[test]
fn decisions_in_an_unused_field_are_not_overlooked() {
    let place = Place::new();
    let table = "client,op,value,got,start,end\n1,propose,a,a,1,2\n2,propose,b,b,3,4\n";
    let check = format!(
        "check {} --model write-once-register",
        place.write("got.csv", table)
    );
    assert!(
        place
            .expect_words(REFUSED, &check)
            .contains("--map got=propose.output")
    );
    place.expect(INVALID, &format!("{check} --map got=propose.output"));
    place.expect(UNKNOWN, &format!("{check} --map got=none"));
}

#[test]
fn the_model_is_inferred_from_proposals_with_flags_or_without_a_value() {
    let place = Place::new();
    let flags = file(&place, "propose 1 true; propose 2 false; read _ 1");
    let events =
        "process,type,f,input,output\n0,invoke,propose,a,\n0,ok,propose,,\n0,invoke,read,,\n0,ok,read,,a\n";
    for path in [flags, place.write("events.csv", events)] {
        let text = place.expect_words(VALID, &format!("check {path}"));
        assert!(
            text.contains("only the reads show it") && !text.contains("did not apply"),
            "{text}"
        );
    }
}

#[test]
fn a_field_named_result_may_have_values_or_outcomes() {
    let place = Place::new();
    for (rows, code) in [
        (["propose,a,a", "propose,b,a", "read,,a"], VALID),
        (["propose,a,a", "propose,b,b", "read,,a"], INVALID),
        (["read,,OK", "propose,a,timeout", "read,a,OK"], VALID),
        (["propose,a,OK", "read,a,OK", "read,,OK"], INVALID),
        (["read,-,-", "propose,a,-", "read,a,-"], REFUSED),
    ] {
        let rows = rows
            .iter()
            .enumerate()
            .map(|(time, row)| format!("{row},{time}1,{time}2\n"));
        let table = format!("op,value,result,start,end\n{}", String::from_iter(rows));
        place.expect(
            code,
            &format!("check {} --model decree", place.write("result.csv", &table)),
        );
    }
}

#[test]
fn events_with_equal_times_of_day_overlap_unless_the_lines_count() {
    let place = Place::new();
    let table = "process,type,f,value,time\n0,invoke,propose,a,10:00:01\n0,ok,propose,a,10:00:02\n\
                 1,invoke,read,,10:00:02\n1,ok,read,,10:00:03\n";
    let check = format!("check {}", place.write("events.csv", table));
    assert!(place.expect_words(VALID, &check).contains("pass --order lines"));
    let text = place.expect_words(INVALID, &format!("{check} --order lines"));
    assert!(text.contains(" 1.000 – 2.000 s"), "{text}");
}

#[test]
fn a_result_may_contain_the_decision() {
    let twice = "decided twice: first as 7, then as 8";
    assert_cases(&[
        (
            "propose 7 CHOSEN:7; propose 8 CHOSEN:7; read _ CHOSEN:7",
            "",
            VALID,
            "counts as the value 7",
        ),
        ("propose 7 CHOSEN:7; propose 8 CHOSEN:8", "", INVALID, twice),
        (
            "propose 7 CHOSEN:7; propose 8 CHOSEN:9",
            "",
            INVALID,
            "9, which no client",
        ),
        ("propose 7 CHOSEN:7; propose 8 NACK:8", "", REFUSED, "NACK:8=info"),
        (r#"propose 7 "[1,7]"; propose 8 "[2,7]""#, "", VALID, "2 ok"),
        (r#"propose 7 "[1,7]"; propose 8 "[2,8]""#, "", INVALID, twice),
        (
            r#"propose 1 "[1,1]"; propose 2 "[2,1]""#,
            "",
            REFUSED,
            "--map part=2 if the value is 1",
        ),
        (
            r#"propose 1 "[1,1]"; propose 2 "[2,1]""#,
            "--map part=2",
            VALID,
            "2 ok",
        ),
        (r#"propose a "(1,'a')"; propose b "(2,'a')""#, "", VALID, "2 ok"),
        (
            "propose 7 decided=7:ballot=8; propose 8 decided=7:ballot=9",
            "--map part=2",
            VALID,
            "2 ok",
        ),
        ("propose red _; read _ red:wine", "", REFUSED, "--map part=1"),
        (
            "propose red _; read _ red:wine",
            "--map read.result=decision",
            INVALID,
            "no client had proposed",
        ),
        ("propose 7 OK:7; propose 8 OK:8; read _ 7", "", REFUSED, "=done"),
        (
            "propose 7 OK:7; propose 8 OK:8",
            "--map propose.result=decision",
            INVALID,
            twice,
        ),
        (
            "propose a a; propose b 2:a",
            "",
            INVALID,
            "no client had proposed",
        ),
    ]);
}

#[test]
fn learners_may_lag_only_with_the_option_and_never_differ() {
    let option = "--reads-may-lag";
    let lagging = "propose 7 7; learn _ _; learn _ 7";
    let different = "propose 7 7; propose 8 7; learn _ _; learn _ 8";
    assert_cases(&[
        (lagging, "", INVALID, "pass --reads-may-lag"),
        (lagging, option, VALID, "excuses 1 read"),
        (lagging, "--map learn.result:null=info", VALID, "1 unknown"),
        (different, option, INVALID, "decided twice"),
        ("propose 7 7; read _ NOTHING", "", INVALID, option),
        ("propose 7 OK; read _ _; read _ 7", "", REFUSED, option),
        (
            "propose 7 OK; read _ _; read _ 7",
            option,
            VALID,
            "excuses 1 read",
        ),
    ]);
    let place = Place::new();
    let command = format!("check {}", file(&place, different));
    assert!(!place.expect_words(INVALID, &command).contains(option));
    let command = format!("check {} --model register {option}", file(&place, "write 1 _"));
    assert!(place.expect_words(REFUSED, &command).contains("is for decrees"));
    let forgetful = "client,op,value,result,start,end; 1,propose,7,7,1,2; 2,read,,7,3,4; 2,read,,,5,6";
    assert!(check(VALID, forgetful, option).contains("may have lost its state"));
}
