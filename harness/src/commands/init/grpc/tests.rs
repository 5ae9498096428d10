//! Tests the drafts with the outcomes that they give to responses.

use super::*;
use clap::Parser;
use descriptor::{Operations, Settings, System};
use protocols::CompletionKind::{Info, Ok as Done};
use serde_json::{Value, json};

struct Drafted {
    draft: Draft,
    system: System,
}

fn draft(definitions: &str, workload: &str) -> Drafted {
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().to_str().unwrap();
    std::fs::write(
        format!("{dir}/s.proto"),
        format!("syntax = 'proto3'; {definitions}"),
    )
    .unwrap();
    let cli = crate::cli::Cli::try_parse_from(["harness", "init", "--start", "db", "--clients-do", workload]);
    let crate::cli::Command::Init(options) = cli.unwrap().command else {
        panic!("expected init");
    };
    let project = Project::find(directory.path());
    let draft = project.draft(&options).unwrap();
    let head = "name = 'a'\ndescription = 'a'\nnode = { command = ['a'], ports = [1] }";
    let text = format!("{head}{}\n{}", project.keys(), draft.text);
    let system = System::parse_in(dir, &text, "a.toml", &Settings::default()).unwrap();
    Drafted { draft, system }
}

/// A store whose methods both respond with these fields.
fn store(fields: &str) -> Drafted {
    let definitions = format!(
        "message Pair {{ string key = 1; string value = 2; }} message Hint {{ string address = 1; }}
         message Header {{ uint64 member_id = 1; Hint error = 2; }} message Reply {{ {fields} }}
         enum Code {{ UNSPECIFIED = 0; NOT_OK = 1; OK = 2; LogNotFound = 3; NOT_FOUND = 4; NOT_LEADER = 5; }}
         service S {{ rpc Put(Pair) returns (Reply); rpc Get(Pair) returns (Reply); }}"
    );
    draft(&definitions, "register")
}

impl Drafted {
    fn judge(&self, function: &str, response: &Value) -> protocols::Completion {
        let Some(Operations::Http(operations)) = self.system.operations("register").unwrap() else {
            panic!("{}", self.draft.text);
        };
        operations[function].judge_with_argument(0, response.to_string().as_bytes(), &Value::Null)
    }
}

#[test]
fn a_field_that_may_mean_a_refusal_is_named_and_leaves_the_outcome_unknown() {
    for (field, definition, success, refusal) in [
        ("redirect", "Hint redirect", None, json!({})),
        ("elsewhere", "Hint elsewhere", None, json!({"address": "a"})),
        ("leader_hint", "string leader_hint", Some(json!("")), json!("n2")),
        ("leader", "optional int32 leader", None, json!(0)),
        ("wrongLeader", "bool wrongLeader", Some(json!(false)), json!(true)),
        ("success", "bool success", Some(json!(true)), json!(false)),
        ("code", "Code code", Some(json!("OK")), json!("NOT_OK")),
        ("code", "int32 code", Some(json!(0)), json!(7)),
        ("errors", "repeated string errors", Some(json!([])), json!(["no"])),
        (
            "header",
            "Header header",
            Some(json!({"member_id": 3})),
            json!({"error": {}}),
        ),
    ] {
        let drafted = store(&format!(
            "{definition} = 1; string value = 2; uint64 term = 3; int64 revision = 4;"
        ));
        let text = &drafted.draft.text;
        for function in ["write", "read"] {
            let mut response = json!({"value": "5", "term": 2, "revision": 9});
            if let Some(success) = &success {
                response[field] = success.clone();
            }
            assert_eq!(drafted.judge(function, &response).kind, Done, "{text}");
            response[field] = refusal.clone();
            assert_eq!(drafted.judge(function, &response).kind, Info, "{text}");
        }
        assert!(drafted.draft.notes[0].contains(field), "{text}");
    }
}

#[test]
fn a_confirmed_success_may_name_the_leader_but_no_error() {
    let drafted =
        store("bool ok = 1; string leader = 2; string error = 3; bool cached = 4; string value = 5;");
    for (error, outcome) in [("", Done), ("deposed", Info)] {
        let response = json!({"ok": true, "leader": "n1", "error": error});
        assert_eq!(drafted.judge("write", &response).kind, outcome);
    }
}

#[test]
fn a_read_finds_its_value_or_a_missing_key() {
    for (fields, present, missing) in [
        (
            "Code code = 1; string value = 2;",
            json!({"code": "OK", "value": "5"}),
            json!({"code": "NOT_FOUND", "value": ""}),
        ),
        (
            "repeated Pair kvs = 1; int64 count = 2;",
            json!({"kvs": [{"value": "5"}], "count": 1}),
            json!({"kvs": [], "count": 0}),
        ),
        (
            "oneof it { Pair success = 1; Hint moved = 2; }",
            json!({"success": {"value": "5"}}),
            json!({"success": {"value": ""}}),
        ),
        ("optional int64 value = 1;", json!({"value": 5}), json!({})),
        (
            "bool not_found = 1; int64 value = 2;",
            json!({"not_found": false, "value": 5}),
            json!({"not_found": true, "value": 0}),
        ),
    ] {
        let drafted = store(fields);
        for (response, value) in [(present, json!(5)), (missing, Value::Null)] {
            let read = drafted.judge("read", &response);
            assert_eq!(
                (read.kind, read.value.unwrap_or_default()),
                (Done, value),
                "{}",
                drafted.draft.text
            );
        }
    }
}

