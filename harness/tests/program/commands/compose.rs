//! `harness init --compose`. The tests of the conversion itself are in the crate `descriptor`.

use descriptor::System;
use std::fs;
use std::path::Path;
use std::process::{Command, Output};

const FILES: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../cluster/descriptor/tests/compose/files"
);

fn init(directory: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_harness"));
    command.arg("init").args(arguments).current_dir(directory);
    command.output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

#[test]
fn operations_are_written_in_the_requested_language() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| format!("{FILES}/{name}.yml");
    for (name, language, words) in [
        ("redis-cluster", "resp", "[workload.register.read]\nport = 6379"),
        (
            "postgres",
            "sql",
            "url = \"postgres://shop:s3cret%2Fword@{ip}:5432/shop\"",
        ),
        (
            "cockroach",
            "sql",
            "url = \"postgres://root@{ip}:26257/defaultdb\"",
        ),
        (
            "etcd",
            "python",
            "client = [\"python3\", \"{dir}/client.py\", \"{port}\"]",
        ),
        ("own", "http", "url = \"http://{ip}:7000/register/{key}/read\""),
    ] {
        let output = init(
            directory.path(),
            &["--compose", &file(name), "--lang", language, name],
        );
        assert_eq!(output.status.code(), Some(0), "{name}: {}", text(&output.stderr));
        let descriptor = fs::read_to_string(directory.path().join(name).join("system.toml")).unwrap();
        let system = System::parse(&descriptor, name).unwrap();
        assert!(system.operations("register").unwrap().is_some(), "{descriptor}");
        assert!(descriptor.contains(words), "{descriptor}");
        assert_eq!(
            directory.path().join(name).join("client.py").exists(),
            language == "python"
        );
        assert!(text(&output.stdout).contains(&format!("harness doctor ./{name}/system.toml")));
    }
    // Existing files are not overwritten.
    let again = init(directory.path(), &["--compose", &file("etcd"), "etcd"]);
    assert_eq!(again.status.code(), Some(255));
    assert!(
        text(&again.stderr).contains("system.toml exists already"),
        "{}",
        text(&again.stderr)
    );
}

#[test]
fn an_image_of_a_built_in_system_gets_its_operations() {
    let directory = tempfile::tempdir().unwrap();
    let zookeeper = directory.path().join("zookeeper.yml");
    fs::write(&zookeeper, "services:\n  zoo:\n    image: zookeeper:3.9\n").unwrap();
    for (name, words) in [
        ("etcd", "http://{ip}:2379/v3/kv/put"),
        ("redis-ports", "port = \"{port}\"\ncommand = [\"GETEX\""),
        (
            "postgres",
            "url = \"postgres://shop:s3cret%2Fword@{ip}:5432/shop\"\nsetup = [",
        ),
        ("galera", "ON DUPLICATE KEY"),
        ("zookeeper", "failover_ms = 10000"),
    ] {
        let file = if name == "zookeeper" {
            "zookeeper.yml".to_owned()
        } else {
            format!("{FILES}/{name}.yml")
        };
        let output = init(directory.path(), &["--compose", &file, name]);
        assert_eq!(output.status.code(), Some(0), "{name}: {}", text(&output.stderr));
        let descriptor = fs::read_to_string(directory.path().join(name).join("system.toml")).unwrap();
        let system = System::parse(&descriptor, name).unwrap();
        assert!(
            system.operations("register").unwrap().is_some() && descriptor.contains(words),
            "{descriptor}"
        );
    }
    assert!(directory.path().join("zookeeper/zookeeper/client.py").exists());
}

#[test]
fn a_refused_file_exits_with_255() {
    let directory = tempfile::tempdir().unwrap();
    let file = format!("{FILES}/refused/certificates.yml");
    let output = init(directory.path(), &["--compose", &file, "--print"]);
    let error = text(&output.stderr);
    assert_eq!(
        (output.status.code(), text(&output.stdout).as_str()),
        (Some(255), ""),
        "{error}"
    );
    assert!(
        error.contains("line 10: setup seems to set up the cluster"),
        "{error}"
    );
}
