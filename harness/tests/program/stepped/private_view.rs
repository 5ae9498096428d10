//! Stepped rounds never change the user's files, and the limits of their private view never become findings.

use crate::place::{HARNESS, Place, err, out, processes_of, wait_until};
use crate::stepped::resets::{CANNOT_STEP, assert_no_obstacle, hook, run, shell, system};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, geteuid};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::process::Stdio;
use std::time::Duration;
use test_support::{NAMESPACES, PYTHON, require};

const STEPS: &str = "--nemesis partition --evidence off --seed 1 --steps only --jobs 2";
const CREATE_FILES: &str = "mkdir -p mine/results; for name in edited removed $(seq -f results/%g 20); do echo old >mine/$name; done";
/// Fails if an earlier round has left a trace.
const CHANGE_FILES: &str = r#"[ $NODE = n1 ] || exec "$@"
    cd mine; grep -q old edited; sed -i s/old/new/ edited; rm removed; mv results results.old; mkdir results new"#;

/// The names, times and contents of the user's files.
fn listing(place: &Place) -> String {
    shell(place, "ls -lRi --full-time mine; grep -r . mine | sort")
}

/// Runs the harness in the test's directory, as a user without root. Returns its output.
fn run_without_root(place: &Place, arguments: &str) -> String {
    let mut script = format!("cp {HARNESS} harness; ");
    if geteuid().is_root() {
        script += "chown -R 65534:65534 .; setpriv --reuid 65534 --regid 65534 --clear-groups ";
    }
    shell(
        place,
        &format!("{script} env HOME=$PWD ./harness {arguments} 2>&1"),
    )
}

#[test]
#[ignore = "needs namespaces"]
fn runs_that_are_killed_at_random_moments_leave_the_files_as_they_were() {
    let place = Place::new();
    shell(&place, CREATE_FILES);
    let test = system(
        &place,
        CHANGE_FILES,
        &hook("ready", "command", "mkdir mine/ready"),
    );
    let (before, mut random) = (listing(&place), ChaCha8Rng::seed_from_u64(1));
    for signal in [Signal::SIGKILL, Signal::SIGTERM, Signal::SIGHUP].repeat(2) {
        let arguments = format!("{test} {STEPS} --time-limit 60");
        let mut command = place.command(&Vec::from_iter(arguments.split(' ')));
        let mut child = command
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        wait_until("a node runs", || {
            place.store().join("current/nodes/n1/stderr.log").exists()
        });
        std::thread::sleep(Duration::from_millis(random.random_range(0..2000)));
        assert_eq!(child.try_wait().unwrap(), None);
        kill(Pid::from_raw(child.id() as i32), signal).unwrap();
        child.wait().unwrap();
        wait_until("all processes are gone", || processes_of(&place).is_empty());
        assert_eq!(listing(&place), before, "after {signal}");
        std::fs::remove_dir_all(place.store()).unwrap();
    }
}

