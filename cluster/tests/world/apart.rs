//! Nodes are as far apart as machines: none finds in memory, among its processes or in `/tmp` what another one has.

use crate::processes::{run, serving, serving_on_disks, sh, spec, system};
use crate::suite::tests;
use disk::LossPolicy;

use std::path::Path;

tests![
    what_a_node_leaves_in_memory_is_its_own_and_outlives_its_process,
    the_machines_own_files_in_tmp_are_there_when_a_command_names_them,
    a_node_that_misses_a_file_of_the_machine_is_told_how_to_get_it,
    a_lock_file_of_another_node_or_life_names_no_process,
    a_node_sees_its_own_processes_and_no_others: [PRIVATE_PROC],
    a_node_is_the_user_that_its_descriptor_names,
    a_power_failure_empties_memory_and_tmp: [FUSE],
];

/// Leaves a file in `/tmp`, one in `/dev/shm` and a shared memory segment, and prints them, one a line: two paths and a key.
pub const LITTER: &str = "set -e
    mktemp /tmp/litter.XXXXXX
    mktemp /dev/shm/litter.XXXXXX
    ipcmk --shmem 4096 >/dev/null
    tail -n 1 /proc/sysvipc/shm | awk '{ print $1 }'";

/// Prints which of these are there.
fn look_for(litter: &str) -> String {
    let mut script = String::new();
    for what in litter.lines() {
        let test = match what.starts_with('/') {
            true => format!("test -e {what}"),
            false => format!("awk '{{ print $1 }}' /proc/sysvipc/shm | grep -qx -- {what}"),
        };
        script += &format!("if {test}; then echo {what}; fi\n");
    }
    script
}

/// Which of these are there for us.
fn seen_here(litter: &str) -> String {
    let output = std::process::Command::new("sh")
        .args(["-c", &look_for(litter)])
        .output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

fn what_a_node_leaves_in_memory_is_its_own_and_outlives_its_process() {
    run(async |dir| {
        let cluster = serving(dir, 2);
        for node in ["n1", "n2"] {
            cluster.start(node).await.unwrap();
        }
        let litter = sh(&cluster, dir, "n1", LITTER).await;
        assert_eq!(litter.lines().count(), 3, "{litter}");
        assert_eq!(sh(&cluster, dir, "n1", &look_for(&litter)).await, litter);
        assert_eq!(sh(&cluster, dir, "n2", &look_for(&litter)).await, "");
        assert_eq!(seen_here(&litter), "");
        cluster.kill("n1").await.unwrap();
        cluster.start("n1").await.unwrap();
        assert_eq!(sh(&cluster, dir, "n1", &look_for(&litter)).await, litter);
        cluster.stop_all().await;
    });
}

fn the_machines_own_files_in_tmp_are_there_when_a_command_names_them() {
    let named = tempfile::Builder::new().tempdir_in("/tmp").unwrap();
    let other = tempfile::Builder::new().tempdir_in("/tmp").unwrap();
    run(async |dir| {
        let mut spec = spec(dir, 1, system("serve", "timeout_ms = 10000"));
        let file = named.path().join("config");
        std::fs::write(&file, "from the machine").unwrap();
        spec.extra_args.push(format!("--config={}", file.display()));
        let cluster = cluster::Cluster::new(spec).unwrap();
        cluster.start("n1").await.unwrap();
        let script = format!(
            "cat {}; test -e {} || echo ' and no more'",
            file.display(),
            other.path().display()
        );
        assert_eq!(
            sh(&cluster, dir, "n1", &script).await,
            "from the machine and no more"
        );
        cluster.stop_all().await;
    });
}

fn a_node_that_misses_a_file_of_the_machine_is_told_how_to_get_it() {
    let hidden = tempfile::Builder::new().tempdir_in("/tmp").unwrap();
    run(async |dir| {
        let program = hidden.path().join("server");
        std::fs::write(&program, "").unwrap();
        std::fs::write(dir.join("program"), program.to_str().unwrap()).unwrap();
        let text = r#"
            name = "test"
            description = ""
            node = { command = ["sh", "-c", "exec $(cat ../../program)"], ready = { url = "http://{ip}/" } }
        "#;
        let cluster = cluster::Cluster::new(spec(
            dir,
            1,
            descriptor::System::parse(text, "test.toml").unwrap(),
        ));
        let told = cluster.unwrap().start("n1").await.unwrap_err().to_string();
        let hint = format!(
            "{} exists on this machine, but each node has its own /tmp",
            hidden.path().display()
        );
        assert!(told.contains(&hint), "{told}");
    });
}

fn a_lock_file_of_another_node_or_life_names_no_process() {
    run(async |dir| {
        let cluster = serving(dir, 3);
        let mut written = Vec::new();
        for _ in 0..2 {
            for node in ["n1", "n2", "n3"] {
                let pid = cluster.start(node).await.unwrap().pid;
                assert_eq!(sh(&cluster, dir, node, "echo $PPID").await, pid.to_string());
                for known in &written {
                    let script = format!("kill -0 {known} 2>/dev/null && echo alive");
                    assert_eq!(sh(&cluster, dir, node, &script).await, "", "{known}: {written:?}");
                }
                written.push(pid);
            }
            for node in ["n1", "n2", "n3"] {
                cluster.kill(node).await.unwrap();
            }
        }
    });
}

fn a_node_sees_its_own_processes_and_no_others() {
    run(async |dir| {
        let cluster = serving(dir, 2);
        let first = cluster.start("n1").await.unwrap().pid;
        cluster.start("n2").await.unwrap();
        let names = "for p in /proc/[0-9]*; do cat $p/comm; done 2>/dev/null | sort | uniq | grep -v -e cat -e sort -e uniq -e grep | xargs";
        let program = Path::new(&std::env::current_exe().unwrap())
            .file_name()
            .unwrap()
            .to_owned();
        let program = program.to_str().unwrap().chars().take(15).collect::<String>();
        let seen = sh(&cluster, dir, "n1", names).await;
        for name in seen.split(' ') {
            assert!(
                ["harness-init", "sh", "xargs", program.as_str()].contains(&name),
                "{seen}"
            );
        }
        let cmdline = format!("tr '\\0' ' ' </proc/1/cmdline; test -d /proc/{first} && echo and {first}");
        assert_eq!(
            sh(&cluster, dir, "n1", &cmdline)
                .await
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" "),
            format!("harness: init of node 1 and {first}")
        );
        cluster.stop_all().await;
    });
}

