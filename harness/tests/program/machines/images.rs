//! Systems in container images, without Docker: the same verdicts as for installed programs. The images are
//! built from this machine's programs. `official` has the layouts of the official images.

mod layout;
mod official;

use crate::place::{HARNESS, Place, assert_valid_history, err, hunt_violation, out};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Output};
use test_images::{Layer, TestImage};
use test_support::{ETCD, FUSE, MARIADB, NAMESPACES, REDIS, ROOT_USER, UIDMAP, require};

/// Programs that scripts in images use.
const TOOLS: &[&str] = &[
    "/bin/sh",
    "/bin/true",
    "/usr/bin/id",
    "/usr/bin/env",
    "/bin/ls",
    "/bin/cat",
    "/bin/chown",
    "/bin/chmod",
    "/bin/mkdir",
    "/bin/rm",
    "/bin/cp",
    "/bin/ln",
    "/bin/mv",
    "/bin/sleep",
    "/bin/sync",
    "/bin/grep",
    "/bin/sed",
    "/usr/bin/find",
    "/usr/bin/setpriv",
    "/usr/bin/setsid",
    "/usr/bin/mktemp",
    "/usr/bin/dirname",
    "/usr/bin/basename",
    "/usr/bin/tr",
];

/// An entrypoint in the style of official images: as root, it gives the data to the service's user, and
/// re-executes as that user.
const ENTRYPOINT: &str = r#"#!/bin/sh
set -e
if [ "$(id -u)" = 0 ]; then
    find . ! -user "$SERVICE" -exec chown "$SERVICE" {} +
    exec setpriv --reuid "$SERVICE" --regid "$SERVICE" --clear-groups "$0" "$@"
fi
exec "$@"
"#;

/// Writes an archive as `docker save` does, with these files of this machine and the libraries that they need.
fn save(archive: &Path, files: &[&str], user: &str, mut config: Value) {
    let mut all: BTreeSet<String> = files.iter().chain(TOOLS).map(|file| (*file).to_owned()).collect();
    for file in all.clone() {
        let listed = Command::new("ldd").arg(&file).output().unwrap();
        let libraries = out(&listed);
        all.extend(
            libraries
                .split_whitespace()
                .filter(|word| word.starts_with('/'))
                .map(str::to_owned),
        );
    }
    // In Debian these directories are symlinks.
    let merged = |path: &String| {
        if ["/bin/", "/sbin/", "/lib/", "/lib64/"]
            .iter()
            .any(|old| path.starts_with(old))
        {
            format!("usr{path}")
        } else {
            path.trim_start_matches('/').to_owned()
        }
    };
    let packed = Command::new("tar")
        .args(["--create", "--dereference", "--directory", "/"])
        .args(all.iter().map(merged).collect::<BTreeSet<_>>())
        .output()
        .unwrap();
    assert!(packed.status.success(), "{}", err(&packed));
    let links = ["bin", "sbin", "lib", "lib64"];
    let base = links.iter().fold(Layer::new(), |layer, name| {
        layer.symlink(name, &format!("usr/{name}"))
    });
    let base = base
        .file(
            "etc/passwd",
            0o644,
            &format!("root:x:0:0::/root:/bin/sh\n{user}:x:999:999::/data:/bin/sh\n"),
        )
        .file("etc/group", 0o644, &format!("root:x:0:\n{user}:x:999:\n"))
        .file("entrypoint.sh", 0o755, ENTRYPOINT)
        .directory("data", 0o755, 999);
    config["Env"] = json!([
        "PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin",
        format!("SERVICE={user}")
    ]);
    let image = TestImage::new(config).layer(base).archive(packed.stdout);
    image.save(archive).unwrap();
}

fn save_redis(archive: &Path) {
    let config = json!({
        "Entrypoint": ["/entrypoint.sh", "redis-server"], "WorkingDir": "/data", "Volumes": { "/data": {} },
        "ExposedPorts": { "6379/tcp": {} }, "Healthcheck": { "Test": ["CMD", "redis-cli", "ping"] },
    });
    let programs = ["/usr/bin/redis-server", "/usr/bin/redis-cli"];
    save(archive, &programs, "redis", config);
}

/// Runs the harness with a separate image cache.
fn run(place: &Place, arguments: &[&str]) -> Output {
    let mut command = place.command(arguments);
    command.env("XDG_CACHE_HOME", place.directory.path().join("cache"));
    command.output().unwrap()
}

