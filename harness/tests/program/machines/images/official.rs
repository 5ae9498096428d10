//! The built-in systems in images that have the paths, users, volumes and ports of the official Dockerfiles. The programs are
//! this machine's. Built-in systems do not use an image's entrypoint, so these images have none.

use super::layout::{Layout, newest};
use super::{run, run_test};
use crate::place::{Place, assert_valid_history, err, out};
use serde_json::{Value, json};
use std::path::Path;
use test_support::{BUSYBOX, FUSE, JAVA, MOSQUITTO, NAMESPACES, NATS, POSTGRES, PYTHON, RABBITMQ, SEAWEEDFS};
use test_support::{TARANTOOL, VALKEY, ZOOKEEPER, require};

const SHORT: &str = "--nemesis none --rate 50 --time-limit 2 --concurrency 1n --client-timeout 10s";

/// Tests a system in the image, and checks that the history is valid and that these functions succeeded.
fn test_in(image: Layout, system_and_options: &str, functions: &[&str]) -> Place {
    let place = Place::new();
    let archive = image.save(place.directory.path());
    let arguments = format!("test {system_and_options} --image {archive}");
    let (_, results) = run_test(&place, &arguments.split(' ').collect::<Vec<_>>());
    assert_valid_history(&results, functions);
    place
}

fn volume(path: &str) -> Value {
    json!({ "Volumes": { path: {} } })
}

#[test]
#[ignore = "needs namespaces, FUSE, BusyBox, PostgreSQL"]
fn soak_postgresql_for_alpine_is_valid_under_disk_faults_and_kills() {
    require(&[NAMESPACES, FUSE, BUSYBOX, POSTGRES]);
    let (server, shared) = (
        newest("/usr/lib/postgresql", ""),
        newest("/usr/share/postgresql", "1"),
    );
    let mut image = Layout::alpine("postgres", 70, volume("/var/lib/postgresql/data"));
    for program in ["postgres", "initdb", "pg_basebackup"] {
        image = image.program(server.join("bin").join(program), "/usr/local/bin");
    }
    for library in ["plpgsql.so", "dict_snowball.so", "libpqwalreceiver.so"] {
        image = image.copy(
            server.join("lib").join(library),
            format!("/usr/local/lib/{library}"),
        );
    }
    // Debian's programs have these paths compiled in.
    let image = image
        .copy(&shared, &shared)
        .copy("/usr/share/zoneinfo/UTC", "/usr/share/zoneinfo/UTC");
    let options = "postgres --nemesis partition,kill,pause,disk --time-limit 8 --rate 100 --concurrency 3n --node-count 3";
    test_in(image, options, &["read", "write"]);
}

#[test]
#[ignore = "needs namespaces, BusyBox, RabbitMQ"]
fn soak_rabbitmq_runs_from_opt() {
    require(&[NAMESPACES, BUSYBOX, RABBITMQ]);
    let config = json!({
        "Env": ["PATH=/opt/rabbitmq/sbin:/opt/erlang/bin:/bin", "RUNNING_UNDER_SYSTEMD=true", "LANG=C.UTF-8"],
        "Volumes": { "/var/lib/rabbitmq": {} },
    });
    let image = Layout::alpine("rabbitmq", 100, config)
        .copy(
            newest("/usr/lib/rabbitmq/lib", "rabbitmq_server-"),
            "/opt/rabbitmq",
        )
        .copy("/usr/lib/erlang", "/opt/erlang/lib/erlang")
        // Debian's `erl` has its directory built in.
        .with(|layer| layer.symlink("usr/lib/erlang", "/opt/erlang/lib/erlang"))
        .with(|layer| layer.symlink("opt/erlang/bin/erl", "../lib/erlang/bin/erl"))
        .libraries_of(newest("/usr/lib/erlang", "erts-").join("bin/beam.smp"))
        .libraries_of(newest("/usr/lib/erlang", "erts-").join("bin/epmd"))
        .libraries_of(newest("/usr/lib/erlang/lib", "crypto-").join("priv/lib/crypto.so"));
    let options = format!("rabbitmq --node-count 1 --key-count 1 {SHORT}");
    test_in(image, &options, &["enqueue", "dequeue"]);
}

#[test]
#[ignore = "needs namespaces, BusyBox, Java, ZooKeeper, Python"]
fn soak_zookeeper_runs_from_the_distribution_of_apache() {
    require(&[NAMESPACES, BUSYBOX, JAVA, ZOOKEEPER, PYTHON]);
    let home = "/apache-zookeeper-3.8.0-bin";
    let config = json!({
        "Env": [format!("PATH=/opt/java/openjdk/bin:/bin:{home}/bin")], "WorkingDir": home,
        "Volumes": { "/data": {}, "/datalog": {}, "/logs": {} },
    });
    let java = Path::new("/usr/bin/java").canonicalize().unwrap();
    let runtime = java.ancestors().nth(2).unwrap();
    let mut image = Layout::alpine("zookeeper", 1000, config)
        .program(&java, "/opt/java/openjdk/bin")
        .copy(runtime.join("lib"), "/opt/java/openjdk/lib")
        .copy(runtime.join("conf"), "/opt/java/openjdk/conf")
        .libraries_of(runtime.join("lib/server/libjvm.so"))
        .with(|layer| layer.file(&format!("{}/bin/zkServer.sh", &home[1..]), 0o755, ""));
    for jar in
        "zookeeper zookeeper-jute slf4j-api slf4j-simple metrics-core snappy-java commons-io netty-handler"
            .split(' ')
    {
        image = image.copy(
            format!("/usr/share/java/{jar}.jar"),
            format!("{home}/lib/{jar}.jar"),
        );
    }
    test_in(
        image,
        &format!("zookeeper --node-count 1 {SHORT}"),
        &["read", "write"],
    );
}

