//! Real servers with TLS and logins, which the harness starts. Read next: `hosts::tls` for attached servers.

use crate::descriptors::logins::{assert_no_password, run};
use crate::place::{Place, assert_valid_history, err, out};
use protocols::connector::Authority;
use test_support::{ETCD, MARIADB, MYSQL, NAMESPACES, OPENSSL, POSTGRES, REDIS, require};

const SECURED: &str = "--set tls.generate=true --set login.user=app --set login.password={env.DB_PASSWORD}";
const LIGHT: &str = "--rate 100 --concurrency 2n --seed 31 --progress none --evidence off";

/// Runs a test that must reach a verdict, and checks its files for the password.
fn run_test(place: &Place, arguments: &str) -> serde_json::Value {
    let output = run(place, &format!("test {arguments} {LIGHT} --keep-data"));
    assert!(
        matches!(output.status.code(), Some(0..=2)),
        "{}{}",
        out(&output),
        err(&output)
    );
    assert_no_password(&place.store());
    place.results()
}

fn assert_rejected(place: &Place, arguments: &str, reason: &str) {
    let output = run(
        place,
        &format!("test {arguments} {LIGHT} --node-count 1 --nemesis none --time-limit 1"),
    );
    let text = (out(&output) + &err(&output))
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert_eq!(output.status.code(), Some(255), "{text}");
    assert!(
        text.contains("annot connect to n1") && text.contains(reason),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_etcd_has_operations_watches_probes_and_membership_calls_with_certificates_and_tokens() {
    require(&[NAMESPACES, ETCD]);
    let place = Place::new();
    let results = run_test(
        &place,
        &format!("etcd {SECURED} --node-count 1 --workload watch --nemesis none --time-limit 2"),
    );
    assert_valid_history(&results, &["write"]);
    assert!(place.read("history.jsonl").contains(r#""type":"event""#));
    let doctor = run(
        &place,
        &format!("doctor etcd {SECURED} --node-count 3 --workload register"),
    );
    assert!(
        doctor.status.success() && out(&doctor).contains("member"),
        "{}{}",
        out(&doctor),
        err(&doctor)
    );
    let locks = run(&place, &format!("test etcd {SECURED} --workload lock/lease"));
    assert!(err(&locks).contains("without TLS and logins"), "{}", err(&locks));
}

#[test]
#[ignore = "needs namespaces, Redis"]
fn redis_is_valid_with_tls_and_an_acl_user_and_wrong_certificates_end_the_start() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let results = run_test(
        &place,
        &format!("redis {SECURED} --node-count 2 --nemesis none --op-limit 200"),
    );
    assert_valid_history(&results, &["read", "write"]);
    place.write("other.pem", &Authority::generate().unwrap().certificate);
    assert_rejected(
        &place,
        &format!("redis {SECURED} --set tls.ca=other.pem"),
        "check `ca`",
    );
    assert_rejected(
        &place,
        &format!("redis {SECURED} --set tls.server_name=db.test"),
        "check `server_name`",
    );
}

#[test]
#[ignore = "needs namespaces, Redis"]
fn soak_a_wrong_or_missing_password_is_named_even_if_the_readiness_probe_does_not_log_in() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let descriptor = r#"
name = "redis-password"
description = "One Redis that requires a password"
node.command = ["redis-server", "--bind", "{ip}", "--dir", "{data}", "--requirepass", "{env.DB_PASSWORD}"]
node.ready.port = 6379
[workload.register]
read = { port = 6379, command = ["GET", "{key}"], answers = [{ reply = ["$*", "_"], outcome = "ok", value = "" }] }
write = { port = 6379, command = ["SET", "{key}", "{value}"], answers = [{ reply = "+OK", outcome = "ok" }] }
"#;
    place.write("system.toml", descriptor);
    place.write("wrong.txt", "not-the-password");
    let short = "system.toml --node-count 1 --nemesis none --time-limit 1 --recovery-time 1 --capture";
    let results = run_test(
        &place,
        &format!("{short} --set login.password={{env.DB_PASSWORD}}"),
    );
    assert_valid_history(&results, &["read", "write"]);
    assert_rejected(
        &place,
        "system.toml --set login.password={file(wrong.txt)}",
        "WRONGPASS",
    );
    run_test(&place, short);
    assert!(
        place
            .read("history.jsonl")
            .contains("set `password` in [node.login]")
    );
}

#[test]
#[ignore = "needs namespaces, PostgreSQL"]
fn soak_postgres_has_statements_and_notifications_with_tls_and_scram() {
    require(&[NAMESPACES, POSTGRES]);
    let place = Place::new();
    let results = run_test(
        &place,
        &format!("postgres {SECURED} --node-count 1 --workload watch --nemesis none --time-limit 2"),
    );
    assert_valid_history(&results, &["write"]);
    assert!(place.read("history.jsonl").contains(r#""type":"event""#));
}

#[test]
#[ignore = "needs namespaces, MariaDB"]
fn mariadb_is_valid_with_tls_and_a_password() {
    require(&[NAMESPACES, MARIADB]);
    let options = "--set wsrep_on=OFF --node-count 1 --nemesis none --op-limit 100";
    assert_valid_history(
        &run_test(&Place::new(), &format!("mariadb {SECURED} {options}")),
        &["read", "write"],
    );
}

/// MySQL caches an account at its first login. So the readiness probe performs the full authentication, with
/// RSA, and the clients use the cache.
#[test]
#[ignore = "needs namespaces, MySQL"]
fn soak_the_default_account_of_mysql_works() {
    require(&[NAMESPACES, MYSQL]);
    let place = Place::new();
    let descriptor = r#"
name = "mysql"
description = "One MySQL with an account as it creates them by default"
[node]
command = ["sh", "-c", """
set -- --no-defaults --user=root --datadir="$0/db" --skip-log-bin --innodb-redo-log-capacity=8M --performance-schema=0
mysqld-9 "$@" --initialize-insecure && exec mysqld-9 "$@" --mysqlx=0 --init-file="$0/init.sql"
""", "{data}"]
database.url = "mysql://app:{env.DB_PASSWORD}@{ip}:3306/test"
database.setup = ["CREATE TABLE registers (id int PRIMARY KEY, content int)"]
ready = { sql = "SELECT 1", timeout_ms = 120000 }
[[node.file]]
path = "{data}/init.sql"
text = """
CREATE DATABASE test;
CREATE USER app IDENTIFIED BY '{env.DB_PASSWORD}';
GRANT ALL ON test.* TO app;
"""
[workload.register.write]
sql = "REPLACE INTO registers VALUES ({key}, {value})"
[workload.register.read]
sql = "SELECT content FROM registers WHERE id = {key}"
answers = [{ rows = "*", outcome = "ok", value = { at = "/0/content", missing = "null" } }]
"#;
    place.write("system.toml", descriptor);
    let results = run_test(&place, "system.toml --node-count 1 --nemesis none --time-limit 1");
    assert_valid_history(&results, &["read", "write"]);
}

#[test]
#[ignore = "needs namespaces, openssl, Redis"]
fn soak_a_server_that_verifies_clients_gets_a_certificate_of_version_1() {
    require(&[NAMESPACES, OPENSSL, REDIS]);
    let place = Place::new();
    // Before OpenSSL 3.2, a request without extensions becomes a certificate of X.509 version 1.
    let script = "new='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
        openssl req -x509 $new -keyout node.key -out node.pem -subj /CN=db
        openssl req -new $new -keyout client.key -out client.csr -subj /CN=app
        openssl x509 -req -in client.csr -CA node.pem -CAkey node.key -out client.pem";
    let output = place
        .shell(script)
        .current_dir(place.directory.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", err(&output));
    let descriptor = r#"name = "tls"
description = "Redis with client certificates"
nodes = 1
[node]
command = ["redis-server", "--port", "0", "--tls-port", "6379", "--protected-mode", "no", "--dir", "{data}",
  "--tls-cert-file", "{dir}/node.pem", "--tls-key-file", "{dir}/node.key", "--tls-ca-cert-file", "{dir}/node.pem"]
ports = [6379]
tls = { verify = false, cert = "client.pem", key = "client.key" }
[workload.register]
write = { port = 6379, command = ["SET", "{key}", "{value}"], answers = [{ reply = "+OK", outcome = "ok" }] }
read = { port = 6379, command = ["GET", "{key}"], answers = [{ reply = ["$*", "_"], outcome = "ok", value = "" }] }
"#;
    place.write("tls.toml", descriptor);
    let output = run(
        &place,
        &format!("test tls.toml --nemesis none --time-limit 1 {LIGHT}"),
    );
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
    assert_valid_history(&place.results(), &["read", "write"]);
}
