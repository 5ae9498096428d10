//! PostgreSQL as a test of the node sandbox. A killed server leaves a lock file, a socket, shared memory and
//! semaphores behind, and a server refuses to start if it finds another server's. Several servers with
//! default settings must still work as nodes.

use crate::processes::{run, spec};
use crate::suite::tests;
use cluster::Cluster;
use descriptor::System;
use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

tests![servers_with_default_settings_are_killed_and_restarted_and_leave_nothing: [POSTGRES]];

/// PostgreSQL refuses to run as root. If the tests run unprivileged, root is the only user in the sandbox.
/// The script then changes user with a nested user namespace, and moves the socket to `/tmp` because that
/// user cannot write to `/run/postgresql`.
const START: &str = r#"
if chown postgres "$2" 2>/dev/null
then user="setpriv --reuid postgres --regid postgres --init-groups" more=
else user="unshare --user --map-user=1000 --map-group=1000" more="-k /tmp"
fi
exec $user sh -ec '
    test -e "$1/base" || "$0/initdb" --no-sync -U postgres -A trust -D "$1" >&2
    grep -q 10.0.0 "$1/pg_hba.conf" || echo "host all all 10.0.0.0/24 trust" >>"$1/pg_hba.conf"
    exec "$0/postgres" -D "$1" -c "listen_addresses=$2" $3' "$1" "$2" "$3" "$more"
"#;

/// A server is ready once it responds to a startup message with its version.
const SYSTEM: &str = r#"
name = "postgres"
description = ""
[node]
command = ["sh", "START", "PROGRAMS", "{data}", "{ip}"]
ports = [5432]
[node.ready]
port = 5432
send = "\u0000\u0000\u0000\u0017\u0000\u0003\u0000\u0000user\u0000postgres\u0000\u0000"
contains = "server_version"
timeout_ms = 60000
"#;

fn programs() -> Option<PathBuf> {
    let versions = std::fs::read_dir("/usr/lib/postgresql")
        .into_iter()
        .flatten()
        .flatten();
    let mut directories = versions.map(|version| version.path().join("bin"));
    directories.find(|directory| directory.join("postgres").exists())
}

/// The files and shared memory keys that servers may leave behind on the machine.
fn litter() -> BTreeSet<String> {
    let directories = ["/dev/shm", "/tmp", "/run/postgresql"].map(std::fs::read_dir);
    let files = directories.into_iter().flatten().flatten().flatten();
    let files = files.map(|file| file.path().display().to_string());
    let segments = std::fs::read_to_string("/proc/sysvipc/shm").unwrap();
    let keys = segments.lines().filter_map(|line| line.split_whitespace().next());
    files
        .filter(|file| file.contains("SQL"))
        .chain(keys.map(str::to_owned))
        .collect()
}

fn servers_with_default_settings_are_killed_and_restarted_and_leave_nothing() {
    let programs = programs().unwrap();
    let before = litter();
    run(async |dir| {
        std::fs::set_permissions(dir, std::fs::Permissions::from_mode(0o755)).unwrap();
        let start = dir.join("start.sh");
        std::fs::write(&start, START).unwrap();
        let text = |path: &Path| path.to_str().unwrap().to_owned();
        let system = SYSTEM
            .replace("START", &text(&start))
            .replace("PROGRAMS", &text(&programs));
        let mut spec = spec(dir, 2, System::parse(&system, "postgres.toml").unwrap());
        spec.extra_args.clear();
        let cluster = Cluster::new(spec).unwrap();
        let mut exits = cluster.exits();
        let (first, second) = tokio::join!(cluster.start("n1"), cluster.start("n2"));
        first.unwrap();
        second.unwrap();
        for node in ["n1", "n2", "n1"] {
            cluster.kill(node).await.unwrap();
            cluster.start(node).await.unwrap();
        }
        cluster.stop_all().await;
        assert!(exits.try_recv().is_err());
    });
    assert_eq!(litter(), before);
}
