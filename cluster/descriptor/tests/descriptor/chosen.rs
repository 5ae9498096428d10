//! The response rule that says that the proposed value was chosen.

use descriptor::System;
use serde_json::json;

const PAXOS: &str = "name = 'a'\ndescription = 'b'\nnode = { command = ['a'], ports = [1] }
[workload.decree.propose]
method = 'PUT'
url = 'http://{ip}/{value}'
answers = [{ status = 200, match = '^(accepted|won)', outcome = 'ok', chosen = true }]";

#[test]
fn the_result_is_the_proposed_value() {
    let propose = &crate::requests(&System::parse(PAXOS, "a").unwrap(), "decree")["propose"];
    assert!(propose.returns_value());
    assert_eq!(
        propose.judge_with_argument(200, b"accepted", &json!(7)).value,
        Some(json!(7))
    );
    assert_eq!(
        propose.judge_with_argument(200, b"rejected", &json!(7)).value,
        None
    );
}

#[test]
fn the_rule_is_refused_where_it_could_be_wrong() {
    for (from, to, words) in [
        ("propose", "read", "only the `propose` of a decree"),
        ("'ok'", "'fail'", "`chosen` needs outcome"),
        ("'ok'", "'info'", "`chosen` needs outcome"),
        (
            "'^(accepted|won)', outcome = 'ok'",
            "'won', outcome = 'info'",
            "`chosen` needs outcome",
        ),
        ("'ok'", "'ok', value = '/v'", "excludes `value`"),
        (
            "method = 'PUT'\nurl = 'http://{ip}/{value}'\nanswers = [{ status = 200,",
            "stdin = '{value}'\nanswers = [{",
            "may belong to another proposal",
        ),
    ] {
        let error = System::parse(&PAXOS.replace(from, to), "a").unwrap_err();
        assert!(error.reason.contains(words), "{error}");
    }
}
