//! The tables of `[operator]`, and the key `retries`.

use crate::VALID;
use descriptor::{Addresses, NodeIdentity, NodeInfo, Operations, OperatorRequest, RequestVariables, System};
use protocols::CompletionKind;

const TABLES: &str = r#"
[operator.transfer]
method = "POST"
url = "http://{ip}/to/{member}"
body = '{"id": {member_index}0{member_joins}, "address": "{member_ip}:7"}'

[operator.compact]
port = 7
send = "COMPACT\n"
"#;

#[test]
fn a_request_names_another_node_and_needs_no_answers() {
    let system = System::parse(&format!("{VALID}{TABLES}"), "kv.toml").unwrap();
    let kinds = Vec::from_iter(
        system
            .operator_requests
            .iter()
            .map(|it| (it.name.as_str(), it.names_member)),
    );
    assert_eq!(kinds, [("transfer", true), ("compact", false)]);
    let Operations::Http(operations) = &system.operator_requests[0].operations else {
        panic!("the transfer has a URL")
    };
    let (transfer, member) = (&operations[OperatorRequest::FUNCTION], NodeInfo::new("n2", 2));
    let request = transfer.request(&RequestVariables {
        node: &NodeInfo::new("n1", 1),
        ip: "10.0.0.1",
        addresses: &Addresses::default(),
        key: "",
        value: &OperatorRequest::argument(NodeIdentity {
            info: &member,
            ip: [10, 0, 0, 2].into(),
            joins: 1,
        }),
        client: 0,
        request: 0,
        has_bare_strings: true,
    });
    assert_eq!(request.url, "http://10.0.0.1/to/n2");
    assert_eq!(request.body.unwrap(), r#"{"id": 201, "address": "10.0.0.2:7"}"#);
    assert_eq!(
        [204, 503].map(|status| transfer.judge(status, b"").kind),
        [CompletionKind::Ok, CompletionKind::Fail]
    );
}

#[test]
fn mistakes_are_refused_with_their_place() {
    let retries = "[workload.register]\nretries = true\n[workload.register.write]";
    for (from, to, reason) in [
        (
            "to/{member}",
            "to/{key}",
            "22:7: operator.transfer.url: unknown variable {key}; expected one of {node}",
        ),
        (
            "operator.compact",
            "operator.remove",
            "which belong in [node.member]",
        ),
        ("operator.compact", "operator.'a b'", "the name may contain only"),
        ("port = 7\n", "", "operator.compact: a request goes to {port}"),
        (
            "port = 7\nsend = \"COMPACT\\n\"",
            "log = '(.)'",
            "are no requests",
        ),
        ("[workload.register.write]", retries, "`retries` needs {request}"),
    ] {
        let error = System::parse(&format!("{VALID}{TABLES}").replace(from, to), "kv.toml")
            .unwrap_err()
            .to_string();
        assert!(error.contains(reason), "{error}");
    }
}
