//! Small histories in which a failed update, a lagging replica or an unanswered read is the alternative to a cause.

use super::outputs;
use checker::{IsolationLevel, Model, Settings};
use history::History;

/// Operations are separated by `;`. Each has its second, client, function and value, and perhaps the marks `fail`,
/// `timeout` (a failure with that error) and `final`. `cut` and `heal` are actions of the nemesis.
fn history(script: &str) -> History {
    let mut lines = String::new();
    for operation in script.split(';') {
        let words = Vec::from_iter(operation.split_whitespace());
        let (process, f, value, kinds) = match words[1] {
            "cut" => (
                "\"nemesis\"",
                "start",
                r#"["isolated",{"n2":["n1"]}]"#,
                ["info"; 2],
            ),
            "heal" => ("\"nemesis\"", "stop", r#""network-healed""#, ["info"; 2]),
            client if words.contains(&"fail") || words.contains(&"timeout") => {
                (client, words[2], words[3], ["invoke", "fail"])
            }
            client => (client, words[2], words[3], ["invoke", "ok"]),
        };
        let (f, value) = match f.strip_prefix("txn-") {
            Some(action) => ("txn", format!(r#"[["{action}",7,{value}]]"#)),
            None => (f, value.to_owned()),
        };
        for (ms, kind) in kinds.into_iter().enumerate() {
            let error = if kind == "fail" && words.contains(&"timeout") {
                r#","error":"timeout""#
            } else {
                ""
            };
            lines += &format!(
                r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{}00{ms}000000,"final?":{}{error}}}"#,
                words[0],
                words.contains(&"final")
            );
            lines.push('\n');
        }
    }
    history::read_bytes(lines.as_bytes()).unwrap()
}

/// The code of the first violation, or `valid`. Transactions have to be serializable.
fn code(model: Model, script: &str) -> &'static str {
    let settings = Settings {
        isolation: IsolationLevel::Serializable,
        ..Settings::default()
    };
    let analysis = model.check(&history(script), &settings).unwrap();
    analysis.violations.first().map_or("valid", |it| it.code)
}

fn output(name: &str, model: Model, script: &str) -> String {
    outputs(&history(script), model)
        .1
        .into_iter()
        .find(|it| it.0 == name)
        .unwrap()
        .1
}

#[test]
fn every_output_shows_the_failed_write_of_a_repeated_value_and_none_denies_it() {
    for script in [
        "1 0 write 3; 2 1 read 3; 3 1 write 0; 4 1 read 0; 5 2 write 3 timeout; 6 1 read 3; 7 0 write 1; 8 1 read 1",
        "1 1 write 0; 2 2 write 3 timeout; 3 1 read 3; 4 0 write 3",
    ] {
        for (name, text) in outputs(&history(script), Model::CasRegister).1 {
            assert!(text.contains("failed write(3) of client 2"), "{name}: {text}");
            assert!(name != "picture" || text.contains(">write(3) failed<"), "{text}");
            for denial in ["without a write", "before the first write", "not been written"] {
                assert!(!text.contains(denial), "{name}: {text}");
            }
        }
    }
}

#[test]
fn a_refusal_replaces_a_cause_only_if_an_acknowledgement_in_its_place_explains_the_object() {
    let early = "1 0 write 1; 2 2 cas [2,1] fail; 3 0 write 2; 5 1 read 1 final; 6 0 read 1";
    assert_eq!(code(Model::CasRegister, early), "register.lost-write");
    assert!(output("summary", Model::CasRegister, early).contains("also be legal if the failed cas([2,1])"));
    assert_eq!(
        code(Model::CasRegister, &early.replace("fail", "timeout")),
        "register.missed-update"
    );
    let timely = "1 0 write 1; 3 0 write 2; 4 2 cas [2,1] fail; 5 1 read 1 final; 6 0 read 1";
    assert_eq!(code(Model::CasRegister, timely), "register.missed-update");
}

#[test]
fn failed_updates_also_explain_violations_of_weaker_consistency_models() {
    let history = history("1 0 write 3; 2 0 write 0; 3 1 write 3 timeout; 4 0 read 3");
    for consistency in [checker::Consistency::Sequential, checker::Consistency::Regular] {
        let settings = Settings {
            consistency,
            ..Settings::default()
        };
        let violations = Model::CasRegister.check(&history, &settings).unwrap().violations;
        assert!(
            violations[0].sentence.contains("failed write(3)"),
            "{violations:?}"
        );
    }
}

#[test]
fn no_cause_is_named_if_the_check_of_failed_updates_reaches_a_limit() {
    let script = "1 0 enqueue 1; 2 0 enqueue 2 timeout; 3 0 dequeue null";
    assert_eq!(code(Model::TotalQueue, script), "total-queue.lost");
    let mut settings = Settings::default();
    settings.limits.time = Some(std::time::Duration::ZERO);
    let (results, ..) = crate::script::diagnosed(&history(script), Model::TotalQueue, &settings);
    assert_eq!(results.violations[0].code, "total-queue.missing");
    assert!(
        results.violations[0]
            .cause()
            .unwrap()
            .contains("reached its limit")
    );
}

