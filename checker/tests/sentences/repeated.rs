//! Histories with repeated values. Any write can replace a relaxed write of the same value, so a
//! counterexample consists of the possible states at one moment and the operations that contradict them.

use crate::script::{analysis, history};
use checker::{Model, Settings, Violation, check};

/// The violation of a long history.
fn violation(model: Model, script: &str) -> Violation {
    let violation = analysis(model, script, false).violations.remove(0);
    assert!(violation.shrink.verified, "{violation:#?}");
    violation
}

/// Five values, written and read in turn.
fn rounds() -> String {
    let round = |number: u32| {
        let value = number % 5;
        format!("1 invoke write {value}\n1 ok write {value}\n2 invoke read\n2 ok read {value}\n")
    };
    (0..40).map(round).collect()
}

#[test]
fn a_read_contradicts_the_values_that_a_register_can_have_held() {
    let script = rounds()
        + "1 invoke write 1\n2 invoke write 4\n1 ok write 1\n2 ok write 4
        4 invoke write 3\n3 invoke read\n3 ok read 2\n4 ok write 3";
    let found = violation(Model::CasRegister, &script);
    assert_eq!(
        found.sentence,
        "At 1.650 s the object was certainly 1 or 4; since then only write(3) was under way; client 3 read 2."
    );
    assert_eq!(found.core.len(), 1);
    assert_eq!(
        found.reasons[0].sentence,
        "A cannot return 2: at 1.650 s the object was certainly 1 or 4."
    );
    let possible = found.possible.as_ref().unwrap();
    assert_eq!(possible.states, ["1", "4"]);
    assert_eq!(possible.updates.len(), 1);
    // The exported counterexample is illegal too, because it includes all operations that the states depend
    // on.
    let events = Model::CasRegister
        .counterexample_events(&history(&script), &Settings::default(), &found)
        .unwrap();
    let lines: Vec<String> = events
        .iter()
        .map(|event| serde_json::to_string(event).unwrap())
        .collect();
    let alone = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
    assert_eq!(check(&alone, Model::CasRegister).unwrap().keys.invalid, 1);
}

#[test]
fn updates_that_contradict_each_other_are_explained_although_a_read_began_meanwhile() {
    let script = rounds().repeat(2) + "3 invoke cas [2,1]\n2 invoke read\n3 ok cas [2,1]\n2 ok read 4";
    let found = violation(Model::CasRegister, &script);
    let known = "At 3.210 s the object was certainly 4; ";
    assert!(found.sentence.starts_with(known), "{}", found.sentence);
    assert_eq!(found.core.len(), 1);
}

#[test]
#[ignore = "needs a long run"]
fn soak_a_stack_that_seems_empty_is_explained_by_its_elements() {
    let round = |number: u32| {
        let (below, top) = (number * 2 % 3, (number * 2 + 1) % 3);
        format!(
            "1 invoke push {below}\n1 ok push {below}\n1 invoke push {top}\n1 ok push {top}\n1 invoke pop\n1 ok pop {top}\n"
        )
    };
    let script = (0..16).map(round).collect::<String>() + "1 invoke pop\n1 ok pop";
    let found = violation(Model::Stack, &script);
    assert_eq!(
        found.sentence,
        "At 970.00 ms the stack was certainly 0, 1, 2, 0, 1, 2, 0, 1, …; pop by client 1 returned empty."
    );
    assert_eq!(found.core.len(), 1);
}

#[test]
fn few_operations_are_enough_where_values_are_written_once() {
    let script = rounds()
        + "1 invoke write 7\n1 ok write 7\n1 invoke write 8\n1 ok write 8\n2 invoke read\n2 ok read 7";
    let found = violation(Model::CasRegister, &script);
    assert_eq!((found.code, found.core.len()), ("register.missed-update", 3));
    assert_eq!(found.possible, None);
}
