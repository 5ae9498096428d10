//! SQL over the MySQL protocol, and the MariaDB descriptor.

use descriptor::{
    NodeInfo, NodeVariables, Operations, ReadyProbe, RequestVariables, Settings, SqlOperation, System,
};
use protocols::CompletionKind;
use protocols::sql::{Request, ServerError};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

const MARIADB: &str = include_str!("../../../systems/mariadb.toml");

fn operations(system: &System, workload: &str) -> BTreeMap<String, SqlOperation> {
    match system.operations(workload).unwrap().unwrap() {
        Operations::Sql(_, operations) => operations,
        other => panic!("{other:?}"),
    }
}

fn mariadb(settings: &[&str]) -> System {
    let settings: Vec<String> = settings.iter().map(|text| (*text).to_owned()).collect();
    System::parse_with(MARIADB, "mariadb.toml", &Settings::parse(&settings).unwrap()).unwrap()
}

fn request(operation: &SqlOperation, value: &Value) -> Request {
    operation.request(&RequestVariables {
        addresses: &Default::default(),
        node: &NodeInfo::new("n1", 1),
        has_bare_strings: false,
        ip: "10.0.0.1",
        client: 12,
        request: 345,
        key: "3",
        value,
    })
}

#[test]
fn a_transaction_gets_its_isolation_level_before_it_begins() {
    let txn = &operations(&mariadb(&["isolation=serializable"]), "multi-key")["txn"];
    let request = request(txn, &json!([["read", "a", null], ["write", "b", 7]]));
    assert_eq!(
        request.begin,
        [
            "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            "START TRANSACTION"
        ]
    );
    assert_eq!(
        request.statements[0],
        "SELECT value FROM pairs WHERE id = '3' AND register = 'a'"
    );
}

#[test]
fn a_backslash_cannot_end_a_literal() {
    let write = &operations(&mariadb(&[]), "register")["write"];
    let request = request(write, &json!("\\'"));
    // The value is JSON, which doubles the backslash.
    assert!(
        request.statements[0].starts_with("INSERT INTO registers VALUES ('3',  _utf8mb4 X'225c5c2722') "),
        "{request:?}"
    );
    assert!(request.begin.is_empty());
}

#[test]
fn error_numbers_determine_the_outcome_and_rules_can_match_them() {
    let rule = r#"{ sqlstate = "*", where = { "/number" = 1180 }, outcome = "fail" }, { rows = 1, outcome"#;
    let with_rule = MARIADB.replace("{ rows = 1, outcome", rule);
    let with_rule = operations(
        &System::parse(&with_rule, "mariadb.toml").unwrap(),
        "cas-register",
    );
    let plain = operations(&mariadb(&[]), "cas-register");
    for (operation, number, sqlstate, kind, rule) in [
        (
            &plain["cas"],
            1213,
            "40001",
            CompletionKind::Fail,
            "default: error 1213, so fail",
        ),
        (
            &plain["cas"],
            1047,
            "08S01",
            CompletionKind::Fail,
            "default: error 1047, so fail",
        ),
        (
            &plain["cas"],
            1180,
            "HY000",
            CompletionKind::Info,
            "default: error 1180, so info",
        ),
        (
            &with_rule["cas"],
            1180,
            "HY000",
            CompletionKind::Fail,
            "answers[0]: sqlstate * where /number = 1180, so fail",
        ),
    ] {
        let answer = Err(ServerError {
            number: Some(number),
            sqlstate: sqlstate.to_owned(),
            message: "no".to_owned(),
            is_fatal: false,
        });
        let judged = operation.judge(&answer, &Value::Null);
        assert_eq!(judged.kind, kind, "{number}");
        assert_eq!(judged.error, Some(format!("{number} ({sqlstate}): no")));
        assert_eq!(operation.matching_rule(&answer).unwrap().description, rule);
    }
}

#[test]
fn a_procedure_needs_a_transaction() {
    let procedure = MARIADB.replace("INSERT INTO elements VALUES (", "CALL add_element(");
    let refused = System::parse(&procedure, "mariadb.toml")
        .unwrap()
        .operations("set");
    assert_eq!(
        refused.unwrap_err().to_string(),
        "`add`: MySQL commits each statement of a procedure separately; set `isolation` to make it one \
         transaction"
    );
}

#[test]
fn the_first_mariadb_node_bootstraps_and_all_nodes_list_their_peers() {
    let system = mariadb(&["wsrep_sync_wait=1"]);
    let hosts = [1, 2].map(|number| {
        (
            NodeInfo::new(&format!("n{number}"), number.into()),
            Ipv4Addr::new(10, 0, 0, number),
        )
    });
    let joins = BTreeMap::new();
    let variables = |index: usize| NodeVariables {
        node: &hosts[index - 1].0,
        ip: hosts[index - 1].1,
        data: "/run/data",
        dir: "/systems",
        harness: "/bin/harness",
        hosts: &hosts,
        joins: &joins,
    };
    assert_eq!(system.node.first_args(&variables(1)), ["--wsrep-new-cluster"]);
    assert!(system.node.first_args(&variables(2)).is_empty());
    let files = system.node.files(&variables(2));
    let [(_, configuration)] = files.as_slice() else {
        panic!("only the first node needs accounts: {files:?}");
    };
    for line in [
        "wsrep_cluster_address = gcomm://10.0.0.1,10.0.0.2",
        "wsrep_node_address = 10.0.0.2",
        "wsrep_sync_wait = 1",
    ] {
        assert!(
            configuration.lines().any(|found| found == line),
            "{configuration}"
        );
    }
    let ReadyProbe::Sql { url, .. } = system.node.ready_probe(&variables(2), hosts[1].1) else {
        panic!("readiness is a statement");
    };
    assert_eq!(url, "mysql://harness@10.0.0.2:3306/test");
}
