//! HTTP requests, and the outcomes of their responses.

use crate::{ETCD, PAXOS, VALID, requests};
use descriptor::{HttpOperation, NodeInfo, NodeVariables, ReadyProbe, RequestVariables, System};
use protocols::{Completion, CompletionKind};
use serde_json::{Value, json};
use std::net::Ipv4Addr;

fn paxos(function: &str) -> HttpOperation {
    let system = System::parse(PAXOS, "paxos.toml").unwrap();
    requests(&system, "decree").remove(function).unwrap()
}

fn judged(function: &str, status: u16, body: &str) -> Completion {
    paxos(function).judge(status, body.as_bytes())
}

#[test]
fn paxos_is_started_with_all_its_peers() {
    let system = System::parse(PAXOS, "paxos.toml").unwrap();
    let hosts = [
        (NodeInfo::new("n1", 1), Ipv4Addr::new(10, 0, 0, 1)),
        (NodeInfo::new("n2", 2), Ipv4Addr::new(10, 0, 0, 2)),
    ];
    let variables = NodeVariables {
        node: &hosts[1].0,
        ip: hosts[1].1,
        data: "/run/n2/data",
        dir: "/systems",
        harness: "/bin/harness",
        hosts: &hosts,
        joins: &std::collections::BTreeMap::new(),
    };
    let command = system.node.command_line(&variables);
    let expected = "/bin/harness paxos-node --id n2 --listen 10.0.0.2:7000 --data /run/n2/data \
                    --peers n1=10.0.0.1:7001,n2=10.0.0.2:7001 \
         --checkpoint-bytes 32768";
    assert_eq!(command.argv.join(" "), expected);
    let ReadyProbe::Get { url, status } = system.node.ready_probe(&variables, hosts[1].1) else {
        panic!("expected an HTTP probe");
    };
    assert_eq!(url, "http://10.0.0.2:7000/health");
    assert!(status.contains(200) && !status.contains(503));
}

#[test]
fn paxos_propose_and_read_requests_are_built() {
    let variables = RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key: "147",
        value: &json!(17),
    };
    let propose = paxos("propose").request(&variables);
    assert_eq!(
        (propose.method.as_str(), propose.url.as_str()),
        ("POST", "http://10.0.0.1:7000/decrees/147/propose")
    );
    assert_eq!(
        propose.headers,
        [("content-type".to_owned(), "application/json".to_owned())]
    );
    assert_eq!(propose.body.as_deref(), Some(r#"{"value": 17}"#));
    let read = paxos("read").request(&variables);
    assert_eq!(
        (read.method.as_str(), read.url.as_str()),
        ("GET", "http://10.0.0.1:7000/decrees/147")
    );
    assert_eq!(read.body, None);
}

#[test]
fn keys_and_values_are_escaped_in_url_headers_and_body() {
    let value = json!({"a": "\"}\r\n"});
    let variables = RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key: "a/../b?\r\n\"{value}é",
        value: &value,
    };
    let operation = &requests(&System::parse(VALID, "kv.toml").unwrap(), "register")["write"];
    let request = operation.request(&variables);
    let key = "a%2F..%2Fb%3F%0D%0A%22%7Bvalue%7D%C3%A9";
    let url = format!("http://10.0.0.1:80/keys/{key}?value=%7B%22a%22%3A%22%5C%22%7D%5Cr%5Cn%22%7D");
    assert_eq!(request.url, url);
    assert_eq!(request.headers, [("x-key".to_owned(), key.to_owned())]);
    let body: Value = serde_json::from_str(&request.body.unwrap()).unwrap();
    assert_eq!(body, json!({"k": variables.key, "v": value, "by": "n1"}));
}

#[test]
fn a_request_can_include_client_and_request_ids() {
    let session = VALID.replace("\"by\": \"{node}\"", "\"session\": [{client}, {request}]");
    let operation = &requests(&System::parse(&session, "kv.toml").unwrap(), "register")["write"];
    let request = operation.request(&RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key: "7",
        value: &json!(5),
    });
    assert_eq!(
        request.body.as_deref(),
        Some(r#"{"k": "7", "v": 5, "session": [12, 345]}"#)
    );
}