#[test]
fn a_field_whose_value_for_success_is_unknown_leaves_a_gap() {
    for field in [
        "bool wrote",
        "int32 status",
        "int32 leader_id",
        "uint64 redirect_to",
    ] {
        let drafted = store(&format!("{field} = 1;"));
        assert!(drafted.system.workloads.is_empty(), "{}", drafted.draft.text);
        assert!(drafted.draft.notes[0].contains(field.split(' ').nth(1).unwrap()));
    }
}

#[test]
fn no_update_is_offered_as_the_read() {
    let read = |methods: &[(&str, &str)]| {
        let methods = methods
            .iter()
            .map(|(name, input)| format!("rpc {name}({input}) returns (V);"));
        let definitions = format!(
            "message V {{ string value = 1; }} message K {{ string key = 1; }} message C {{ string command = 1; }}
             service S {{ rpc Propose(V) returns (V); {} }}",
            String::from_iter(methods)
        );
        let text = draft(&definitions, "decree").draft.text;
        assert!(text.contains("\ngrpc = \"S/Propose\""), "{text}");
        Some(
            text.split_once("\n[workload.decree.read]\ngrpc = \"S/")?
                .1
                .split('"')
                .next()?
                .to_owned(),
        )
    };
    let updates = [
        ("Learn", "V"),
        ("DeleteRange", "K"),
        ("GetAndSet", "K"),
        ("GetNextId", "K"),
        ("GetLock", "K"),
        ("FetchAndTouch", "K"),
        ("Ready", "K"),
        ("GetLeader", "V"),
    ];
    assert_eq!(read(&updates), None);
    for method in [
        ("getValue", "K"),
        ("KVGet", "K"),
        ("Learn", "K"),
        ("Execute", "C"),
    ] {
        assert_eq!(
            read(&[&updates[1..], &[method]].concat()).as_deref(),
            Some(method.0)
        );
    }
}

#[test]
fn the_number_of_a_leader_is_no_gap_beside_another_sign_of_a_refusal() {
    let drafted = store("int32 leader_id = 1; bool wrong_leader = 2; string value = 3;");
    for (is_refusal, outcome) in [(false, Done), (true, Info)] {
        let response = json!({"leader_id": 0, "wrong_leader": is_refusal});
        assert_eq!(drafted.judge("write", &response).kind, outcome);
    }
}

#[test]
fn an_early_acknowledgement_or_a_deep_error_is_no_success() {
    for (fields, success, other) in [
        (
            "enum E { ACCEPTED = 0; COMMITTED = 1; } E result = 1;",
            json!({"result": "COMMITTED"}),
            json!({"result": "ACCEPTED"}),
        ),
        (
            "message A { Header origin = 1; } A header = 1;",
            json!({"header": {"origin": {"member_id": 1}}}),
            json!({"header": {"origin": {"error": {}}}}),
        ),
        (
            "message A { Header meta = 1; } message B { A meta = 1; } B header = 1;",
            json!({"header": {"meta": {}}}),
            json!({"header": {"meta": {"meta": {"error": {}}}}}),
        ),
    ] {
        let drafted = store(&format!("{fields} string value = 2;"));
        let outcomes = [success, other].map(|it| drafted.judge("write", &it).kind);
        assert_eq!(outcomes, [Done, Info], "{}", drafted.draft.text);
    }
}

#[test]
fn a_register_gets_a_plain_write_and_the_strongest_read_of_one_service() {
    for (services, expected) in [
        ("A: PutIfAbsent SetNX Append Increment Get", vec!["A/Get"]),
        (
            "A: PutAppend GetLocal LinearizableRead",
            vec!["A/PutAppend", "A/LinearizableRead"],
        ),
        ("A: Put GetLocal; B: Put Get", vec!["B/Put", "B/Get"]),
    ] {
        let mut definitions = "message P { string key = 1; string value = 2; }".to_owned();
        for (name, methods) in services.split("; ").filter_map(|it| it.split_once(": ")) {
            let methods = methods.split(' ').map(|it| format!("rpc {it}(P) returns (P);"));
            definitions += &format!("service {name} {{ {} }}", String::from_iter(methods));
        }
        let text = draft(&definitions, "register").draft.text;
        let methods = text.lines().filter_map(|it| it.strip_prefix("grpc = "));
        assert_eq!(Vec::from_iter(methods.map(|it| it.trim_matches('"'))), expected);
    }
}

#[test]
fn a_read_without_a_result_is_named() {
    for (fields, is_named) in [("string message = 2;", true), ("string value = 2;", false)] {
        let notes = store(&format!("bool ok = 1; {fields}")).draft.notes;
        assert_eq!(notes.iter().any(|it| it.starts_with("read: no field")), is_named);
    }
}
