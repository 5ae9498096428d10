//! SQL statements, the outcomes of their results and errors, and the node settings for SQL servers.

use crate::assert_rejected;
use descriptor::{
    NodeInfo, NodeVariables, Operations, PrimaryProbe, ReadyProbe, RequestVariables, Settings, SqlOperation,
    StopSignal, System,
};
use protocols::sql::{Request, ServerError, StatementResult};
use protocols::{Completion, CompletionKind};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

const POSTGRES: &str = include_str!("../../../systems/postgres.toml");

/// A small valid descriptor. Tests make it invalid by replacing a part.
const VALID_SQL: &str = r#"name = "db"
description = "A database"

[node]
command = ["db", "{data}"]
database = { url = "postgres://me@{ip}/db" }
ready = { sql = "SELECT 1" }

[workload.cas-register.write]
sql = "INSERT INTO t VALUES ({key}, {value})"

[workload.cas-register.cas]
sql = ["SELECT 'a' FROM t WHERE key = {key} FOR UPDATE", "UPDATE t SET value = {new} WHERE value = {old}"]
answers = [
  { sqlstate = ["23", "57014"], where = { "/message" = "no" }, outcome = "info" },
  { rows = 1, outcome = "ok" },
  { rows = 0, outcome = "fail" },
]

[workload.cas-register.read]
sql = "SELECT value FROM t WHERE key = {key}"
answers = [ { rows = "*", outcome = "ok", value = { at = "/0/value", missing = "null" } } ]
"#;

fn operations(descriptor: &str, workload: &str) -> BTreeMap<String, SqlOperation> {
    let system = System::parse(descriptor, "db.toml").unwrap();
    match system.operations(workload).unwrap().unwrap() {
        Operations::Sql(_, operations) => operations,
        other => panic!("{other:?}"),
    }
}

fn request(operation: &SqlOperation, key: &str, value: &Value) -> Request {
    operation.request(&RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key,
        value,
    })
}

fn rows(count: u64, rows: Value) -> StatementResult {
    StatementResult {
        rows: rows.as_array().unwrap().clone(),
        count,
    }
}

fn error(sqlstate: &str) -> Result<Vec<StatementResult>, ServerError> {
    Err(ServerError {
        number: None,
        sqlstate: sqlstate.to_owned(),
        message: "no".to_owned(),
        is_fatal: false,
    })
}

#[test]
fn keys_and_values_become_literals() {
    let operations = operations(VALID_SQL, "cas-register");
    let write = request(&operations["write"], "1'; --", &json!("it's"));
    assert_eq!(
        write.statements,
        ["INSERT INTO t VALUES ('1''; --', '\"it''s\"')"]
    );
    assert!(write.begin.is_empty());
    let cas = request(&operations["cas"], "7", &json!([1, 2]));
    assert_eq!(
        cas.statements,
        [
            "SELECT 'a' FROM t WHERE key = '7' FOR UPDATE",
            "UPDATE t SET value = '2' WHERE value = '1'"
        ]
    );
    assert_eq!(cas.begin, ["BEGIN"]);
}

#[test]
fn the_row_count_determines_the_outcome_and_rows_hold_the_value() {
    let operations = operations(VALID_SQL, "cas-register");
    let judge = |f: &str, results: Vec<StatementResult>| {
        let Completion { kind, value, .. } = operations[f].judge(&Ok(results), &Value::Null);
        (kind, value)
    };
    let row = json!([{"value": 5}]);
    assert_eq!(
        judge("write", vec![rows(1, json!([]))]),
        (CompletionKind::Ok, None)
    );
    assert_eq!(
        judge("read", vec![rows(1, row.clone())]),
        (CompletionKind::Ok, Some(json!(5)))
    );
    assert_eq!(
        judge("read", vec![rows(0, json!([]))]),
        (CompletionKind::Ok, Some(Value::Null))
    );
    // The last statement decides.
    for (count, kind) in [
        (1, CompletionKind::Ok),
        (0, CompletionKind::Fail),
        (2, CompletionKind::Info),
    ] {
        let results = vec![rows(1, row.clone()), rows(count, json!([]))];
        assert_eq!(judge("cas", results), (kind, None));
    }
}

