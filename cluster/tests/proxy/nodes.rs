//! Nodes without a sandbox: the addresses at which they see each other, and their cleanup when the harness
//! dies.

use crate::processes::{get, run, serving, spec, system};
use crate::suite::{eventually, tests};
use cluster::Cluster;
use disk::DiskSpec;
use history::fault::DirectorySync;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::read_to_string;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, Command, ExitCode, Output, Stdio};
use std::time::Duration;

tests![
    each_node_gets_the_proxy_addresses_of_its_peers,
    a_node_that_is_down_refuses_peers_and_clients,
    clocks_and_disks_are_refused_with_a_hint,
    a_cluster_of_proxies_without_a_reaper_is_refused,
    the_reaper_cannot_start_after_a_thread,
    after_kill_9_of_the_harness_nothing_is_left,
    nodes_die_with_the_harness_even_without_the_reaper,
];

fn each_node_gets_the_proxy_addresses_of_its_peers() {
    run(async |dir| {
        let cluster = serving(dir, 3);
        let network = cluster.network();
        for viewer in cluster.nodes() {
            let typed = read_to_string(dir.join("nodes").join(viewer).join("command.txt")).unwrap();
            for node in cluster.nodes() {
                let seen = format!("{node}={}:7000", network.address(viewer, node));
                assert!(typed.contains(&seen), "{typed}");
            }
            assert!(typed.contains(&format!(" {}:7000 ", network.address(viewer, viewer))));
        }
        assert_eq!(cluster.ip("n1"), network.address("client", "n1"));
    });
}

fn a_node_that_is_down_refuses_peers_and_clients() {
    run(async |dir| {
        let cluster = serving(dir, 2);
        let refuses = |viewer: &str| {
            TcpStream::connect((cluster.network().address(viewer, "n1"), 7000))
                .is_err_and(|why| why.kind() == std::io::ErrorKind::ConnectionRefused)
        };
        assert!(refuses("n2") && refuses("client"), "it was never started");
        cluster.start("n1").await.unwrap();
        assert!(!refuses("n2") && !refuses("client"));
        cluster.kill("n1").await.unwrap();
        assert!(refuses("n2") && refuses("client"), "it was killed");
        cluster.start("n1").await.unwrap();
        assert_eq!(get(&cluster, "n1", "/health").await.unwrap(), "ready");
        get(&cluster, "n1", "/die").await.unwrap_err();
        eventually("it ended by itself", || refuses("n2") && refuses("client"));
    });
}

fn clocks_and_disks_are_refused_with_a_hint() {
    run(async |dir| {
        let refused = |clocks, disks, word| {
            let mut spec = spec(dir, 1, system("serve", "timeout_ms = 10000"));
            (spec.clocks, spec.disks) = (clocks, disks);
            let reported = Cluster::new(spec).unwrap_err().to_string();
            assert!(
                reported.contains(word) && reported.contains("--network switch"),
                "{reported}"
            );
        };
        refused(Some(cluster::ClockScope::Wall), None, "clocks");
        let disks = DiskSpec {
            seed: 1,
            sync_backing: false,
            directories: DirectorySync::Posix,
        };
        refused(None, Some(disks), "disks");
    });
}

/// Entry point of the harness subprocess of these tests. The first argument selects its behaviour.
pub fn harness(arguments: &[&str]) -> ExitCode {
    match arguments {
        ["without-reaper", dir] => {
            let spec = spec(dir.as_ref(), 1, system("serve", "timeout_ms = 10000"));
            println!("{}", Cluster::new(spec).unwrap_err());
        }
        ["late-reaper"] => {
            std::thread::spawn(std::thread::park);
            println!("{}", cluster::reaper::start().unwrap_err());
        }
        ["serve", dir] => {
            cluster::reaper::start().unwrap();
            run_for_ever(dir.as_ref());
        }
        other => panic!("no such harness: {other:?}"),
    }
    ExitCode::SUCCESS
}

