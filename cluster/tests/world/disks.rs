//! Power failures of disks, as standard programs observe them. Other disk faults are tested in
//! [`crate::disk_faults`].

pub mod databases;

use crate::conformance;
use crate::disk_faults::HANGING;
use crate::processes::{get, is_silent, on_disks, run, serving_on_disks, with_companion};
use crate::suite::{eventually, tests};
use cluster::NodeState;
use disk::{Breakpoint, Disk, DiskSpec, LossPolicy, Lost, Progress};
use history::fault::DirectorySync;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

tests![
    random_calls_have_the_same_results_as_on_a_plain_directory,
    a_power_failure_loses_unsynced_writes,
    a_removal_and_a_rename_need_a_sync_of_their_directory,
    writes_with_o_sync_are_durable,
    sqlite_loses_unsynced_commits: [SQLITE],
    sqlite_keeps_synced_commits_under_random_loss: [SQLITE],
    a_shared_mapping_is_synced_by_msync_only: [PYTHON],
    syncing_the_whole_file_system_has_no_effect,
    soak_synced_data_survives_many_power_failures,
    power_can_fail_during_concurrent_random_calls,
    a_file_left_open_does_not_block_a_power_failure_and_is_disconnected,
    unmounting_leaves_only_the_data_directory,
    a_node_keeps_synced_data_after_a_power_failure,
    no_process_of_a_node_sees_the_errors_of_a_disk_without_power,
    the_files_of_a_descriptor_survive_the_first_power_failure,
    an_impossible_power_failure_is_refused,
    a_breakpoint_begins_only_at_a_directory_change_and_counts_later_requests,
    a_disk_freezes_at_a_breakpoint_until_its_power_fails,
    a_frozen_disk_resumes_when_the_breakpoint_is_dropped,
];

pub fn spec() -> DiskSpec {
    DiskSpec {
        seed: 7,
        sync_backing: false,
        directories: DirectorySync::Posix,
    }
}

/// A disk in a temporary directory.
pub struct TestDisk {
    // Dropped before its directory.
    pub disk: Disk,
    dir: tempfile::TempDir,
}

impl TestDisk {
    pub fn new() -> TestDisk {
        TestDisk::with(spec())
    }

    pub fn with(spec: DiskSpec) -> TestDisk {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        std::fs::create_dir(&data).unwrap();
        let disk = Disk::mount(&data, &dir.path().join("removed"), spec).unwrap();
        TestDisk { disk, dir }
    }

