//! Tests the rules for the errors that clients record.

use super::*;
use serde_json::json;

fn request(function: &str) -> Request<'static> {
    Request {
        is_read: function == "read",
        has_result: function == "read",
        expectation: Expectation::Unknown,
        excluded_by: None,
    }
}

fn response(summary: &str, body: &str) -> Response {
    Response::unmatched(&format!("{summary} matches no answer in the descriptor: {body}")).unwrap()
}

#[test]
fn each_protocol_gets_a_rule_of_its_own_kind_and_unsafe_rules_have_a_condition() {
    #[rustfmt::skip]
    let cases = [
        ("read", "status 307", "", r#"status = 307, outcome = "fail""#, ""),
        ("write", "status 307", "", r#"status = 307, outcome = "fail""#, IF_NO_EFFECT),
        ("write", "status 404", "", r#"status = 404, outcome = "fail""#, IF_NO_EFFECT),
        ("read", "status 404", "", r#"status = 404, outcome = "ok", empty = true"#, IF_EMPTY),
        ("write", "status 204", "", r#"status = 204, outcome = "ok""#, IF_SUCCESS),
        ("write", "status 500", "I am NOT the leader", r#"status = 500, match = '(?i)not the leader', outcome = "fail""#, IF_NO_EFFECT),
        ("write", "status 200", r#"{"ok": false}"#, r#"status = 200, where = { "/ok" = false }, outcome = "fail""#, IF_NO_EFFECT),
        ("read", "exit status 1", "cat: k7: No such file", r#"exit = 1, match = '(?i)no such', outcome = "ok", empty = true"#, IF_EMPTY),
        ("read", "status UNIMPLEMENTED", "Method not found!", r#"status = "UNIMPLEMENTED", match = '(?i)not found', outcome = "fail""#, ""),
        ("write", "-MOVED 7 n2", "", r#"reply = "-MOVED *", outcome = "fail""#, IF_NO_EFFECT),
        ("write", "the response `BUSY (it's 7)`", "", r#"match = '^BUSY \(it.s \d', outcome = "fail""#, IF_NO_EFFECT),
        ("write", "the response `WAIT`", "", r#"match = '^WAIT$', outcome = "fail""#, IF_NO_EFFECT),
        ("read", "the response `NOTHING`", "", r#"match = '^NOTHING$', outcome = "ok", empty = true"#, IF_EMPTY),
    ];
    for (function, summary, body, rule, condition) in cases {
        let suggestion = response(summary, body).suggest(&request(function)).unwrap();
        assert_eq!(suggestion.rule, format!("{{ {rule} }}"));
        assert_eq!(suggestion.condition, condition, "{rule}");
    }
}

#[test]
fn an_update_that_may_still_take_effect_gets_no_rule() {
    for (summary, body) in [
        ("status 504", ""),
        ("status 202", ""),
        ("status 200", r#"{"code": 7}"#),
        ("status 503", "etcdserver: request timed out"),
        ("status 500", "no leader before the deadline"),
    ] {
        assert_eq!(response(summary, body).suggest(&request("write")), None);
    }
}

#[test]
fn a_response_that_a_where_excludes_is_never_suggested_as_ok() {
    let differences = [("/code".to_owned(), json!(7))];
    for (excluded_by, values) in [
        (&differences[..], r#""/code" = 7"#),
        (&[], r#""/POINTER" = VALUE"#),
    ] {
        let request = Request {
            excluded_by: Some(excluded_by),
            ..request("write")
        };
        let suggestion = response("status 200", "{}").suggest(&request).unwrap();
        let rule = format!("{{ status = 200, where = {{ {values} }}, outcome = \"fail\" }}");
        assert_eq!(
            (suggestion.rule, suggestion.is_complete),
            (rule, !excluded_by.is_empty())
        );
    }
}

#[test]
fn the_rule_for_a_success_says_where_the_result_is() {
    for (summary, pointer, rule) in [
        (
            "the response `VALUE 17`",
            None,
            r#"{ match = '^VALUE (\d+)', outcome = "ok" }"#,
        ),
        (
            "status 200",
            Some("/v"),
            r#"{ status = 200, outcome = "ok", value = "/v" }"#,
        ),
    ] {
        let request = Request {
            expectation: Expectation::Success(pointer.map(str::to_owned)),
            ..request("read")
        };
        let suggestion = response(summary, "").suggest(&request).unwrap();
        assert_eq!((&*suggestion.rule, suggestion.condition), (rule, IF_RESULT));
    }
}

#[test]
fn other_errors_are_not_unmatched_responses() {
    for error in [
        "timed out",
        "status 503",
        "acquire: status 503 matches no answer in the descriptor",
    ] {
        assert_eq!(Response::unmatched(error), None);
    }
}

#[test]
fn no_grpc_status_alone_is_suggested_as_the_failure_of_an_update() {
    let update = Request {
        is_read: false,
        has_result: false,
        expectation: Expectation::Unknown,
        excluded_by: None,
    };
    let rule = |text: &str| {
        let response = Response::unmatched(&format!(
            "status ABORTED matches no answer in the descriptor: {text}"
        ));
        response.unwrap().suggest(&update).map(|it| it.rule)
    };
    assert_eq!(rule("deposed"), None);
    assert_eq!(
        rule("Not the leader").unwrap(),
        r#"{ status = "ABORTED", match = '(?i)not the leader', outcome = "fail" }"#
    );
}

#[test]
fn the_error_of_a_program_is_no_success_whatever_its_status() {
    for (summary, body, selector) in [
        (
            "the response `unable to get response`",
            "",
            "match = '^unable to get response$'",
        ),
        ("exit status 0", "no quorum", "exit = 0, match = '^no quorum$'"),
        (
            "status 200",
            "Unable to get response",
            "status = 200, match = '(?i)unable to'",
        ),
        (
            "status OK",
            r#"{"text": "could not commit"}"#,
            r#"status = "OK", match = '(?i)could not'"#,
        ),
    ] {
        for expectation in [Expectation::Success(None), Expectation::Empty] {
            let rule = |function| {
                let request = Request {
                    expectation: expectation.clone(),
                    ..request(function)
                };
                response(summary, body).suggest(&request).map(|it| it.rule)
            };
            assert_eq!(rule("write"), None, "{summary}");
            assert_eq!(
                rule("read").unwrap(),
                format!("{{ {selector}, outcome = \"fail\" }}")
            );
        }
    }
    assert_eq!(
        response("status 200", r#"{"error": null}"#).meaning(),
        Meaning::Success
    );
}

#[test]
fn a_field_that_reports_no_error_is_no_sign_of_an_error() {
    for (text, meaning) in [
        (r#"{"chosen": 1, "error": null}"#, Meaning::Success),
        (r#"{"lastError":"","failures":[],"value":1}"#, Meaning::Success),
        ("CONSENSUS 1 errors=0", Meaning::Success),
        ("CONSENSUS 1 errors=02", Meaning::Error),
        ("ERROR: null", Meaning::Error),
        ("rejected errno=0", Meaning::Error),
        (r#"{"ok": false, "error": null}"#, Meaning::Error),
    ] {
        assert_eq!(Response::Text(text.to_owned()).meaning(), meaning, "{text}");
    }
}

#[test]
fn a_transport_error_is_never_a_result() {
    let expectations = [
        Expectation::Empty,
        Expectation::Success(None),
        Expectation::Failure,
    ];
    for (summary, body, is_unsent) in [
        (
            "exit status 1",
            "ConnectionRefusedError: [Errno 111] Connection refused",
            true,
        ),
        ("exit status 0", "dial tcp: lookup n1: no such host", true),
        ("exit status 1", "read: connection reset by peer", false),
        (
            "exit status 0",
            "HTTPConnectionPool(host='127.0.0.1', port=5000): Max ret…",
            false,
        ),
        ("exit status 127", "sh: 1: client: not found", false),
        ("status 404", "connect ECONNREFUSED 127.0.0.1:8002", false),
        ("the response `Broken pipe 32`", "", false),
    ] {
        let response = response(summary, body);
        assert_eq!(response.meaning(), Meaning::Pending, "{body}");
        for expectation in expectations.clone() {
            let request = Request {
                expectation,
                ..request("read")
            };
            assert_eq!(response.suggest(&request), None, "{body}");
        }
        assert!(!response.suggest(&request("read")).unwrap().is_ok, "{body}");
        let for_write = response.suggest(&request("write"));
        assert_eq!(for_write.map(|it| it.is_ok), is_unsent.then_some(false), "{body}");
    }
}
