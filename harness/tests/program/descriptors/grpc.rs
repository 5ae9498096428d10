//! gRPC services without a client program, and their traces.

use crate::place::{Place, ROOT, assert_functions_succeeded};
use std::fs;
use test_support::{ETCD, GRPC, NAMESPACES, require};

const SHORT: &str =
    "--steps off --nemesis none --op-limit 150 --rate 100 --client-timeout 20s --evidence off";

/// A place with copies of these files, and its directory.
fn project(files: &[&str]) -> (Place, String) {
    let place = Place::new();
    for file in files {
        place.write(
            file,
            &fs::read_to_string(format!("{ROOT}/harness/tests/program/descriptors/grpc/{file}")).unwrap(),
        );
    }
    let directory = place.directory.path().display().to_string();
    (place, directory)
}

fn store() -> (Place, String) {
    require(&[NAMESPACES, GRPC]);
    project(&["store.proto", "store.toml", "server.py", "refusal.json"])
}

#[test]
fn init_offers_the_methods_of_a_project_and_checks_no_guess() {
    let (place, dir) = project(&["store.proto"]);
    assert!(
        place
            .expect_words(254, &format!("init {dir}"))
            .contains("gRPC methods")
    );
    let output = place.expect(0, &format!("init {dir} --start false"));
    for words in [
        "kv.Store/Copy(key, value) -> (epoch, stored)",
        "Not checked yet: first adapt",
    ] {
        assert!(output.contains(words), "{output}");
    }
    let text = fs::read_to_string(format!("{dir}/system.toml")).unwrap();
    for words in [
        r#"proto = ["{dir}/store.proto"]"#,
        "write]\ngrpc = \"kv.Store/Put\"\nbody = '{\"key\": {key}, \"value\": {value}}'",
        r#"where = { "/is_found" = false }, outcome = "ok", empty = true"#,
    ] {
        assert!(text.contains(words), "{text}");
    }
    assert!(
        output.contains("write: `stored` may report a refusal"),
        "{output}"
    );
    let without = place.expect_words(255, &format!("init {dir}/empty --lang grpc --start false"));
    assert!(without.contains("needs a .proto file"), "{without}");
}

#[test]
fn init_says_why_it_cannot_use_a_file() {
    let (place, dir) = project(&[]);
    place.write("store.proto", "edition = \"2023\";");
    let output = place.expect_words(254, &format!("init {dir} --start false"));
    assert!(output.contains("store.proto uses Protobuf editions"), "{output}");
    place.write("store.proto", "syntax = 'proto3'; message Key {}");
    let output = place.expect_words(254, &format!("init {dir} --start false"));
    assert!(output.contains("define no service"), "{output}");
}

#[test]
#[ignore = "needs namespaces, grpcio"]
fn errors_after_an_effect_are_no_violation_but_lost_writes_are() {
    let (place, dir) = store();
    place.expect(0, &format!("test {dir}/store.toml {SHORT}"));
    assert_functions_succeeded(&place.results(), &["read", "write"]);
    assert!(place.read("history.jsonl").contains("status UNAVAILABLE"));
    place.expect(1, &format!("test {dir}/store.toml {SHORT} --set bug=forget"));
}

#[test]
#[ignore = "needs namespaces, grpcio"]
fn a_trace_shows_a_refusal_and_keeps_it_without_the_file() {
    let (place, dir) = store();
    let test = format!(
        "test {dir}/store.toml --node-count 2 --set bug=copy --schedule {dir}/refusal.json --no-shrink"
    );
    let proto = fs::read_to_string(format!("{dir}/store.proto")).unwrap();
    let output = place.expect_words(1, &test);
    assert!(
        output.contains("n1 gets Copy reply epoch=2 stored=false"),
        "{output}"
    );

    fs::remove_file(format!("{dir}/store.proto")).unwrap();
    for file in ["system/store.proto", "report.html"] {
        fs::remove_file(place.latest().join(file)).unwrap();
    }
    place.run(&["check", "latest"]);
    assert!(place.read("report.html").contains("stored=false"));

    place.write("store.proto", &proto.replace("rpc Copy", "// rpc Copy"));
    let output = place.expect_words(1, &test);
    assert!(output.contains("n1 gets /kv.Store/Copy reply #1=2"), "{output}");
}

#[test]
#[ignore = "needs namespaces, grpcio"]
fn doctor_explains_a_zero_value_and_a_missing_method() {
    let (place, dir) = store();
    let edit = |file: &str, from: &str, to: &str| {
        place.write(
            file,
            &fs::read_to_string(format!("{dir}/{file}"))
                .unwrap()
                .replace(from, to),
        )
    };
    edit("store.toml", "{ status = \"OK\", where", "# ");
    let output = place.expect_words(255, &format!("doctor {dir}/store.toml"));
    assert!(
        output.contains(r#"where = { "/is_found" = false }, outcome = "ok", empty = true"#),
        "{output}"
    );
    edit("store.toml", "# ", "{ status = \"OK\", where");
    edit("server.py", "(put, get, copy)", "(get, copy)");
    let output = place.expect_words(255, &format!("doctor {dir}/store.toml"));
    assert!(
        output.contains("the server does not have this method"),
        "{output}"
    );
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn etcd_is_valid_with_tls_hooks_and_a_login() {
    require(&[NAMESPACES, ETCD]);
    let (place, dir) = project(&["etcd.proto", "etcd.toml"]);
    let password = place.write("password", "seven-green-owls");
    place.expect(0, &format!("test {dir}/etcd.toml {SHORT} --node-count 1 --set tls.generate=true --set login.password={{file({password})}}"));
    assert_functions_succeeded(&place.results(), &["read", "write"]);
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_etcd_is_valid_under_faults() {
    require(&[NAMESPACES, ETCD]);
    let (place, dir) = project(&["etcd.proto", "etcd.toml"]);
    place.expect(0, &format!("test {dir}/etcd.toml --node-count 5 --nemesis partition,kill,member --time-limit 60 --rate 30 --evidence off"));
    assert_functions_succeeded(&place.results(), &["read", "write"]);
}