#[test]
#[ignore = "needs namespaces"]
fn a_user_without_root_has_a_view_for_each_cluster_that_grows_on_demand() {
    let (place, elsewhere) = (Place::new(), tempfile::tempdir_in("/var/tmp").unwrap());
    let outside = elsewhere.path().display();
    shell(&place, &format!("{CREATE_FILES}; chmod 777 {outside}"));
    let test = system(&place, &format!("mkdir {outside}/$NODE; {CHANGE_FILES}"), "");
    let before = shell(&place, "grep -r . mine | sort");
    let text = run_without_root(&place, &format!("{test} {STEPS} --time-limit 1"));
    assert!(!text.contains("one cluster"), "{text}");
    assert_eq!(place.results()["search"]["clusters"], 2, "{text}");
    assert_eq!(
        shell(&place, &format!("grep -r . mine | sort; ls {outside}")),
        before
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_limit_of_the_view_is_named_and_leads_to_timed_faults() {
    require(&[NAMESPACES, PYTHON]);
    let rename = "python3 -S -c 'import os, sys; os.rename(*sys.argv[1:])'";
    for (before, script, reason) in [
        (
            "mkdir old",
            format!("{rename} old new"),
            "renames the older directory",
        ),
        ("", format!("touch new; {rename} new $DATA/new"), "moves or links"),
        (
            "touch a; ln a b",
            "echo new >>a; grep -q new b".to_owned(),
            "several hard links",
        ),
        // Only a stepped node has this file.
        (
            "truncate -s 1G large",
            "[ ! -e /dev/shm/.harness-clock ] || echo >>large".to_owned(),
            "more than 256 MiB",
        ),
    ] {
        let place = Place::new();
        shell(&place, before);
        let test = system(&place, &format!("[ $NODE = n1 ] || exec \"$@\"\n{script}"), "");
        let text = place.expect_words(
            0,
            &format!("{test} --nemesis partition --evidence off --steps on --time-limit 20 --op-limit 10"),
        );
        assert!(text.contains(CANNOT_STEP) && text.contains(reason), "{text}");
    }
}

#[test]
#[ignore = "needs namespaces"]
fn a_start_script_builds_once_and_its_other_files_are_discarded() {
    let place = Place::new();
    place.write("tool.c", "int main(void) { return 0; }");
    place.write(
        "build.sh",
        "[ -e stamp ] || { echo compiling; cc -fsanitize=address -o tool tool.c; touch stamp; }",
    );
    let test = system(&place, "flock lock sh build.sh; ./tool; mkdir state-$NODE", "");
    let text = place.expect(0, &format!("{test} {STEPS} --time-limit 1"));
    assert!(
        !text.contains("one cluster") && !text.contains("has built"),
        "{text}"
    );
    assert_eq!(
        shell(
            &place,
            "cat store/latest/nodes/*/stdout.log | grep -c compiling; test ! -e tool"
        ),
        "1\n"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn a_script_that_refuses_its_kept_build_is_still_stepped() {
    let place = Place::new();
    assert_no_obstacle(&run(
        &place,
        0,
        &system(&place, "mkdir $NODE; cp multipaxos $NODE", ""),
    ));
}

/// Returns the arguments of a replay in which n1 is killed, runs this script, and exits.
fn failing_restart(place: &Place, script: &str) -> String {
    let test = system(
        place,
        &format!("if ! mkdir $DATA/started; then {script}; exit 1; fi"),
        "",
    );
    let steps = r#"{"steps": [{"do": "wait", "node": "n2"}, {"do": "crash", "node": "n1", "kind": "kill"}]}"#;
    format!("{test} --schedule {}", place.write("steps.json", steps))
}

#[test]
#[ignore = "needs namespaces"]
fn the_files_of_the_round_with_a_crash_stay_in_the_run() {
    let place = Place::new();
    let test = failing_restart(
        &place,
        "echo why | tee report /tmp/asan.log $DATA/../core $DATA/dump",
    );
    place.expect(2, &format!("{test} --shrink-budget 20s"));
    let report = format!("files{}/report", place.directory.path().display());
    for round in ["found", "shrunk"] {
        for file in [
            &report,
            "nodes/n1/tmp/asan.log",
            "nodes/n1/core",
            "nodes/n1/data/dump",
        ] {
            assert_eq!(place.read(&format!("finding/{round}/{file}")), "why\n");
        }
    }
    shell(&place, "test ! -e report");
}

#[test]
#[ignore = "needs namespaces"]
fn a_crash_does_not_count_if_another_program_has_changed_a_file_of_the_node() {
    let place = Place::new();
    place.write("rows", "first\n");
    // The node goes on only after a change.
    let test = failing_restart(
        &place,
        "seen=$(cat rows); while [ \"$seen\" = \"$(cat rows)\" ]; do :; done",
    );
    let mut writer = place.shell("for row in $(seq 6000); do echo $row >>rows; sleep 0.05; done");
    let mut writer = writer.current_dir(&place.directory).spawn().unwrap();
    let output = place.run(&Vec::from_iter(test.split(' ')));
    writer.kill().and_then(|()| writer.wait()).unwrap();
    let text = out(&output) + &err(&output);
    assert_eq!(output.status.code(), Some(255), "{text}");
    assert!(
        text.contains("another program changed") && !text.contains("could not restart"),
        "{text}"
    );
}

#[test]
fn check_and_report_do_not_replace_files_beside_a_history() {
    let place = Place::new();
    let events =
        ["invoke", "ok"].map(|kind| format!(r#"{{"process":0,"type":"{kind}","f":"write","value":1}}"#));
    let history = place.write("history.jsonl", &events.join("\n"));
    let files = ["results.json", "report.html", "history.jsonl.html"].map(|name| place.write(name, "mine"));
    place.expect(0, &format!("check {}", history.trim_end_matches("history.jsonl")));
    assert!(
        place
            .expect_words(255, &format!("report {history}"))
            .contains("is no report")
    );
    assert!(
        files
            .iter()
            .all(|file| std::fs::read_to_string(file).unwrap() == "mine")
    );
    place.expect(0, &format!("report {history} --output {}", files[2]));
    place.expect(0, &format!("report {history}"));
}
