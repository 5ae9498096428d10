//! The reaper does not outlive the process that it cleans up after, even if the reaper is slow.

use crate::place::{HARNESS, LIGHT, Place, processes_of, wait_until};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// Stops the reaper of a process until shortly after `is_late` returns true. Returns the processes that
/// remain when `end` has returned.
fn left_by_a_slow_reaper(
    place: &Place,
    child: Child,
    is_late: impl Fn() -> bool + Sync,
    end: impl FnOnce(Child),
) -> Vec<String> {
    let reaper = reaper_of(&child);
    kill(reaper, Signal::SIGSTOP).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            wait_until("the end of the work", &is_late);
            std::thread::sleep(Duration::from_millis(500));
            kill(reaper, Signal::SIGCONT).unwrap();
        });
        end(child);
        processes_of(place)
    })
}

fn reaper_of(child: &Child) -> Pid {
    let is_reaper =
        |pid: &&str| fs::read(format!("/proc/{pid}/comm")).is_ok_and(|name| name == b"harness-reaper\n");
    let mut reaper = None;
    wait_until("the reaper", || {
        let children = fs::read_to_string(format!("/proc/{0}/task/{0}/children", child.id())).unwrap();
        reaper = children
            .split(' ')
            .find(is_reaper)
            .map(|pid| pid.parse().unwrap());
        reaper.is_some()
    });
    Pid::from_raw(reaper.unwrap())
}

#[test]
fn a_run_ends_after_its_reaper() {
    let place = Place::new();
    let arguments = "test --network proxy --nemesis none --time-limit 2 --node-count 3 --evidence off --rate";
    let mut command = place.command(&arguments.split(' ').chain([LIGHT]).collect::<Vec<_>>());
    let run = command.stdout(Stdio::null()).stderr(Stdio::null());
    let has_report = || place.store().join("latest/report.html").exists();
    let left = left_by_a_slow_reaper(&place, run.spawn().unwrap(), has_report, |mut run| {
        assert_eq!(run.wait().unwrap().code(), Some(0));
    });
    assert_eq!(left, Vec::<String>::new());
}

#[test]
fn the_connection_to_an_agent_ends_after_its_reaper() {
    for is_killed in [false, true] {
        let place = Place::new();
        let mut command = Command::new(HARNESS);
        command.args(["agent", "--directory"]).arg(place.directory.path());
        let agent = command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let is_alone = || processes_of(&place).len() == 1;
        let left = left_by_a_slow_reaper(&place, agent.spawn().unwrap(), is_alone, |mut agent| {
            if is_killed {
                agent.kill().unwrap();
            }
            agent.wait_with_output().unwrap();
        });
        assert_eq!(left, Vec::<String>::new());
        assert_eq!(fs::read_dir(place.directory.path()).unwrap().count(), 0);
    }
}