    pub fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(program);
        command
            .args(arguments)
            .current_dir(self.disk.path())
            .stdin(Stdio::null());
        command
    }

    /// Runs a shell script, asserts that it succeeds, and returns its stdout.
    pub fn sh(&self, script: &str) -> String {
        let output = self.try_sh(script);
        assert!(output.status.success(), "{script}: {}", text(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    pub fn try_sh(&self, script: &str) -> Output {
        self.command("sh", &["-e", "-c", script]).output().unwrap()
    }

    fn sqlite(&self, statements: &str) -> String {
        let output = self.command("sqlite3", &["db", statements]).output().unwrap();
        assert!(output.status.success(), "{statements}: {}", text(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Kills SQLite during an uncommitted transaction that is too large for the cache, and so has reached
    /// both the journal and the database.
    fn transact_and_die(&self) {
        let mut command = self.command("sqlite3", &["db"]);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut stdin = child.stdin.take().unwrap();
        let statements = "PRAGMA synchronous=EXTRA; PRAGMA cache_size=2; BEGIN; WITH RECURSIVE c(x) AS (SELECT 1 UNION \
                          ALL SELECT x+1 FROM c WHERE x < 3000) INSERT INTO t SELECT -x FROM c; SELECT 'here';\n";
        stdin.write_all(statements.as_bytes()).unwrap();
        wait_for(&mut child, "here\n");
        child.kill().unwrap();
        child.wait().unwrap();
    }

    pub fn lose_everything(&self) -> Lost {
        self.disk.lose_power(LossPolicy::Everything).unwrap()
    }
}

pub fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

/// Number of random calls for each seed.
const CALLS: usize = 600;

/// Set `DISK_SEEDS=20` to compare more seeds.
fn random_calls_have_the_same_results_as_on_a_plain_directory() {
    let program = std::env::current_exe().unwrap();
    let seeds = std::env::var("DISK_SEEDS").map_or(6, |count| count.parse().unwrap());
    let mut answers = 0;
    for seed in 0..seeds {
        let dir = tempfile::tempdir().unwrap();
        let deep = |name: &str| {
            let path = (0..conformance::DEPTH).fold(dir.path().join(name), |path, _| path.join("deep"));
            std::fs::create_dir_all(&path).unwrap();
            path
        };
        let (data, plain) = (deep("ours"), deep("theirs"));
        // The position of holes depends on what has been written to the backing disk.
        let sync_backing = true;
        let spec = DiskSpec {
            sync_backing,
            ..spec()
        };
        let disk = Disk::mount(&data, &dir.path().join("removed"), spec).unwrap();
        let made = |dir: &Path| {
            let output = Command::new(&program)
                .args(["conformance", dir.to_str().unwrap()])
                .args([seed, CALLS].map(|number| number.to_string()))
                .output()
                .unwrap();
            assert!(output.status.success(), "seed {seed}: {}", text(&output));
            text(&output)
        };
        let (ours, theirs) = (made(&data), made(&plain));
        let different = ours
            .lines()
            .zip(theirs.lines())
            .find(|(ours, theirs)| ours != theirs);
        assert_eq!(different, None, "seed {seed}: disk, plain directory");
        assert_eq!(ours.len(), theirs.len(), "seed {seed}");
        answers += ours.lines().filter(|line| line.contains("Ok")).count();
        drop(disk);
        assert_eq!(
            conformance::tree(&data),
            conformance::tree(&plain),
            "seed {seed}: the directory underneath"
        );
    }
    assert!(
        answers > seeds * CALLS / 4,
        "too many calls are refused by both: {answers} of {} are not",
        seeds * CALLS
    );
}

fn a_power_failure_loses_unsynced_writes() {
    let place = TestDisk::new();
    place.sh("printf old > a; sync a .; printf newer > a; printf b > b; dd if=/dev/zero of=c bs=1k count=4 conv=fsync");
    assert_eq!(place.sh("cat a b"), "newerb");
    let lost = place.lose_everything();
    assert_eq!(place.sh("cat a; ls"), "olda\n");
    assert_eq!((lost.files, lost.torn), (2, 0), "{lost:?}");
    assert!(lost.writes >= 3 && lost.bytes >= 5, "{lost:?}");
    assert_eq!(
        place.lose_everything(),
        Lost::default(),
        "there is nothing more to lose"
    );
}

fn a_removal_and_a_rename_need_a_sync_of_their_directory() {
    let place = TestDisk::new();
    place.sh("printf old > state; printf x > junk; mkdir d; printf y > d/y; sync state junk d/y d .");
    place.sh("printf new > state.new; sync state.new; mv state.new state; rm junk; mv d/y .; rmdir d");
    assert_eq!(place.sh("cat state; ls"), "newstate\ny\n");
    let lost = place.lose_everything();
    assert_eq!((lost.renames, lost.removals), (2, 3), "{lost:?}");
    assert_eq!(place.sh("cat state junk d/y; ls"), "oldxyd\njunk\nstate\n");
    place.sh("printf new > state.new; sync state.new; mv state.new state; rm junk; sync .");
    assert_eq!(place.lose_everything(), Lost::default());
    assert_eq!(place.sh("cat state; ls"), "newd\nstate\n");
    // The classic bug: the rename is durable, but the data written before it is not.
    place.sh("printf newest > state.new; mv state.new state; sync .");
    assert_eq!(place.lose_everything().bytes, 6);
    assert_eq!(place.sh("wc -c < state"), "0\n");
}

fn writes_with_o_sync_are_durable() {
    for flag in ["dsync", "sync", "direct,dsync"] {
        let place = TestDisk::new();
        place.sh("touch log; sync log .");
        place.sh(&format!(
            "dd if=/dev/zero of=log bs=4096 count=3 conv=notrunc oflag={flag}"
        ));
        place.sh("dd if=/dev/zero of=log bs=4096 count=1 seek=3 conv=notrunc");
        assert_eq!(place.lose_everything().bytes, 4096, "{flag}");
        assert_eq!(place.sh("wc -c < log"), "12288\n", "{flag}");
    }
}

const TABLE: &str = "CREATE TABLE IF NOT EXISTS t (n INTEGER);";

fn sqlite_loses_unsynced_commits() {
    let place = TestDisk::new();
    place.sqlite(&format!(
        "PRAGMA synchronous=EXTRA; {TABLE} INSERT INTO t VALUES (1);"
    ));
    place.sh("sync .");
    place.sqlite("PRAGMA synchronous=OFF; INSERT INTO t VALUES (2);");
    assert_eq!(place.sqlite("SELECT n FROM t;"), "1\n2\n");
    assert!(place.lose_everything().anything());
    assert_eq!(place.sqlite("SELECT n FROM t;"), "1\n");
    // FULL does not sync the directory after the journal is removed
    // (sqlite.org/pragma.html#pragma_synchronous). So the journal reappears, and the last commit is rolled
    // back.
    place.sqlite("PRAGMA synchronous=FULL; INSERT INTO t VALUES (3);");
    assert_eq!(place.lose_everything().removals, 1);
    assert_eq!(place.sqlite("SELECT n FROM t;"), "1\n");
}

fn sqlite_keeps_synced_commits_under_random_loss() {
    let place = TestDisk::new();
    place.sqlite(TABLE);
    place.sh("sync db .");
    let mut lost = Lost::default();
    for round in 1..=20 {
        place.sqlite(&format!(
            "PRAGMA synchronous=EXTRA; INSERT INTO t VALUES ({round});"
        ));
        place.transact_and_die();
        let more = place.disk.lose_power(LossPolicy::Random).unwrap();
        lost.writes += more.writes;
        lost.torn += more.torn;
        assert_eq!(place.sqlite("PRAGMA integrity_check;"), "ok\n", "round {round}");
        let kept: String = (1..=round).map(|n| format!("{n}\n")).collect();
        assert_eq!(place.sqlite("SELECT n FROM t;"), kept, "round {round}");
    }
    assert!(
        lost.writes > 0 && lost.torn > 0,
        "it had something to lose: {lost:?}"
    );
}

fn a_shared_mapping_is_synced_by_msync_only() {
    let script = "import mmap, os, sys
file = os.open('map', os.O_RDWR)
memory = mmap.mmap(file, 8192)
memory[0:6] = b'synced'
memory.flush()
memory[4096:4100] = b'lost'
assert os.pread(file, 4, 4096) == b'lost'
";
    // A kill loses nothing, because the kernel writes back mapped pages when the process exits.
    let place = TestDisk::new();
    place.sh("dd if=/dev/zero of=map bs=8192 count=1; sync map .");
    place
        .command("python3", &["-c", &format!("{script}os.kill(os.getpid(), 9)")])
        .output()
        .unwrap();
    assert_eq!(place.sh("tr -d '\\0' < map"), "syncedlost");
    // That write-back was not a sync.
    assert_eq!(place.lose_everything().writes, 1);
    assert_eq!(place.sh("tr -d '\\0' < map"), "synced");
    // The change is also lost if power fails before the write-back.
    let waits = format!("{script}print('here', flush=True)\nimport time\ntime.sleep(60)");
    let mut child = place
        .command("python3", &["-c", &waits])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    wait_for(&mut child, "here\n");
    place.disk.cut_power();
    child.kill().unwrap();
    child.wait().unwrap();
    place.lose_everything();
    assert_eq!(place.sh("tr -d '\\0' < map"), "synced");
}

fn wait_for(child: &mut Child, line: &str) {
    let mut reported = String::new();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    stdout.read_line(&mut reported).unwrap();
    assert_eq!(reported, line);
}

/// A documented limitation: the kernel does not pass `sync` and `syncfs` on to a FUSE file system.
fn syncing_the_whole_file_system_has_no_effect() {
    let place = TestDisk::new();
    place.sh("printf x > a; sync; sync -f a");
    assert_eq!(place.lose_everything().files, 1);
}

fn soak_synced_data_survives_many_power_failures() {
    let place = TestDisk::new();
    place.sh("touch log; sync log .");
    let mut kept = 0;
    let mut lost = Lost::default();
    for round in 0..15 {
        // Ten synced lines, then unsynced lines, some of which share sectors with the synced lines.
        place.sh(&format!(
            "for i in 1 2 3 4 5 6 7 8 9 10; do echo line of round {round}; done > more; cat more >> log; \
             sync log; for i in 1 2 3; do cat more more more more more >> log; done; mv more less; rm less"
        ));
        kept += 10;
        let more = place.disk.lose_power(LossPolicy::Random).unwrap();
        lost.torn += more.torn;
        lost.files += more.files;
        let lines = place.sh(&format!(
            "head -n {kept} log | cut -d ' ' -f 4 | uniq -c | tr -s ' '"
        ));
        let expected: String = (0..=round).map(|n| format!(" 10 {n}\n")).collect();
        assert_eq!(lines, expected, "round {round}");
        place.sh(&format!(
            "head -n {kept} log > next; sync next; mv next log; rm -f more less; sync ."
        ));
    }
    assert!(lost.torn > 0 && lost.files > 0, "{lost:?}");
}

fn power_can_fail_during_concurrent_random_calls() {
    let place = TestDisk::new();
    let program = std::env::current_exe().unwrap();
    let program = program.to_str().unwrap();
    let mut lost = Lost::default();
    for round in 0..4 {
        let busy = |worker: u32| {
            let dir = format!("{round}-{worker}/deep/deep/deep/deep");
            place.sh(&format!("mkdir -p {dir}; sync {round}-{worker} ."));
            let seed = (round * 10 + worker).to_string();
            let mut command = place.command(program, &["conformance", &dir, &seed, "1000000"]);
            command
                .stdout(Stdio::piped())
                .stderr(Stdio::null())
                .spawn()
                .unwrap()
        };
        let mut children: Vec<Child> = (0..4).map(busy).collect();
        for child in &mut children {
            let lines = BufReader::new(child.stdout.take().unwrap()).lines();
            assert_eq!(lines.take(300).count(), 300, "round {round}");
        }
        place.disk.cut_power();
        for mut child in children {
            // The child may already have exited because of EIO.
            let _ = child.kill();
            child.wait().unwrap();
        }
        let more = place.disk.lose_power(LossPolicy::Random).unwrap();
        lost.writes += more.writes;
        lost.renames += more.renames;
        lost.removals += more.removals;
        // All remaining files must be readable.
        place.sh("find . -type f -exec cat {} + | wc -c");
    }
    assert!(
        lost.writes > 0 && lost.renames > 0 && lost.removals > 0,
        "{lost:?}"
    );
}

fn a_file_left_open_does_not_block_a_power_failure_and_is_disconnected() {
    let place = TestDisk::new();
    place.sh("printf x > a; sync a .");
    let script = "exec 3< a; echo here; read line; cat <&3";
    let mut command = place.command("sh", &["-c", script]);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    wait_for(&mut child, "here\n");
    assert_eq!(place.lose_everything(), Lost::default());
    assert_eq!(place.sh("cat a"), "x");
    child.stdin.take().unwrap().write_all(b"\n").unwrap();
    let reported = text(&child.wait_with_output().unwrap());
    assert!(reported.contains("not connected"), "{reported}");
}

fn unmounting_leaves_only_the_data_directory() {
    let place = TestDisk::new();
    place.sh("printf x > a; printf y > b; sync a b .; rm b; mkdir d; printf z > d/z");
    drop(place.disk);
    assert_eq!(
        std::fs::read_dir(place.dir.path()).unwrap().count(),
        1,
        "data, and no removed"
    );
    let data = place.dir.path().join("data");
    assert_eq!(std::fs::read_to_string(data.join("a")).unwrap(), "x");
    assert_eq!(std::fs::read_to_string(data.join("d/z")).unwrap(), "z");
    assert!(!data.join("b").exists());
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
    assert!(!mounts.contains(data.to_str().unwrap()), "{mounts}");
}

fn a_node_keeps_synced_data_after_a_power_failure() {
    run(async |dir| {
        let cluster = serving_on_disks(dir, 2);
        let mut exits = cluster.exits();
        for node in ["n1", "n2"] {
            cluster.start(node).await.unwrap();
            for path in ["/append/synced", "/sync", "/append/+lost"] {
                get(&cluster, node, path).await.unwrap();
            }
            assert_eq!(get(&cluster, node, "/content").await.unwrap(), "synced+lost");
        }
        // A kill alone loses nothing.
        cluster.kill("n2").await.unwrap();
        cluster.start("n2").await.unwrap();
        assert_eq!(get(&cluster, "n2", "/content").await.unwrap(), "synced+lost");
        let failed = cluster.lose_power("n1", LossPolicy::Everything).await.unwrap();
        assert_eq!((failed.lost.writes, failed.lost.bytes), (1, 5), "{failed:?}");
        assert!(failed.killed.pid > 1);
        assert_eq!(cluster.state("n1"), NodeState::Down);
        cluster.start("n1").await.unwrap();
        assert_eq!(get(&cluster, "n1", "/content").await.unwrap(), "synced");
        // Cut the power while the node waits for a hanging disk.
        let disk = local_disk(&cluster);
        let id = disk.install(HANGING, None);
        assert!(is_silent(&cluster, "n1", "/sync").await);
        assert!(disk.counters(id).unwrap().affected >= 1);
        cluster.lose_power("n1", LossPolicy::Random).await.unwrap();
        disk.heal(id).unwrap();
        cluster.start("n1").await.unwrap();
        cluster.stop_all().await;
        assert!(exits.try_recv().is_err(), "all exits were expected");
        drop(cluster);
        assert_eq!(
            std::fs::read_to_string(dir.join("nodes/n2/data/log")).unwrap(),
            "synced+lost"
        );
    });
}

/// A server that saw such an error could report a write as failed although the disk keeps it.
fn no_process_of_a_node_sees_the_errors_of_a_disk_without_power() {
    run(async |dir| {
        // Like a daemon, a companion runs outside the process group of the node's main program.
        let writer = r#"["sh", "-c", "while echo x >>{data}/busy; do :; done; echo >saw-an-error"]"#;
        let cluster = on_disks(dir, 1, with_companion(writer));
        let disk = local_disk(&cluster);
        for _ in 0..10 {
            cluster.start("n1").await.unwrap();
            let id = disk.install(HANGING, None);
            eventually("the companion waits for the disk", || {
                disk.counters(id).unwrap().affected >= 1
            });
            cluster.lose_power("n1", LossPolicy::Everything).await.unwrap();
            disk.heal(id).unwrap();
        }
        assert!(dir.join("nodes/n1/guard.stderr.log").exists());
        assert!(!dir.join("nodes/n1/saw-an-error").exists());
    });
}

fn the_files_of_a_descriptor_survive_the_first_power_failure() {
    run(async |dir| {
        let cluster = on_disks(dir, 2, with_companion(r#"["sleep", "1000"]"#));
        cluster.start("n2").await.unwrap();
        cluster.lose_power("n2", LossPolicy::Everything).await.unwrap();
        let file = std::fs::read_to_string(dir.join("nodes/n2/data/conf/node.conf")).unwrap();
        assert!(file.starts_with("n2 follows "), "{file}");
        cluster.stop_all().await;
    });
}

fn an_impossible_power_failure_is_refused() {
    run(async |dir| {
        let cluster = serving_on_disks(dir, 1);
        let refused = cluster
            .lose_power("n1", LossPolicy::Everything)
            .await
            .unwrap_err();
        assert_eq!(
            refused.to_string(),
            "power failure: cannot kill n1: it is down, not up"
        );
        let refused = cluster
            .lose_power("n7", LossPolicy::Everything)
            .await
            .unwrap_err()
            .to_string();
        assert!(refused.contains("no node of this name"), "{refused}");
        drop(cluster);
        let cluster = crate::processes::serving(&dir.join("other"), 1);
        assert!(cluster.disk("n1").is_err());
        let refused = cluster
            .lose_power("n1", LossPolicy::Everything)
            .await
            .unwrap_err();
        assert!(
            refused.to_string().contains("it has no disk that can lose power"),
            "{refused}"
        );
    });
}

fn a_breakpoint_begins_only_at_a_directory_change_and_counts_later_requests() {
    let place = TestDisk::new();
    place.sh("printf x > b");
    let far = |script: &str, then_requests| {
        let breakpoint = place.disk.breakpoint(then_requests, false);
        place.sh(script);
        breakpoint.progress()
    };
    use Progress::{Begun, Reached, Waiting};
    for (script, expected) in [
        ("rm -f a; printf x > a", [Reached, Reached, Reached, Begun]),
        ("printf y >> a; sync a", [Waiting; 4]),
        ("mv a c; sync .; mv c a", [Reached, Reached, Reached, Begun]),
        ("cat b; ls; test ! -e nothing", [Waiting; 4]),
    ] {
        let seen = [0, 1, 2, 3].map(|then_requests| far(script, then_requests));
        assert_eq!(seen, expected, "{script}");
    }
}

fn wait_until_reached(breakpoint: &Breakpoint) {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(breakpoint.wait_for(Progress::Reached));
}

fn a_disk_freezes_at_a_breakpoint_until_its_power_fails() {
    let place = TestDisk::new();
    for then_requests in [0, 1, 2, 3] {
        // Each file is created and synced in turn, so the surviving files show where the disk froze, no
        // matter how late the power is cut.
        let breakpoint = place.disk.breakpoint(then_requests, true);
        let script = "touch a; sync .; touch b; sync .; touch c; sync .";
        // Discard stderr, because the shell's children report the errors of a disk without power.
        let mut command = place.command("sh", &["-c", script]);
        let mut child = command.stderr(Stdio::null()).spawn().unwrap();
        wait_until_reached(&breakpoint);
        // Long enough for the whole script, if the disk were not frozen.
        std::thread::sleep(Duration::from_millis(100));
        child.kill().unwrap();
        place.disk.cut_power();
        drop(breakpoint);
        child.wait().unwrap();
        place.lose_everything();
        let expected = ["", "a\n", "a\n", "a\nb\n"][then_requests as usize];
        assert_eq!(place.sh("ls"), expected, "{then_requests} requests later");
        place.sh("rm -f a b; sync .");
    }
}

fn a_frozen_disk_resumes_when_the_breakpoint_is_dropped() {
    let place = TestDisk::new();
    let breakpoint = place.disk.breakpoint(1, true);
    let script = "touch a; sync .; touch b; sync .";
    let mut child = place.command("sh", &["-c", script]).spawn().unwrap();
    wait_until_reached(&breakpoint);
    assert!(child.try_wait().unwrap().is_none());
    drop(breakpoint);
    assert!(child.wait().unwrap().success());
    place.lose_everything();
    assert_eq!(place.sh("ls"), "a\nb\n");
}

/// The disk of n1 as a local `Disk`, which exposes additional counters.
pub fn local_disk(cluster: &cluster::Cluster) -> &Disk {
    let disk: &dyn std::any::Any = cluster.disk("n1").unwrap();
    disk.downcast_ref().unwrap()
}