#[test]
#[ignore = "needs namespaces, BusyBox, Valkey, Python"]
fn soak_valkey_needs_no_python_in_the_image() {
    require(&[NAMESPACES, BUSYBOX, VALKEY, PYTHON]);
    for system in [
        "valkey --set down-after-milliseconds=600000",
        "valkey-cluster --set cluster-node-timeout=60000 --node-count 3",
    ] {
        let image = Layout::alpine("valkey", 999, volume("/data"))
            .program("valkey-server", "/usr/local/bin")
            .program("valkey-cli", "/usr/local/bin");
        test_in(image, &format!("{system} {SHORT}"), &["read", "write"]);
    }
}

#[test]
#[ignore = "needs namespaces, NATS, Python"]
fn soak_nats_runs_without_a_shell_or_users() {
    require(&[NAMESPACES, NATS, PYTHON]);
    let image = Layout::scratch(json!({ "Env": ["PATH=/usr/bin:/"] })).program("nats-server", "/");
    // In Debian's version, two compare-and-sets of one value can both succeed: NATS's issue 4320.
    let options = format!("nats --node-count 3 --workload register {SHORT}");
    test_in(image, &options, &["read", "write"]);
}

#[test]
#[ignore = "needs namespaces, BusyBox, Mosquitto, Python"]
fn soak_mosquitto_runs_as_the_owner_of_its_volumes() {
    require(&[NAMESPACES, BUSYBOX, MOSQUITTO, PYTHON]);
    let config = json!({ "Volumes": { "/mosquitto/data": {}, "/mosquitto/log": {} } });
    let image = Layout::alpine("mosquitto", 1883, config).program("/usr/sbin/mosquitto", "/usr/sbin");
    // A bridge that connects late would exceed the default limit, and lose messages by Mosquitto's issue 2301.
    let options = format!("mosquitto --node-count 2 --set max_inflight_messages=0 {SHORT}");
    test_in(image, &options, &["enqueue"]);
}

#[test]
#[ignore = "needs namespaces, BusyBox, Tarantool"]
fn soak_tarantool_runs_with_the_client_of_this_machine() {
    require(&[NAMESPACES, BUSYBOX, TARANTOOL]);
    let config = json!({ "Volumes": { "/var/lib/tarantool": {} }, "WorkingDir": "/opt/tarantool" });
    let image = Layout::alpine("tarantool", 100, config).program("tarantool", "/usr/local/bin");
    test_in(
        image,
        &format!("tarantool --node-count 1 {SHORT}"),
        &["read", "write"],
    );
}

#[test]
#[ignore = "needs namespaces, BusyBox, SeaweedFS, Python"]
fn soak_seaweedfs_runs_without_etcd_only_with_another_store() {
    require(&[NAMESPACES, BUSYBOX, SEAWEEDFS, PYTHON]);
    let image = Layout::alpine("seaweed", 1000, volume("/data")).program("weed", "/usr/bin");
    let options = format!("seaweedfs --node-count 1 --workload decree/empty --set store=leveldb2 {SHORT}");
    let place = test_in(image, &options, &["propose"]);
    let archive = place.directory.path().join("image.tar").display().to_string();
    let output = run(
        &place,
        &["test", "seaweedfs", "--node-count", "1", "--image", &archive],
    );
    let text = format!("{}{}", out(&output), err(&output));
    assert!(text.contains("test without it: --set store=leveldb2"), "{text}");
}

#[test]
fn an_image_without_the_needed_files_is_refused_before_the_run() {
    let place = Place::new();
    let image = Layout::scratch(json!({ "Env": ["PATH=/opt/bin"] }));
    // This link must not be followed to the machine's files.
    let image = image.with(|layer| layer.file("opt/bin/erl", 0o755, "").symlink("usr", "/usr"));
    let archive = image.save(place.directory.path());
    for (system, missing) in [
        (
            "rabbitmq",
            "sh, /usr/lib/rabbitmq/bin/rabbitmq-server or rabbitmq-server;",
        ),
        ("etcd", "etcd;"),
    ] {
        let output = run(&place, &["test", system, "--image", &archive]);
        assert_eq!(output.status.code(), Some(254), "{}", err(&output));
        assert!(
            err(&output).contains(&format!("lacks: {missing}")),
            "{}",
            err(&output)
        );
    }
    let descriptor = "name = 'db'\ndescription = 'db'\nneeds = [['/nowhere', 'erl']]\nclient_needs = ['sh', '/opt/bin/erl']\n\
                      [node]\ncommand = ['erl']\nports = [1]\n[workload.register]\nclient = ['sh']";
    let output = run(
        &place,
        &["test", &place.write("db.toml", descriptor), "--image", &archive],
    );
    assert!(
        err(&output).contains("db needs /opt/bin/erl, which does not exist"),
        "{}",
        err(&output)
    );
    assert!(!place.store().exists());
}