fn a_node_is_the_user_that_its_descriptor_names() {
    run(async |dir| {
        let as_user = |user: &str| {
            let mut system = system("serve", "timeout_ms = 10000");
            system.node.user = Some(user.to_owned());
            cluster::Cluster::new(spec(dir, 1, system))
        };
        let cluster = as_user("daemon").unwrap();
        cluster.start("n1").await.unwrap();
        let script = "id -un; touch data/file; stat -c %U data/file";
        assert_eq!(sh(&cluster, dir, "n1", script).await, "daemon\ndaemon");
        // It can be stopped and started like any other.
        cluster.pause("n1").await.unwrap();
        cluster.resume("n1").await.unwrap();
        cluster.kill("n1").await.unwrap();
        cluster.start("n1").await.unwrap();
        cluster.stop_all().await;
        drop(cluster);
        let error = as_user("no-such-user").unwrap_err().to_string();
        assert!(
            error.starts_with("cannot run the nodes as no-such-user: "),
            "{error}"
        );
    });
}

fn a_power_failure_empties_memory_and_tmp() {
    run(async |dir| {
        let cluster = serving_on_disks(dir, 2);
        for node in ["n1", "n2"] {
            cluster.start(node).await.unwrap();
        }
        let litter = sh(&cluster, dir, "n1", LITTER).await;
        let others = sh(&cluster, dir, "n2", LITTER).await;
        cluster.lose_power("n1", LossPolicy::Everything).await.unwrap();
        let pid = cluster.start("n1").await.unwrap().pid;
        assert_eq!(sh(&cluster, dir, "n1", &look_for(&litter)).await, "");
        assert_eq!(sh(&cluster, dir, "n2", &look_for(&others)).await, others);
        // It has its own disk again, and all that it needs.
        assert_eq!(
            sh(
                &cluster,
                dir,
                "n1",
                "df data | tail -n 1 | cut -d ' ' -f 1; echo $PPID"
            )
            .await,
            format!("disk\n{pid}")
        );
        cluster.stop_all().await;
    });
}
