//! `harness export issue` includes everything that a maintainer needs to see the contradiction.

use crate::place::{Place, ROOT};
use test_support::{MOSQUITTO, NAMESPACES, PYTHON, require};

const REFUSED_UPDATE: &str = r#"{"process":1,"type":"invoke","f":"write","key":1,"value":1,"node":"n1"}
{"process":1,"type":"ok","f":"write","key":1,"value":1}
{"process":1,"type":"invoke","f":"cas","key":1,"value":[1,2],"node":"n1"}
{"process":1,"type":"fail","f":"cas","key":1,"error":"refused: old version"}
{"process":2,"type":"invoke","f":"read","key":1,"node":"db|2 @someone"}
{"process":2,"type":"ok","f":"read","key":1,"value":2}
"#;

const MISSED_EVENT: &str = r#"{"process":7,"type":"invoke","f":"watch","key":"x","value":{"from":1},"node":"n2"}
{"process":1,"type":"invoke","f":"write","key":"x","value":"pear"}
{"process":1,"type":"ok","f":"write","key":"x","value":"pear","revision":2}
{"process":1,"type":"invoke","f":"write","key":"x","value":"plum"}
{"process":1,"type":"ok","f":"write","key":"x","value":"plum","revision":3}
{"process":7,"type":"event","f":"write","key":"x","value":"plum","revision":3}
{"process":7,"type":"ok","f":"watch","key":"x"}
"#;

const TWO_HOLDERS: &str = r#"{"process":0,"type":"invoke","f":"acquire"}
{"process":0,"type":"ok","f":"acquire"}
{"process":1,"type":"invoke","f":"acquire"}
{"process":1,"type":"ok","f":"acquire"}
"#;

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in\n{text}");
    }
}

#[test]
fn a_refused_update_that_took_effect_is_listed_with_its_error() {
    let place = Place::new();
    let file = place.write("history.jsonl", REFUSED_UPDATE);
    let expected = [
        "but the compare-and-set to 2 failed",
        "cas([1,2]) → failed: refused: old version",
        "A returned 2, which only the cas of client 1 could have written",
    ];
    assert_contains(&place.expect(1, &format!("check {file}")), &expected);
    let report = place.expect(0, &format!("export issue {file}"));
    assert_contains(&report, &expected);
    // A node name is neither a cell boundary nor a mention.
    assert_contains(&report, &[r"client 2 at `db\|2 @someone`: "]);
}

#[test]
fn a_missed_event_is_shown_in_the_table_of_its_subscription() {
    let place = Place::new();
    let file = place.write("history.jsonl", MISSED_EVENT);
    let report = place.expect(0, &format!("export issue {file}"));
    assert_contains(&report, &["Client 7 watched", "| **`2`** |", "never", "| `3` |"]);
}

#[test]
fn the_model_of_a_history_file_can_be_chosen() {
    let place = Place::new();
    let file = place.write("history.jsonl", TWO_HOLDERS);
    place.expect(255, &format!("export issue {file}"));
    let report = place.expect(0, &format!("export issue {file} --model mutex"));
    assert_contains(&report, &["client 0: `acquire", "client 1: `acquire"]);
}

#[test]
fn a_cluster_that_does_not_recover_is_reported() {
    let file = format!("{ROOT}/harness/tests/findings/omnipaxos-outcast.jsonl");
    let report = Place::new().expect(0, &format!("export issue {file}"));
    assert_contains(
        &report,
        &["# Unavailable after", "serve requests once the faults are over"],
    );
}

#[test]
#[ignore = "needs namespaces, Python, Mosquitto"]
fn soak_the_report_of_a_scenario_has_the_version_the_settings_and_the_purpose_of_each_fault() {
    require(&[NAMESPACES, PYTHON, MOSQUITTO]);
    let place = Place::new();
    place.expect(1, "test mosquitto --schedule mosquitto-twice");
    let report = place.expect(0, "export issue");
    let parts = [
        "# mosquitto 2.",
        "QoS 2",
        "max_inflight_messages=0",
        "(PUBCOMP)",
        "`enqueue(",
        "(assigned to n",
    ];
    assert_contains(&report, &parts);
}
