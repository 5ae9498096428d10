//! Raw text and command operations, rules for plain text, and variables inside JSON strings.

use super::requests;
use descriptor::{DescriptorError, Transport, Values};
use descriptor::{NodeInfo, Operations, RequestVariables, System, TextOperation, TextRequest, TextResponse};
use protocols::CompletionKind::{Fail, Info, Ok};
use serde_json::{Value, json};

fn system(propose: &str) -> Result<System, DescriptorError> {
    let node = "name = 'a'\ndescription = 'b'\n[node]\ncommand = ['a']\nports = ['500{index}']";
    System::parse(&format!("{node}\n[workload.decree.propose]\n{propose}"), "a.toml")
}

fn operation(propose: &str) -> TextOperation {
    match system(propose).unwrap().operations("decree").unwrap().unwrap() {
        Operations::Text(mut operations) => operations.remove("propose").unwrap(),
        other => panic!("{other:?}"),
    }
}

fn with_variables<T>(value: &Value, fill: impl FnOnce(&RequestVariables<'_>) -> T) -> T {
    let node = &NodeInfo {
        ports: vec![5002],
        ..NodeInfo::new("n2", 2)
    };
    fill(&RequestVariables {
        addresses: &Default::default(),
        node,
        ip: "10.0.0.2",
        key: "7",
        value,
        client: 0,
        request: 1,
        has_bare_strings: true,
    })
}

const RULES: &str = r#"answers = [
  { match = '^CHOSEN (\S+)', outcome = "ok" },
  { match = '^NONE$', outcome = "ok", empty = true },
  { where = { "/error" = { is = "absent" }, "/value" = { is = "not-null" } }, outcome = "ok", value = "/value" },
  { where = { "/value" = { is = "null" } }, outcome = "fail" },
]"#;

#[test]
fn texts_and_commands_get_plain_values() {
    let request = |keys: &str| {
        with_variables(&json!("red"), |it| {
            operation(&format!("{keys}\n{RULES}")).request(it)
        })
    };
    let text = |transport, port, text: &str| TextRequest::Send(transport, port, text.to_owned());
    assert_eq!(
        request("send = \"SET {key} {value}\\n\""),
        text(Transport::Tcp, 5002, "SET 7 red\n")
    );
    assert_eq!(
        request("send = '{value}'\ntransport = 'udp'\nport = '600{index0}'"),
        text(Transport::Udp, 6001, "red")
    );
    let words = ["./client", "10.0.0.2:5002"].map(str::to_owned).to_vec();
    let command = request("command = ['{dir}/client', '{ip}:{port}']\nstdin = '{value}'");
    assert_eq!(command, TextRequest::Command(words, "red".to_owned()));
    assert_eq!(request("send = 'x'"), text(Transport::Tcp, 5002, "x"));
}

