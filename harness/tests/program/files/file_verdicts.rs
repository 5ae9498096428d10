//! A history file gets no verdict that rests on a guess, or on no successful operation.

use crate::files::file_explanations::{check, edn};
use crate::place::Place;

#[test]
fn an_object_that_only_converges_needs_a_model() {
    for (model, before, after) in [("counter", "0", "2"), ("set", "[]", "[2]")] {
        let file = |last: &str| {
            edn(&format!(
                "0 invoke add 2; 0 ok add 2; 1 invoke read nil; 1 ok read {before}; 1 invoke read nil; 1 ok read {last}"
            ))
        };
        let option = format!("--model eventual-{model}");
        assert!(check(255, &file(after), "").contains(&option));
        check(0, &file(after), &option);
        check(1, &file(after), &format!("--model {model}"));
        check(1, &file(before), "");
    }
}

#[test]
fn the_verdict_says_what_never_succeeded() {
    check(2, &edn("0 invoke cas [1 2]; 0 fail cas [1 2]"), "");
    let proposal = r#"{"process":0,"type":"invoke","f":"propose","key":1,"value":1}"#;
    check(2, proposal, "--stream");
    let file = edn("0 invoke write 1; 0 fail write 1; 0 invoke read nil; 0 ok read nil");
    assert!(check(0, &file, "").contains("linearizable, but no write succeeded"));
}

#[test]
fn a_refusal_proposes_to_skip_a_chore_but_no_operation() {
    let write = "0 invoke write [7 1]; 0 ok write [7 1]";
    for chore in [
        "1 info snap nil",
        "1 invoke snap nil",
        "0 invoke snap [7 1]; 0 info snap nil",
        "0 invoke snap [7 1]; 0 ok snap [7 1]",
    ] {
        let file = edn(&format!(
            "{write}; {chore}; {write}; 0 invoke read [7 nil]; 0 ok read [7 1]"
        ));
        assert!(check(255, &file, "").contains("--map snap=skip"), "{chore}");
        check(0, &file, "--map snap=skip");
    }
    assert!(!check(255, &edn(&format!("{write}; 1 ok read [7 9]")), "").contains("skip"));
}

#[test]
fn exported_edn_repeats_arguments_and_has_sequential_processes() {
    let place = Place::new();
    for result in ["null", "\"OK\""] {
        let write = |(client, start): (u32, u32)| {
            format!(
                r#"{{"client":{client},"op":"write","input":71,"output":{result},"start":{start},"end":{}}}"#,
                start + 10
            )
        };
        let file = place.write(
            "records.jsonl",
            &[(0, 10), (1, 10), (0, 20), (1, 20)].map(write).join("\n"),
        );
        let exported = place.expect(0, &format!("export edn {file}"));
        assert_eq!(
            exported.matches(":type :ok, :f :write, :value 71,").count(),
            4,
            "{exported}"
        );
        assert!(check(2, &exported, "").contains("4 ok"));
    }
}