fn run_test(place: &Place, arguments: &[&str]) -> (Option<i32>, Value) {
    let output = run(place, arguments);
    let output_text = format!("{}{}", out(&output), err(&output));
    assert!(matches!(output.status.code(), Some(0..=2)), "{output_text}");
    (output.status.code(), place.results())
}

#[test]
#[ignore = "needs namespaces, FUSE, etcd"]
fn soak_etcd_in_an_image_is_tested_like_an_installed_one_and_replayed() {
    require(&[NAMESPACES, FUSE, ETCD]);
    let place = Place::new();
    let archive = place.directory.path().join("etcd.tar");
    let config = json!({ "Cmd": ["/usr/bin/etcd"], "ExposedPorts": { "2379/tcp": {} } });
    save(&archive, &["/usr/bin/etcd"], "etcd", config);
    let image = archive.display().to_string();
    let (_, results) = run_test(
        &place,
        &[
            "test",
            "etcd",
            "--image",
            &image,
            "--nemesis",
            "partition,kill,pause,disk",
            "--time-limit",
            "8",
            "--rate",
            "100",
            "--node-count",
            "3",
        ],
    );
    assert_valid_history(&results, &["read", "write"]);
    assert_eq!(results["system"]["version"], image.as_str());
    // The next run does not need the archive.
    std::fs::remove_file(&archive).unwrap();
    let replay = run(&place, &["replay", "latest", "--times", "1"]);
    assert!(
        out(&replay).contains("0 of 1 replay had a violation"),
        "{}{}",
        out(&replay),
        err(&replay)
    );
    assert_valid_history(&place.results(), &["read", "write"]);
    for node in ["n1", "n2", "n3"] {
        assert!(!place.latest().join("nodes").join(node).join("image").exists());
    }
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_a_node_changes_to_another_image_on_its_old_data() {
    require(&[NAMESPACES, ETCD]);
    let place = Place::new();
    let [old, new] = ["old", "new"].map(|name| {
        let archive = place.directory.path().join(format!("{name}.tar"));
        let config = json!({ "Cmd": ["/usr/bin/etcd"], "Env": [format!("RELEASE={name}")] });
        save(&archive, &["/usr/bin/etcd"], "etcd", config);
        archive.display().to_string()
    });
    let (_, results) = run_test(
        &place,
        &[
            "test",
            "etcd",
            "--image",
            &old,
            "--upgrade-to",
            &format!("new={new}"),
            "--and-back",
            "--nemesis",
            "none",
            "--time-limit",
            "20",
            "--rate",
            "50",
            "--node-count",
            "3",
        ],
    );
    assert_valid_history(&results, &["read", "write"]);
    let changes = crate::timed::upgrades::changes(&results);
    assert!(
        changes.len() == 3 && changes.values().all(|versions| versions == &["new", "old.tar"]),
        "{changes:?}"
    );
}

#[test]
#[ignore = "needs namespaces, Redis, luck"]
fn soak_redis_in_an_image_loses_acknowledged_writes_like_an_installed_one() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let archive = place.directory.path().join("redis.tar");
    let config = json!({
        "Entrypoint": ["/entrypoint.sh"], "Cmd": ["redis-server"], "WorkingDir": "/data", "Volumes": { "/data": {} },
        "ExposedPorts": { "6379/tcp": {} }, "Healthcheck": { "Test": ["CMD", "redis-cli", "ping"] },
    });
    save(
        &archive,
        &["/usr/bin/redis-server", "/usr/bin/redis-cli"],
        "redis",
        config,
    );
    let image = archive.display().to_string();
    let test = format!(
        "test redis --image {image} --nemesis partition:primary --time-limit 20 --rate 300 --fail-fast"
    );
    hunt_violation(6, &test, |it| run_test(&place, &Vec::from_iter(it.split(' '))));
}

/// A Redis Cluster. Its nodes do not know each other until `setup` creates the cluster. Each serves a third
/// of the keys.
const REDIS_CLUSTER: &str = r#"
name = "redis-cluster"
description = "Redis Cluster without replicas"
[node]
image = "IMAGE"
command = ["--cluster-enabled", "yes", "--cluster-node-timeout", "1000", "--appendonly", "yes", "--appendfsync", "always",
  "--protected-mode", "no"]