fn run_for_ever(dir: &Path) {
    run(async |_| {
        let cluster = serving(dir, 3);
        for node in cluster.nodes() {
            cluster.start(node).await.unwrap();
        }
        let child = get(&cluster, "n1", "/child").await.unwrap();
        let stray = get(&cluster, "n2", "/stray").await.unwrap();
        println!("here {child} {stray}");
        std::io::stdout().flush().unwrap();
        tokio::time::sleep(Duration::from_secs(60)).await;
    });
}

fn harness_command(arguments: &[&str]) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.arg("harness").args(arguments).stdout(Stdio::piped());
    command
}

fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

fn a_cluster_of_proxies_without_a_reaper_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let reported = text(
        &harness_command(&["without-reaper", dir.path().to_str().unwrap()])
            .output()
            .unwrap(),
    );
    assert!(
        reported.contains("needs the reaper: call reaper::start first"),
        "{reported}"
    );
}

fn the_reaper_cannot_start_after_a_thread() {
    let reported = text(&harness_command(&["late-reaper"]).output().unwrap());
    assert!(reported.contains("2 threads running"), "{reported}");
}

/// Starts a harness with three nodes, of which one has a child and another has a stray process. Returns the
/// harness and the pids of the reaper, the nodes, the child and the stray, in that order.
fn start_harness(dir: &Path) -> (Child, Vec<i32>) {
    let mut harness = harness_command(&["serve", dir.to_str().unwrap()]);
    let mut child = harness.env("TMPDIR", dir).spawn().unwrap();
    let mut line = String::new();
    BufReader::new(child.stdout.take().unwrap())
        .read_line(&mut line)
        .unwrap();
    let offspring = line.strip_prefix("here ").unwrap_or_else(|| panic!("{line}"));
    let offspring = offspring.split_whitespace().map(|pid| pid.parse().unwrap());
    let children = read_to_string(format!("/proc/{0}/task/{0}/children", child.id())).unwrap_or_default();
    let all = children.split_whitespace().map(|pid| pid.parse().unwrap());
    let is_reaper = |pid: &i32| read_to_string(format!("/proc/{pid}/comm")).unwrap() == "harness-reaper\n";
    let reaper = all.clone().find(is_reaper);
    // Nodes are children of another thread.
    let nodes = (1..=3).map(|i| {
        let log = read_to_string(dir.join(format!("nodes/n{i}/stderr.log"))).unwrap();
        let pid = log.split("started, pid ").nth(1).unwrap();
        pid.lines().next().unwrap().parse().unwrap()
    });
    let pids: Vec<i32> = reaper.into_iter().chain(nodes).chain(offspring).collect();
    assert_eq!(pids.len(), 6, "{pids:?}");
    assert!(pids.iter().all(|pid| is_running(*pid)));
    (child, pids)
}

fn is_running(pid: i32) -> bool {
    let status = read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    status
        .lines()
        .any(|line| line.starts_with("State:") && !line.contains('Z'))
}

fn after_kill_9_of_the_harness_nothing_is_left() {
    let dir = tempfile::tempdir().unwrap();
    let (mut child, pids) = start_harness(dir.path());
    child.kill().unwrap();
    eventually("neither reaper, nodes, child nor stray is left", || {
        !pids.iter().any(|pid| is_running(*pid))
    });
    assert_eq!(child.wait().unwrap().signal(), Some(9));
}

fn nodes_die_with_the_harness_even_without_the_reaper() {
    let dir = tempfile::tempdir().unwrap();
    let (mut child, pids) = start_harness(dir.path());
    let (reaper, nodes, offspring) = (pids[0], &pids[1..4], &pids[4..]);
    kill(Pid::from_raw(reaper), Signal::SIGKILL).unwrap();
    eventually("the reaper is gone", || !is_running(reaper));
    child.kill().unwrap();
    child.wait().unwrap();
    eventually("the nodes are gone", || !nodes.iter().any(|pid| is_running(*pid)));
    // Without the reaper, the test must kill these processes itself.
    for pid in offspring {
        let _ = kill(Pid::from_raw(*pid), Signal::SIGKILL);
    }
}
