//! Hooks and `before` requests: the values that they capture, and the places where these values work.

use super::{VALID, requests};
use descriptor::{Captured, NodeInfo, RequestVariables, System};
use protocols::connector::HttpResponse;
use serde_json::json;

const CAS: &str = r#"
[workload.cas-register.cas]
method = "PUT"
url = "http://{ip}/{key}?if={captured.a}"
headers.if-match = "{captured.a}"
body = '["{captured.a}", "{base64({captured.a})}"]'
answers = [{ status = 200, outcome = "ok" }]
[[workload.cas-register.cas.before]]
url = "http://{ip}/{key}"
"#;

/// The URL, the header and the body of a compare-and-set from 1 to 2, after a first request with these keys got
/// this response.
fn second_request(keys: &str, body: &str) -> Result<[String; 3], String> {
    let system = System::parse(&format!("{VALID}{CAS}{keys}"), "kv.toml").unwrap();
    let operation = &requests(&system, "cas-register")["cas"];
    let variables = RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        ip: "h",
        key: "7",
        value: &json!([1, 2]),
        client: 0,
        request: 0,
        has_bare_strings: false,
    };
    let mut response = HttpResponse::success(body.into());
    response.headers.insert("etag", "W/\"x&y\"".parse().unwrap());
    let mut captured = Captured::new();
    let checked = operation.before()[0].check(&response, &variables, &mut captured);
    checked.map_err(|error| error.to_string())?;
    let mut request = operation.last_request(&variables, &captured);
    Ok([request.url, request.headers.remove(0).1, request.body.unwrap()])
}

#[test]
fn a_captured_value_is_escaped_for_its_place() {
    assert_eq!(
        second_request("capture.a.header = 'ETag'", "").unwrap(),
        [
            "http://h/7?if=W%2F%22x%26y%22",
            "W/\"x&y\"",
            r#"["W/\"x&y\"", "Vy8ieCZ5Ig=="]"#
        ]
    );
}

#[test]
fn a_value_is_captured_only_from_a_response_that_meets_the_conditions() {
    let of_key = "where.'/{key}' = '{old}'\ncapture.a = '/v'";
    for (keys, body, expected) in [
        (
            of_key,
            r#"{"7": 1, "v": 18446744073709551615}"#,
            Ok("18446744073709551615"),
        ),
        (of_key, r#"{"7": "1", "v": "{key}"}"#, Ok("{key}")),
        (
            of_key,
            r#"{"7": 11, "v": 5}"#,
            Err("expected 1 at \"/7\", but found 11"),
        ),
        (
            of_key,
            r#"{"7": 1, "v": null}"#,
            Err("cannot capture a: the response has no value at \"/v\""),
        ),
        (of_key, r#"{"7": 1, "v": "x\r\nhost: y"}"#, Err("is not one line")),
        (
            of_key,
            r#"{"7": 1, "v": 5, "v": 6}"#,
            Err("has the key \"v\" twice"),
        ),
        ("capture.a = ''", "1e5\n", Ok("1e5")),
        ("capture.a = { at = '/v', missing = 0 }", "", Ok("0")),
        ("capture.a.match = '<id>(.*)</id>'", "<id>x</id>", Ok("x")),
        ("match = '^y'\ncapture.a = ''", "x", Err("has no match of '^y'")),
        ("status = 404\ncapture.a = ''", "x", Err("status 200, not 404")),
        (
            "where.'/e'.is = 'absent'\ncapture.a = '/e'",
            r#"{"e": 1}"#,
            Err("but found 1"),
        ),
        ("where.''.length = '{new}'\ncapture.a = '/1'", "[3, 4]", Ok("4")),
        (
            "where.''.length = 1\ncapture.a = '/1'",
            "[3, 4]",
            Err("but found length 2"),
        ),
    ] {
        match (second_request(keys, body), expected) {
            (Ok([_, header, _]), Ok(expected)) => assert_eq!(header, expected),
            (Err(error), Err(expected)) => assert!(error.contains(expected), "{error}"),
            (result, _) => panic!("{keys}: {body}: {result:?}"),
        }
    }
}

#[test]
fn a_captured_value_is_refused_where_it_would_have_no_value() {
    let hook = |on: &str, keys: &str| format!("[[node.hook]]\non = '{on}'\nurl = 'http://{{ip}}/'\n{keys}\n");
    let (capture, usage) = ("capture.a = ''", "body = '{captured.a}'");
    let login = "[node.login]\ntoken = '{captured.a}'\n";
    let (no_value, elsewhere) = (
        Some("{captured.a} has no value yet"),
        Some("{captured.a} works only in"),
    );
    for (more, error) in [
        (hook("start", usage) + &hook("setup", capture) + login, None),
        (hook("ready", capture) + &hook("ready", usage) + login, None),
        (hook("start", capture) + &hook("start", usage), None),
        (hook("ready", capture) + CAS, None),
        (CAS.to_owned(), no_value),
        (hook("ready", usage) + &hook("ready", capture), no_value),
        (hook("ready", capture) + &hook("start", usage), no_value),
        (hook("start", capture) + login, no_value),
        (format!("{CAS}{capture}\n{usage}"), no_value),
        (
            hook("setup", capture) + "[node.primary]\nurl = 'http://{ip}/{captured.a}'",
            elsewhere,
        ),
        (
            hook("setup", capture) + "[override.n1]\nargs = ['{captured.a}']",
            elsewhere,
        ),
        (
            hook("setup", capture) + "[workload.set]\nclient = ['{captured.a}']",
            elsewhere,
        ),
        (
            CAS.replacen("{ip}", "{captured.a}", 1) + capture,
            Some("must not choose the host"),
        ),
        (
            hook("ready", "nodes = 'all'\ncapture.a = ''"),
            Some("remove `nodes`"),
        ),
        (hook("ready", "exec = ['x']"), Some("expected one of `url`")),
        (hook("ready", "capture.a.match = 'x'"), Some("needs a group")),
        (
            "[[node.hook]]\non = 'ready'\nexec = ['x']\nmatch = 'y'".to_owned(),
            Some("only an exit status"),
        ),
    ] {
        match (System::parse(&format!("{VALID}{more}"), "kv.toml"), error) {
            (Ok(_), None) => {}
            (Err(actual), Some(error)) => {
                assert!(actual.reason.contains(error), "{more}: {actual}");
                assert!(actual.line > VALID.lines().count(), "{more}: {actual}");
            }
            (result, _) => panic!("{more}: {:?}", result.err()),
        }
    }
}

#[test]
fn the_examples_of_the_manual_are_valid() {
    for text in [
        include_str!("../../../../docs/examples/consul.toml"),
        include_str!("../../../../docs/examples/vault.toml"),
    ] {
        let system = System::parse(text, "example.toml").unwrap();
        assert_eq!(requests(&system, "cas-register")["cas"].before().len(), 1);
    }
}