setup = ["sh", "-c", "redis-cli --cluster create {peers} --cluster-yes && until redis-cli cluster info | grep -q state:ok; do sleep 0.1; done"]
peers = { each = "{ip}:6379", separator = " " }
[workload.register.read]
port = 6379
command = ["GET", "{key}"]
answers = [ { reply = ["$*", "_"], outcome = "ok", value = "" }, { reply = "-*", outcome = "fail" } ]
[workload.register.write]
port = 6379
command = ["SET", "{key}", "{value}"]
answers = [ { reply = "+OK", outcome = "ok" }, { reply = ["-MOVED *", "-CLUSTERDOWN *"], outcome = "fail" } ]
"#;

/// Runs a descriptor as user 65534, with a cache and a store in a directory that this user owns.
fn as_nobody(place: &Place, descriptor: &str) -> Output {
    let directory = place.directory.path();
    let script = "cp \"$1\" harness; chmod 755 . harness; chown -R 65534 .
        exec setpriv --reuid 65534 --regid 65534 --clear-groups --inh-caps=-all ./harness test \"$2\" \
          --node-count 1 --nemesis pause --time-limit 4 --rate 100 --evidence off --progress none";
    let mut command = Command::new("sh");
    command.args(["-ec", script, "sh", HARNESS, descriptor]);
    command
        .current_dir(directory)
        .env("HOME", directory)
        .env_remove("XDG_CACHE_HOME");
    // Root's PATH may contain directories that other users cannot read.
    command
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .output()
        .unwrap()
}

#[test]
#[ignore = "needs namespaces, Redis, root, newuidmap"]
fn an_image_that_changes_its_user_works_for_ordinary_users_who_have_ids_for_it() {
    require(&[NAMESPACES, REDIS, ROOT_USER, UIDMAP]);
    let place = Place::new();
    save_redis(&place.directory.path().join("redis.tar"));
    let one_redis = REDIS_CLUSTER.replace(
        "\"--cluster-enabled\", \"yes\", \"--cluster-node-timeout\", \"1000\", ",
        "",
    );
    let one_redis = one_redis.replace("IMAGE", "./redis.tar");
    let lines = one_redis
        .lines()
        .filter(|line| !line.starts_with("setup") && !line.starts_with("peers"));
    let one_redis: String = lines.map(|line| format!("{line}\n")).collect();
    let descriptor = place.write("redis.toml", &one_redis);
    // By default the nodes run as the user who owns the data, which needs no subordinate IDs.
    let output = as_nobody(&place, &descriptor);
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
    let as_root = one_redis.replace("[node]\n", "[node]\nuser = \"root\"\n");
    let descriptor = place.write("redis.toml", &as_root);
    let output = as_nobody(&place, &descriptor);
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
}

#[test]
#[ignore = "needs namespaces, Redis"]
fn soak_a_redis_cluster_in_an_image_is_set_up_once_and_needs_no_probe() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let archive = place.directory.path().join("redis.tar");
    save_redis(&archive);
    let image = archive.display().to_string();
    let descriptor = place.write("redis-cluster.toml", &REDIS_CLUSTER.replace("IMAGE", &image));
    let options = "--node-count 3 --nemesis partition,kill --time-limit 8 --rate 300";
    let arguments: Vec<&str> = ["test", &descriptor]
        .into_iter()
        .chain(options.split(' '))
        .collect();
    let (_, results) = run_test(&place, &arguments);
    assert_valid_history(&results, &["read", "write"]);
    let output_text = std::fs::read_to_string(place.latest().join("nodes/n1/setup.stderr.log")).unwrap();
    assert!(output_text.contains("ended: exit status 0"), "{output_text}");
}

/// One Redis that listens on port 80.
const PORT_80: &str = r#"
name = "db"
description = "One Redis"
nodes = 1
[node]
image = "./image.tar"
command = ["redis-server", "--protected-mode", "no", "--port", "80"]
[workload.register.read]
port = 80
command = ["GET", "{key}"]
answers = [ { reply = ["$*", "_"], outcome = "ok", value = "" } ]
[workload.register.write]
port = 80
command = ["SET", "{key}", "{value}"]
answers = [ { reply = "+OK", outcome = "ok" } ]
"#;

#[test]
#[ignore = "needs namespaces, Redis"]
fn an_ordinary_user_may_open_a_low_port_and_any_exposed_port_shows_readiness() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let config = json!({ "User": "redis", "ExposedPorts": { "15691/tcp": {}, "79/tcp": {}, "80/tcp": {} } });
    save(
        &place.directory.path().join("image.tar"),
        &["/usr/bin/redis-server"],
        "redis",
        config,
    );
    // If the clients' port is not exposed, the probe has to try all ports.
    let other_port = PORT_80.replace("\nport = 80", "\nport = 81");
    for (descriptor, functions) in [(PORT_80, &["read", "write"][..]), (&other_port, &[])] {
        let descriptor = place.write("db.toml", descriptor);
        let (_, results) = run_test(
            &place,
            &["test", &descriptor, "--nemesis", "none", "--op-limit", "60"],
        );
        crate::place::assert_functions_succeeded(&results, functions);
    }
}

