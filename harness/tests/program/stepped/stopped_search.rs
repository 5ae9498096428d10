//! A finding that a search has announced outlasts any end of the run. The nodes are the Raft in C from the archive of
//! release 273107d6, which has a stall with `mode=stuck`, and stale reads with `mode=local`.

use crate::place::{Place, out};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use test_support::{NAMESPACES, require, unpack_release};

#[test]
#[ignore = "needs namespaces"]
fn an_announced_finding_is_checked_replayed_and_kept_after_any_signal() {
    require(&[NAMESPACES]);
    for (signal, mode, kind, code) in [
        (Signal::SIGTERM, "stuck", "stall", 2),
        (Signal::SIGKILL, "stuck", "stall", 2),
        (Signal::SIGHUP, "local", "violation", 1),
    ] {
        let place = Place::new();
        let project = place.directory.path().join("project");
        unpack_release("273107d6", &project);
        let test = format!(
            "test {}/ex/kv.toml --set mode={mode} --no-shrink",
            project.display()
        );
        let search = format!("{test} --steps only --all-findings --time-limit 1h --seed 1");
        let mut command = place.command(&Vec::from_iter(search.split(' ')));
        let mut child = command
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().contains(&format!("found a {kind} in round"))));
        kill(Pid::from_raw(child.id().try_into().unwrap()), signal).unwrap();
        child.wait().unwrap();
        // The run is in progress until its last process has closed the pipe.
        lines.for_each(drop);

        let run = place.store().join("current").canonicalize().unwrap();
        place.expect(0, "gc --keep 0 --yes");
        let checked = place.run(&["check", "current", "--format", "json"]);
        let results: Value = serde_json::from_str(&out(&checked)).unwrap();
        assert_eq!(checked.status.code(), Some(code), "{signal}: {results}");
        assert_eq!(results["findings"][0]["kind"], kind, "{signal}: {results}");
        assert_eq!(results["finding_groups"][0]["examples"][0]["file"], "steps.json");
        place.expect(0, "gc --keep 0 --yes");
        place.expect(code, &format!("{test} --schedule {}/steps.json", run.display()));
    }
}