/// A model, an update by client 0, a read that misses it, and the codes for a loss and for a mere miss.
const MISSES: [(Model, &str, &str, [&str; 2]); 5] = [
    (
        Model::ListAppend,
        "txn-append 1",
        "txn-r []",
        ["store.lost", "store.missing"],
    ),
    (
        Model::RwRegister,
        "txn-w 1",
        "txn-r null",
        ["store.lost", "store.missing"],
    ),
    (
        Model::Bank,
        r#"transfer {"from":1,"to":2,"amount":5}"#,
        r#"read {"1":9,"2":0}"#,
        ["bank.lost-transfer", "bank.missing-transfer"],
    ),
    (
        Model::EventualSet,
        "add 1",
        "read []",
        ["eventual-set.missing"; 2],
    ),
    (
        Model::CasRegister,
        "write 1",
        "read null",
        ["register.lost-write", "register.missed-update"],
    ),
];

#[test]
fn all_models_need_the_same_evidence_for_a_loss() {
    for (model, update, read, [lost, missed]) in MISSES {
        let start = format!("1 1 {read}; 2 cut; 3 0 {update}");
        let cut_off = if model == Model::CasRegister {
            missed
        } else {
            "valid"
        };
        assert_eq!(code(model, &format!("{start}; 30 1 {read}")), cut_off);
        for (end, is_lost) in [
            (format!("30 1 {read}"), false),
            (format!("30 0 {read}"), true),
            (format!("30 1 {read} final; 31 2 {read}"), true),
            (
                format!("30 1 {read} final; 31 2 {read}; 32 0 {read} timeout"),
                false,
            ),
            (
                format!("30 0 {read} final; 31 1 {read} timeout; 32 2 {read} timeout"),
                false,
            ),
        ] {
            let script = format!("{start}; 4 heal; {end}");
            assert_eq!(
                code(model, &script),
                if is_lost { lost } else { missed },
                "{script}"
            );
            let issue = output("issue", model, &script);
            assert_eq!(issue.contains("are lost"), is_lost, "{script}: {issue}");
            assert_eq!(
                issue.contains("of 3 final reads succeeded"),
                end.contains("timeout"),
                "{script}: {issue}"
            );
        }
    }
}

#[test]
fn a_queue_that_seems_empty_during_a_partition_is_not_drained() {
    let error = checker::check(
        &history("1 cut; 2 0 enqueue 1; 9 1 dequeue null"),
        Model::TotalQueue,
    )
    .unwrap_err();
    assert!(error.to_string().contains("after the last fault"), "{error}");
    assert_eq!(
        code(
            Model::TotalQueue,
            "1 cut; 2 0 enqueue 1; 3 heal; 9 1 dequeue null"
        ),
        "total-queue.lost"
    );
}

#[test]
fn the_last_reads_of_transactions_may_lag_as_long_as_earlier_reads() {
    let lag = "1 0 txn-append 1; 5 0 txn-r []; 6 0 txn-r [1]; 10 0 txn-append 2";
    assert_eq!(
        code(Model::ListAppend, &format!("{lag}; 15 0 txn-r [1]")),
        "valid"
    );
    assert_eq!(
        code(Model::ListAppend, &format!("{lag}; 30 0 txn-r [1]")),
        "store.lost"
    );
}

#[test]
fn a_read_is_cited_only_for_the_elements_that_it_returned() {
    let script =
        |list: &str| format!("1 0 txn-append 2; 2 0 txn-append 3; 3 1 txn-r {list}; 4 0 txn-append 4");
    let dropped = output("issue", Model::ListAppend, &script("[3]"));
    assert!(
        dropped.contains("2 was missing") && !dropped.contains("as c read"),
        "{dropped}"
    );
    assert!(output("picture", Model::ListAppend, &script("[3]")).contains("2 in 7 is missing"));
    let reordered = output("issue", Model::ListAppend, &script("[3,2]"));
    assert!(
        reordered.contains("as c read") && !reordered.contains("was missing"),
        "{reordered}"
    );
}

#[test]
fn the_picture_labels_both_final_reads_of_a_divergence() {
    let picture = output(
        "picture",
        Model::EventualSet,
        "1 0 add 1; 9 1 read [] final; 10 0 read [1]",
    );
    assert!(picture.contains(" → [1]</text>"), "{picture}");
}

#[test]
fn an_eventual_read_during_a_fault_is_final_only_if_it_has_caught_up() {
    for (all, none) in [("[1]", "[]"), ("1", "0")] {
        let history = history(&format!("1 cut; 2 0 add 1; 9 0 read {all}; 10 1 read {none}"));
        assert_eq!(checker::final_reads(&history), [1]);
    }
}