#[test]
fn an_error_is_a_failure_only_if_nothing_can_have_been_committed() {
    let operations = operations(VALID_SQL, "cas-register");
    for (f, sqlstate, kind, rule) in [
        (
            "write",
            "40001",
            CompletionKind::Fail,
            "default: sqlstate 40001, so fail",
        ),
        (
            "write",
            "40P01",
            CompletionKind::Fail,
            "default: sqlstate 40P01, so fail",
        ),
        (
            "write",
            "25006",
            CompletionKind::Fail,
            "default: sqlstate 25006, so fail",
        ),
        (
            "write",
            "57P01",
            CompletionKind::Info,
            "default: sqlstate 57P01, so info",
        ),
        (
            "write",
            "40003",
            CompletionKind::Info,
            "default: sqlstate 40003, so info",
        ),
        // A rule overrides the default.
        (
            "cas",
            "23505",
            CompletionKind::Info,
            "answers[0]: sqlstate 23, 57014 where /message = \"no\", so info",
        ),
    ] {
        let answer = error(sqlstate);
        let judged = operations[f].judge(&answer, &Value::Null);
        assert_eq!((judged.kind, judged.value), (kind, None), "{sqlstate}");
        assert_eq!(judged.error, Some(format!("{sqlstate}: no")));
        assert_eq!(operations[f].matching_rule(&answer).unwrap().description, rule);
    }
}

#[test]
fn a_transaction_has_a_statement_for_each_step() {
    let txn = &operations(POSTGRES, "multi-key")["txn"];
    let steps = json!([["read", "a", null], ["write", "b", 7]]);
    let request = request(txn, "3", &steps);
    assert_eq!(request.begin, ["BEGIN ISOLATION LEVEL SERIALIZABLE"]);
    assert_eq!(
        request.statements[0],
        "SELECT value FROM pairs WHERE key = '3' AND register = 'a' AND at_primary()"
    );
    assert!(request.statements[1].starts_with("INSERT INTO pairs VALUES ('3', 'b', '7') "));
    let results = vec![rows(1, json!([{"value": 5}])), rows(1, json!([]))];
    let judged = txn.judge(&Ok(results), &steps);
    assert_eq!(judged.value, Some(json!([["read", "a", 5], ["write", "b", 7]])));
}

#[test]
fn list_steps_have_separate_keys_and_transfers_use_two_accounts() {
    let txn = &operations(POSTGRES, "txn")["txn"];
    let steps = json!([["r", 5, null], ["append", 6, 7]]);
    let statements = request(txn, "1", &steps).statements;
    let read = "SELECT elements FROM lists WHERE key = '5' AND at_primary()";
    assert_eq!(statements[0], read);
    let append = "INSERT INTO lists VALUES ('6', jsonb_build_array('7'::int))";
    assert!(statements[1].starts_with(append), "{statements:?}");
    for (found, list) in [
        (json!([{"elements": [1, 2]}]), json!([1, 2])),
        (json!([]), json!([])),
    ] {
        let results = vec![rows(1, found), rows(1, json!([]))];
        let judged = txn.judge(&Ok(results), &steps);
        assert_eq!(judged.value, Some(json!([["r", 5, list], ["append", 6, 7]])));
    }
    let transfer = &operations(POSTGRES, "bank")["transfer"];
    let order = json!({"from": 3, "to": 4, "amount": 5});
    let statements = request(transfer, "1", &order).statements;
    assert!(
        statements[2].ends_with("::int - '5' WHERE id = '3'"),
        "{statements:?}"
    );
}

#[test]
fn the_level_of_transactions_follows_the_settings() {
    let settings = Settings::parse(&["isolation=repeatable-read".to_owned()]).unwrap();
    let system = System::parse_with(POSTGRES, "postgres.toml", &settings).unwrap();
    assert_eq!(system.isolation("txn"), Some("postgres:repeatable-read"));
    assert_eq!(
        (system.isolation("set"), system.isolation("nothing")),
        (None, None)
    );
}