#[test]
fn rules_match_text_null_and_absent_fields() {
    let operation = operation(&format!("send = 'x'\n{RULES}"));
    for (text, kind, value) in [
        ("CHOSEN 12\r\n", Ok, Some(json!(12))),
        ("CHOSEN red", Ok, Some(json!("red"))),
        ("NONE\n", Ok, Some(Value::Null)),
        (r#"{"value": 3}"#, Ok, Some(json!(3))),
        (r#"{"value": 3, "error": null}"#, Info, None),
        (r#"{"value": null}"#, Fail, None),
        ("{}", Info, None),
        ("NOT CHOSEN 12", Info, None),
    ] {
        let completion = operation.judge(
            &TextResponse {
                text: text.into(),
                exit: None,
            },
            &json!(1),
        );
        assert_eq!((completion.kind, completion.value), (kind, value), "{text}");
    }
}

#[test]
fn rules_of_commands_match_the_exit_status_and_both_outputs() {
    let rules = r#"[{ exit = 0, match = '(\d+)', outcome = "ok" }, { match = "refused", outcome = "fail" }]"#;
    let operation = operation(&format!("command = ['client']\nanswers = {rules}"));
    for (status, stdout, stderr, kind) in [(0, "5", "", Ok), (1, "5", "", Info), (1, "", "refused", Fail)] {
        let response = TextResponse {
            text: stdout.into(),
            exit: Some((status, stderr.to_owned())),
        };
        assert_eq!(operation.judge(&response, &json!(1)).kind, kind, "{response:?}");
    }
}

#[test]
fn contradictory_keys_are_refused() {
    for (keys, words) in [
        (
            format!("send = 'x'\ncommand = ['a']\n{RULES}"),
            "expected `send` with an optional `port`",
        ),
        (format!("stdin = 'x'\n{RULES}"), "its outcome cannot be \"fail\""),
        (
            format!("method = 'GET'\nurl = 'http://a/'\n{RULES}"),
            "answers[0] needs `status`",
        ),
        (
            "send = 'x'\nanswers = [{ exit = 0, outcome = 'ok' }]".to_owned(),
            "`exit`, which is for commands",
        ),
        (
            "send = 'x'\nanswers = [{ match = '(', outcome = 'ok' }]".to_owned(),
            "invalid regular expression",
        ),
        (
            format!("send = 'x'\n{RULES}\n[workload.other]\nvalues = [1, '1']"),
            "each of them once",
        ),
    ] {
        let error = system(&keys).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_variable_inside_a_json_string_has_no_quotes() {
    let keys = r#"method = "POST"
        url = "http://{ip}:{port}/{value}"
        body = '{"a": "k{key}", "b": {key}, "c": "\"{value}", "d": {value}}'
        answers = [{ status = 200, match = 'chose (.*)', outcome = "ok" }]"#;
    let propose = &requests(&system(keys).unwrap(), "decree")["propose"];
    let request = with_variables(&json!("x\"y"), |it| propose.request(it));
    assert_eq!(request.url, "http://10.0.0.2:5002/x%22y");
    let body: Value = serde_json::from_str(&request.body.unwrap()).unwrap();
    assert_eq!(body, json!({"a": "k7", "b": "7", "c": "\"x\"y", "d": "x\"y"}));
    assert_eq!(propose.judge(200, b"I chose 4\n").value, Some(json!(4)));
}

#[test]
fn results_are_compared_as_the_values_that_were_proposed() {
    let list = Values::List(vec![json!("1"), json!("red")]);
    assert_eq!(
        [1, 2, 3].map(|number| list.nth(number)),
        [json!("1"), json!("red"), json!("1")]
    );
    assert_eq!(list.normalize(json!(1), None), Some(json!("1")));
    assert_eq!(Values::Numbers.normalize(json!("12"), None), Some(json!(12)));
    assert_eq!(Values::Numbers.normalize(json!("012"), None), Some(json!("012")));
}

#[test]
fn a_listed_value_that_looks_like_json_is_recognised_or_left_open() {
    let texts = ["1.5", "1.50", "2.50", "1e3", "null", "\"a\"", "a", "[1,2]", "-0"];
    let list = Values::List(texts.map(Value::from).to_vec());
    for text in texts {
        let completion = judge(RULES, &format!("CHOSEN {text}\n"));
        let value = list.normalize(completion.value.unwrap(), completion.captured.as_deref());
        assert_eq!(value, Some(json!(text)));
    }
    // Other protocols do not keep the text.
    assert_eq!(list.normalize(json!(2.5), None), Some(json!("2.50")));
    assert_eq!(list.normalize(json!(1.5), None), None);
    assert_eq!(list.normalize(Value::Null, None), None);
    assert_eq!(list.normalize(json!(7), Some("7")), Some(json!(7)));
}

fn judge(rules: &str, text: &str) -> protocols::Completion {
    let response = TextResponse {
        text: text.into(),
        exit: None,
    };
    operation(&format!("send = 'x'\n{rules}")).judge(&response, &json!(1))
}

#[test]
fn a_pattern_may_require_the_final_line_ending() {
    for (pattern, text, value) in [
        (r"VALUE (\d+)\n", "VALUE 205\n", Some(json!(205))),
        (r"VALUE (\d+)\n", "VALUE 20", None),
        (r"VALUE (\d+)\s", "VALUE 205\r\n", Some(json!(205))),
        (r"^VALUE (\d+)\r\n$", "VALUE 205\r\n", Some(json!(205))),
        (r"VALUE (.+)\n", "VALUE red\r\n", Some(json!("red"))),
        (r"^VALUE (\d+)$", "VALUE 205\n", Some(json!(205))),
        (r"VALUE (.*)", "VALUE \r\n", None),
    ] {
        let rules = format!("answers = [{{ match = '{pattern}', outcome = 'ok' }}]");
        assert_eq!(judge(&rules, text).value, value, "{pattern} {text:?}");
    }
}
