//! Several clusters play stepped rounds at once, and never change the verdict.

use crate::place::{Place, err, processes_of, wait_until};
use crate::stepped::logs::{saved_steps, subject};
use crate::stepped::resets::{hook, shell, system};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs;
use std::os::unix::net::UnixListener;
use std::process::{Child, Stdio};
use test_support::{NAMESPACES, PYTHON, require};

const STEPS: &str = "--steps only --jobs 3";
const ONE_CLUSTER: &str = "the stepped rounds use one cluster, because";

#[test]
#[ignore = "needs namespaces"]
fn soak_several_clusters_write_one_history_and_their_step_file_replays_on_one() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let test = subject(&place, "multipaxos");
    place.expect(0, &format!("{test} {STEPS} --time-limit 3"));
    assert_eq!(place.results()["search"]["clusters"], 3);
    assert!(!place.latest().join("clusters").exists() && !place.latest().join(".layers").exists());
    let time = |line: &str| serde_json::from_str::<serde_json::Value>(line).unwrap()["time"].as_u64();
    assert!(place.read("history.jsonl").lines().map(time).is_sorted());
    let test = format!("{test} --set bug=own-log-end");
    let text = place.expect_words(1, &format!("{test} {STEPS} --time-limit 3m --shrink-budget 6s"));
    assert!(!text.contains(ONE_CLUSTER), "{text}");
    place.expect(1, &format!("{test} {}", saved_steps(&place)));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_socket_of_another_program_stays_reachable_and_allows_only_one_cluster() {
    require(&[PYTHON]);
    let place = Place::new();
    let _service = UnixListener::bind(place.directory.path().join("service")).unwrap();
    place.write(
        "connect.py",
        "import _socket as s; s.socket(s.AF_UNIX).connect('service')",
    );
    let test = system(&place, "", &hook("ready", "command", "python3 -S connect.py"));
    let text = place.expect_words(
        0,
        &format!("{test} {STEPS} --time-limit 5m --round-limit 4 --evidence off"),
    );
    assert_eq!(place.results()["search"]["rounds"], 4);
    assert!(text.contains(ONE_CLUSTER) && text.contains("/service"), "{text}");
    assert!(place.results()["search"]["clusters"].is_null());
}

/// Starts a long run, and waits until its last worker has a node.
fn start(place: &Place) -> Child {
    require(&[NAMESPACES]);
    let arguments = format!(
        "{} {STEPS} --time-limit 5m --evidence off",
        subject(place, "multipaxos")
    );
    let mut command = place.command(&Vec::from_iter(arguments.split(' ')));
    let stderr = fs::File::create(place.write("stderr", "")).unwrap();
    let child = command.stdout(Stdio::null()).stderr(stderr).spawn().unwrap();
    wait_until("the workers run", || {
        place
            .store()
            .join("current/clusters/3/nodes/n1/stderr.log")
            .exists()
    });
    child
}

fn children(parent: &str) -> Vec<String> {
    let list = fs::read_to_string(format!("/proc/{parent}/task/{parent}/children")).unwrap();
    list.split_whitespace().map(str::to_owned).collect()
}

#[test]
#[ignore = "needs namespaces"]
fn a_signal_or_the_death_of_a_worker_leaves_no_process_behind() {
    for (kills_worker, signal) in [
        (false, Signal::SIGKILL),
        (false, Signal::SIGINT),
        (true, Signal::SIGINT),
    ] {
        let place = Place::new();
        let child = start(&place);
        if kills_worker {
            let worker = &children(&children(&child.id().to_string())[0])[0];
            assert_eq!(
                shell(&place, &format!("cat /proc/{worker}/comm")),
                "harness-worker\n"
            );
            kill(Pid::from_raw(worker.parse().unwrap()), Signal::SIGKILL).unwrap();
            wait_until("the run goes on alone", || {
                fs::read_to_string(place.directory.path().join("stderr"))
                    .unwrap()
                    .contains(ONE_CLUSTER)
            });
        }
        kill(Pid::from_raw(child.id() as i32), signal).unwrap();
        let output = child.wait_with_output().unwrap();
        wait_until("all processes are gone", || processes_of(&place).is_empty());
        if signal == Signal::SIGINT {
            assert_eq!(place.results()["verdict"], "valid", "{}", err(&output));
            assert!(!place.latest().join("clusters").exists());
        }
    }
}