#[test]
fn postgres_uses_sql_probes_and_its_first_node_starts_alone() {
    let settings = Settings::parse(&["synchronous_commit=remote_apply".to_owned()]).unwrap();
    let system = System::parse_with(POSTGRES, "postgres.toml", &settings).unwrap();
    let hosts = [
        (NodeInfo::new("n1", 1), Ipv4Addr::new(10, 0, 0, 1)),
        (NodeInfo::new("n2", 2), Ipv4Addr::new(10, 0, 0, 2)),
    ];
    let joins = BTreeMap::new();
    let of = |index: usize| NodeVariables {
        node: &hosts[index - 1].0,
        ip: hosts[index - 1].1,
        data: "/run/data",
        dir: "/systems",
        harness: "/bin/harness",
        hosts: &hosts,
        joins: &joins,
    };
    assert_eq!(
        system.node.command_line(&of(2)).argv.join(" "),
        "sh /systems/postgres/start.sh /run/data n2 10.0.0.1"
    );
    assert_eq!(system.node.first_args(&of(1)), ["primary"]);
    assert!(system.node.first_args(&of(2)).is_empty());
    assert_eq!(system.node.stop_signal(), StopSignal::SigInt);
    let [_, (_, configuration)] = system.node.files(&of(1)).try_into().unwrap();
    assert!(
        configuration.contains("\nsynchronous_commit = remote_apply\n"),
        "{configuration}"
    );
    let url = "postgres://postgres@10.0.0.2:5432/postgres";
    let ReadyProbe::Sql { url: ready_url, .. } = system.node.ready_probe(&of(2), hosts[1].1) else {
        panic!("expected an SQL probe");
    };
    let Some(PrimaryProbe::Sql(primary_url, question)) = system.node.primary_probe(&of(2), hosts[1].1) else {
        panic!("expected an SQL probe");
    };
    assert_eq!((ready_url.as_str(), primary_url.as_str()), (url, url));
    assert_eq!(question, "SELECT NOT pg_is_in_recovery()");
}

#[test]
fn invalid_sql_operations_are_rejected() {
    let write = "sql = \"INSERT INTO t VALUES ({key}, {value})\"";
    for (to, words) in [
        (
            "sql = \"INSERT INTO t VALUES ('{key}')\"",
            "10:7: workload.cas-register.write.sql: a variable is inside quotes, but it becomes a quoted literal itself; \
             write {key}, or CONCAT('prefix', {key})",
        ),
        (
            "sql = 'SELECT \"it is {value}\"'",
            "10:7: workload.cas-register.write.sql: a variable is inside quotes, but it becomes a quoted literal itself; \
             write {key}, or CONCAT('prefix', {key})",
        ),
        (
            "sql = \"begin; DELETE FROM t\"",
            "10:7: workload.cas-register.write.sql: BEGIN is not needed: a list of statements is a transaction, and \
             `isolation` sets its level",
        ),
        (
            "sql = []",
            "10:7: workload.cas-register.write.sql: the list is empty; expected an SQL statement, or a list of statements \
             that form a transaction",
        ),
        (
            "sql = \"{steps}\"",
            "9:1: workload.cas-register.write: {steps} stands alone and needs `steps`, with a statement for `read` and one \
             for `write`",
        ),
        (
            "sql = \"SELECT 1\"\nport = 1",
            "9:1: workload.cas-register.write: `sql` excludes `method`, `url`, `headers` and `body` (HTTP), and `port` and \
             `command` (RESP)",
        ),
        (
            "isolation = \"serializable\"",
            "9:1: workload.cas-register.write: `isolation` is for SQL and needs `sql`",
        ),
    ] {
        assert_rejected(VALID_SQL, write, to, words);
    }
    assert_rejected(
        VALID_SQL,
        "rows = 0",
        "status = 200",
        "12:1: workload.cas-register.cas: answers[2] has `status`, which is for HTTP; use `rows` or `sqlstate`",
    );
    assert_rejected(
        VALID_SQL,
        "\"57014\"",
        "\"5701\"",
        "15:23: workload.cas-register.cas.answers[0].sqlstate[1]: \"5701\" is not an SQLSTATE; expected an SQLSTATE such \
         as \"40001\", a class such as \"40\", \"*\" for any error, or a list of these",
    );
}

#[test]
fn statements_need_a_database() {
    assert_rejected(
        VALID_SQL,
        "database = { url = \"postgres://me@{ip}/db\" }\n",
        "",
        "4:1: node: ready.sql needs [node.database], with the `url` to connect to",
    );
    assert_rejected(
        VALID_SQL,
        "postgres://me@{ip}/db",
        "postgres://{ip}/db",
        "6:20: node.database.url: the URL has no user; an example is postgres://postgres@{ip}:5432/postgres",
    );
    let without = VALID_SQL
        .replace("database = { url = \"postgres://me@{ip}/db\" }\n", "")
        .replace("sql = \"SELECT 1\"", "url = \"http://{ip}/\"");
    let refused = System::parse(&without, "db.toml")
        .unwrap()
        .operations("cas-register");
    assert_eq!(
        refused.unwrap_err().to_string(),
        "`cas` uses `sql`, so the descriptor needs [node.database] with a `url`, such as \
         \"postgres://postgres@{ip}:5432/postgres\" or \"mysql://root@{ip}:3306/test\""
    );
}