#[test]
fn etcd_compare_and_set_requests_and_responses() {
    let etcd = System::parse(ETCD, "etcd.toml").unwrap();
    let operations = requests(&etcd, "cas-register");
    let request = operations["cas"].request(&RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key: "7",
        value: &json!([1, "two"]),
    });
    let body: Value = serde_json::from_str(&request.body.unwrap()).unwrap();
    let compare = json!({"key": "Nw==", "target": "VALUE", "result": "EQUAL", "value": "MQ=="});
    assert_eq!(body["compare"], json!([compare]));
    let put = json!({"requestPut": {"key": "Nw==", "value": "InR3byI="}});
    assert_eq!(body["success"], json!([put]));
    let answer = |f: &str, status: u16, body: &str| {
        let judged = operations[f].judge(status, body.as_bytes());
        (judged.kind, judged.value)
    };
    assert_eq!(
        answer("cas", 200, r#"{"succeeded": true}"#),
        (CompletionKind::Ok, None)
    );
    assert_eq!(
        answer("cas", 200, r#"{"header": {}}"#),
        (CompletionKind::Mismatch, None)
    );
    assert_eq!(
        answer("cas", 503, r#"{"error": "no leader"}"#),
        (CompletionKind::Info, None)
    );
    let holds = |text: &str| format!(r#"{{"kvs": [{{"value": "{text}"}}]}}"#);
    assert_eq!(
        answer("read", 200, &holds("InR3byI=")),
        (CompletionKind::Ok, Some(json!("two")))
    );
    assert_eq!(
        answer("read", 200, &holds("bm8gSlNPTg==")),
        (CompletionKind::Ok, Some(json!("no JSON")))
    );
    assert_eq!(answer("read", 200, "{}"), (CompletionKind::Ok, Some(Value::Null)));
    // If the value is not base64, or the body is not JSON, the outcome is unknown.
    assert_eq!(answer("read", 200, &holds("?")), (CompletionKind::Info, None));
    assert_eq!(
        answer("read", 200, r#"{"kvs": [{"value": 5}]}"#),
        (CompletionKind::Info, None)
    );
    assert_eq!(answer("read", 200, "<html>"), (CompletionKind::Info, None));
    assert_eq!(answer("read", 503, "{}"), (CompletionKind::Fail, None));
}

#[test]
fn a_workload_variant_overrides_only_its_own_fields() {
    let etcd = System::parse(ETCD, "etcd.toml").unwrap();
    let serializable = requests(&etcd, "register/serializable");
    let variables = RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key: "7",
        value: &json!(1),
    };
    let body = serializable["read"].request(&variables).body.unwrap();
    assert!(body.contains("serializable"), "{body}");
    let general = requests(&etcd, "register");
    assert_eq!(
        serializable["write"].request(&variables),
        general["write"].request(&variables)
    );
    assert!(etcd.operations("register/quorum").unwrap().is_none());
}

#[test]
fn paxos_responses_map_to_outcomes() {
    let ok = |value: Value| Completion::ok(Some(value));
    let not = |answer, error: &str| Completion::not_ok(answer, error.to_owned());
    assert_eq!(judged("propose", 200, r#"{"value": 17}"#), ok(json!(17)));
    assert_eq!(judged("read", 200, r#"{"value": null}"#), ok(Value::Null));
    let refused = r#"{"outcome": "failed", "error": "no quorum"}"#;
    assert_eq!(
        judged("propose", 503, refused),
        not(CompletionKind::Fail, "no quorum")
    );
    let unsure = r#"{"outcome": "unknown", "error": "overtaken"}"#;
    assert_eq!(
        judged("propose", 503, unsure),
        not(CompletionKind::Info, "overtaken")
    );
    assert_eq!(
        judged("propose", 500, ""),
        not(CompletionKind::Info, "status 500")
    );
}

#[test]
fn ambiguous_responses_are_info() {
    for (status, body) in [
        (200, "{}"),
        (200, "not JSON"),
        (200, ""),
        (200, "[17]"),
        (204, r#"{"value": 17}"#),
        (302, r#"{"outcome": "failed"}"#),
        (503, r#"{"outcome": "Failed"}"#),
        (503, r#"["failed"]"#),
        (0, ""),
        (65_535, "\u{0}"),
    ] {
        let judged = judged("propose", status, body);
        assert_eq!(judged.kind, CompletionKind::Info, "{status} {body}");
        assert_eq!(judged.value, None);
        assert!(judged.error.is_some());
    }
    let missing = judged("propose", 200, "{}").error.unwrap();
    assert_eq!(missing, "status 200, but the response has no \"/value\"");
}

#[test]
fn duplicate_json_keys_matter_only_if_they_are_read() {
    let twice = judged("read", 200, r#"{"value": 17, "value": null}"#);
    assert_eq!((twice.kind, twice.value), (CompletionKind::Info, None));
    assert_eq!(
        twice.error.unwrap(),
        "status 200, but the response has the key \"value\" twice, with different values"
    );
    let condition = r#"{"outcome": "failed", "outcome": "unknown"}"#;
    assert_eq!(judged("propose", 503, condition).kind, CompletionKind::Info);
    for harmless in [r#"{"value": 17, "at": 1, "at": 2}"#, r#"{"value": 17}"#] {
        let judged = judged("read", 200, harmless);
        assert_eq!(judged.kind, CompletionKind::Ok, "{harmless}");
    }
}

#[test]
fn hostile_responses_are_escaped_and_truncated() {
    let deep = "[".repeat(1_000_000);
    assert_eq!(judged("read", 200, &deep).kind, CompletionKind::Info);
    let escapes = judged("read", 503, r#"{"error": "\u001b[2J\n</script>"}"#)
        .error
        .unwrap();
    assert_eq!(escapes, "\\u{1b}[2J\\u{a}</script>");
    let long = format!(r#"{{"error": "{}"}}"#, "x".repeat(1 << 20));
    assert!(judged("read", 503, &long).error.unwrap().len() < 310);
    assert_eq!(
        paxos("read").judge(418, b"\xff\xfe\x1b]0;\x07").kind,
        CompletionKind::Info
    );
    let teapot = judged("read", 302, "\u{1b}]0;title\u{7}").error.unwrap();
    assert_eq!(
        teapot,
        "status 302 matches no answer in the descriptor: \\u{1b}]0;title\\u{7}"
    );
}

#[test]
fn a_condition_must_hold_as_well_as_the_status() {
    let operation = &requests(&System::parse(VALID, "kv.toml").unwrap(), "register")["write"];
    assert_eq!(
        operation.judge(201, br#"{"done": true}"#).kind,
        CompletionKind::Ok
    );
    assert_eq!(
        operation.judge(201, br#"{"done": false}"#).kind,
        CompletionKind::Info
    );
    assert_eq!(
        operation.judge(409, br#"{"why": {"code": 3}}"#).error.unwrap(),
        r#"{"code":3}"#
    );
}

#[test]
fn the_matching_rule_is_described() {
    let deciding = |status, body: &str| {
        paxos("read")
            .matching_rule(status, body.as_bytes())
            .map(|rule| rule.description)
    };
    let failed = r#"{"outcome": "failed"}"#;
    for (status, body, rule) in [
        (
            200,
            "{}",
            r#"answers[0]: status 200, so ok with the value at "/value""#,
        ),
        (
            503,
            failed,
            r#"answers[1]: status 4xx, 5xx where /outcome = "failed", so fail"#,
        ),
        (503, "x", "answers[2]: status 4xx, 5xx, so info"),
    ] {
        assert_eq!(deciding(status, body).as_deref(), Some(rule));
    }
    assert_eq!(deciding(302, "{}"), None);
}

#[test]
fn an_error_with_the_status_of_a_success_quotes_its_body() {
    let text = r#"
        name = "kv"
        description = "errors in the body"
        node = { command = ["kv"], ports = [80] }
        [workload.decree.propose]
        method = "PUT"
        url = "http://{ip}:80/{key}/{value}"
        answers = [{ status = 200, match = "busy", outcome = "fail" }, { status = 200, outcome = "ok", value = "" }]
    "#;
    let system = System::parse(text, "kv.toml").unwrap();
    let completion = requests(&system, "decree")["propose"].judge(200, b"too busy");
    assert_eq!(completion.error.unwrap(), "status 200: too busy");
}