#[test]
#[ignore = "needs namespaces, FUSE, Redis"]
fn soak_disk_faults_reach_the_data_once_its_directory_is_in_volumes() {
    require(&[NAMESPACES, FUSE, REDIS]);
    let place = Place::new();
    let config =
        json!({ "WorkingDir": "/data", "Volumes": { "/unused": {} }, "ExposedPorts": { "80/tcp": {} } });
    let archive = place.directory.path().join("image.tar");
    save(&archive, &["/usr/bin/redis-server"], "redis", config);
    let fault = json!({"kind": "disk", "nodes": ["n1"], "effect": {"does": "full"}});
    let schedule = json!({"faults": [{"end_ms": 1000, "fault": fault}]});
    let schedule = place.write("full.json", &schedule.to_string());
    let test = |keys: &str| {
        let end = format!("\"80\", \"--appendonly\", \"yes\"]\n{keys}");
        let descriptor = place.write("db.toml", &PORT_80.replace("\"80\"]", &end));
        run_test(
            &place,
            &[
                "test",
                &descriptor,
                "--schedule",
                &schedule,
                "--time-limit",
                "3",
                "--rate",
                "50",
            ],
        )
        .1
    };
    let results = test("");
    assert!(
        results["advice"].to_string().contains("to `volumes` of [node]"),
        "{results}"
    );
    let results = test("volumes = ['/data']");
    assert_eq!(results["faults"][0]["confirmed"], true, "{results}");
}

#[test]
#[ignore = "needs namespaces, Redis"]
fn an_entrypoint_that_always_changes_its_user_gets_a_hint() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let config = json!({
        "Entrypoint": ["setpriv", "--reuid=999", "--regid=999", "--clear-groups"], "Volumes": { "/data": {} },
        "ExposedPorts": { "80/tcp": {} },
    });
    save(
        &place.directory.path().join("image.tar"),
        &["/usr/bin/redis-server"],
        "redis",
        config,
    );
    let output = run(&place, &["test", &place.write("db.toml", PORT_80)]);
    let text = format!("{}{}", out(&output), err(&output));
    assert!(text.contains("set `user = \"root\"` in [node]"), "{text}");
}

#[test]
#[ignore = "needs namespaces, MariaDB"]
fn soak_mariadb_in_an_image_forms_a_cluster() {
    require(&[NAMESPACES, MARIADB]);
    let place = Place::new();
    let archive = place.directory.path().join("mariadb.tar");
    let config = json!({ "Volumes": { "/data": {} }, "ExposedPorts": { "3306/tcp": {} } });
    let commands = "mariadb-install-db my_print_defaults resolveip galera_recovery rsync wsrep_sst_rsync \
                    wsrep_sst_common bash awk tail head cut wc sort expr touch pgrep ps lsof ss timeout date \
                    test getent kill uname stat du xargs realpath readlink perl";
    let commands: Vec<String> = commands
        .split_whitespace()
        .map(|name| format!("/usr/bin/{name}"))
        .collect();
    let mut files = vec![
        "/usr/sbin/mariadbd",
        "/usr/lib/galera",
        "/usr/lib/mysql",
        "/usr/share/mysql",
    ];
    files.extend(
        commands
            .iter()
            .map(String::as_str)
            .filter(|file| Path::new(file).exists()),
    );
    save(&archive, &files, "mysql", config);
    let image = archive.display().to_string();
    // With this setting, no read is stale.
    let options = "--set wsrep_sync_wait=7 --nemesis pause --time-limit 5 --rate 200 --node-count 3";
    let arguments: Vec<&str> = ["test", "mariadb", "--image", &image]
        .into_iter()
        .chain(options.split(' '))
        .collect();
    let (_, results) = run_test(&place, &arguments);
    assert_valid_history(&results, &["read", "write"]);
}

#[test]
fn an_unavailable_image_is_an_error_before_the_run() {
    let place = Place::new();
    let missing = run(&place, &["test", "etcd", "--image", "./no-such-image.tar"]);
    assert_eq!(missing.status.code(), Some(254), "{}", err(&missing));
    assert!(err(&missing).contains("no-such-image.tar"), "{}", err(&missing));
    assert!(!place.store().exists());
}
