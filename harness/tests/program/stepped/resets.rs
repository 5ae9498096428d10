//! A reset for stepped rounds is complete, or it is noticed: files outside `{data}`, hooks, and clocks that ran ahead.

use crate::place::{Place, ROOT, err, out, wait_until};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::{self, File};
use std::process::Stdio;
use test_support::{NAMESPACES, PYTHON, STRACE, require};

const OPTIONS: &str = "--nemesis partition --rate 20 --evidence off --seed 1";
pub const CANNOT_STEP: &str = "cannot be stepped";
/// A node's script is a part of its start. Under the tracer on a busy machine, a script can outlast the default timeout.
pub const START_TIMEOUT: &str = "timeout_ms = 120000";

/// Exits if a clock is behind its mark, and sets the marks. The sleep passes quickly on a virtual clock.
const CHECK_CLOCKS: &str = r#"import os, sys, time
if os.path.exists(sys.argv[1]):
    wall, monotonic = map(float, open(sys.argv[1]).read().split())
    assert time.time() >= wall and time.monotonic() >= monotonic, "the clock went back"
if os.path.exists("/dev/shm/.harness-clock") and not os.path.exists(sys.argv[1]):
    time.sleep(3)
print(time.time(), time.monotonic(), file=open(sys.argv[1], "w"), flush=True)
"#;

/// A correct Multi-Paxos, each of whose nodes first runs a script in the test's directory. Returns the arguments that
/// test it. `$DATA` and `$NODE` are placeholders of the node.
pub fn system(place: &Place, script: &str, hooks: &str) -> String {
    require(&[NAMESPACES]);
    let source = format!("{ROOT}/harness/tests/subjects/multipaxos/multipaxos");
    shell(place, &format!("cc -o multipaxos {source}.c"));
    place.write(
        "node.sh",
        &format!("cd $1; NODE=$2 DATA=$3; shift 3\n{script}\nexec \"$@\""),
    );
    let wrapper = r#"command = ["sh", "-e", "{dir}/node.sh", "{dir}", "{node}", "{data}", "#;
    let descriptor = fs::read_to_string(format!("{source}.toml")).unwrap();
    let descriptor = descriptor
        .replacen("command = [", wrapper, 1)
        .replacen("ready = {", &format!("ready = {{ {START_TIMEOUT},"), 1)
        .replace("{dir}/build", "{dir}");
    format!("test {}", place.write("system.toml", &(descriptor + hooks)))
}

pub fn shell(place: &Place, script: &str) -> String {
    let output = place
        .shell(script)
        .current_dir(&place.directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}{}", out(&output), err(&output));
    out(&output)
}

/// Runs stepped rounds and timed faults. Returns the output in one line.
pub fn run(place: &Place, code: i32, test: &str) -> String {
    place.expect_words(
        code,
        &format!("{test} {OPTIONS} --steps on --time-limit 5m --round-limit 2 --op-limit 20"),
    )
}

#[track_caller]
pub fn assert_no_obstacle(text: &str) {
    assert!(!text.contains(CANNOT_STEP), "{text}");
}

pub fn hook(event: &str, kind: &str, script: &str) -> String {
    format!("[[node.hook]]\non = '{event}'\n{kind} = ['sh', '-ec', 'cd {{dir}}; {script}']\n")
}

#[test]
#[ignore = "needs namespaces"]
fn every_round_begins_with_the_files_from_before_the_run() {
    let place = Place::new();
    shell(
        &place,
        "mkdir -p n1/tree/deep n1/linked; cd n1; ln -s edited link
        for file in edited replaced removed wal log tree/deep/file; do echo old >$file; done
        chmod 640 replaced; cp -a . ../original",
    );
    // The empty directory `linked` is reached through {data}.
    let script = r#"[ $NODE = n1 ] || exec "$@"
        cd n1; diff -r . ../original; [ $(stat -c %a replaced) = 640 ]
        echo new >link; ln -sf wal link; echo new >new; mv new replaced; rm removed; echo new >>wal
        mv tree moved; echo new >moved/deep/file; mkdir -p fresh/deep; mkfifo fresh/deep/pipe
        ln -s $PWD/linked $DATA/link; echo new >$DATA/link/file
        echo start >>log"#;
    let text = run(&place, 0, &system(&place, script, ""));
    assert_no_obstacle(&text);
    shell(&place, "diff -r n1 original");
}

#[test]
#[ignore = "needs namespaces"]
fn hooks_that_refuse_to_run_twice_find_no_trace_of_earlier_rounds() {
    let place = Place::new();
    let hooks = [
        hook("setup", "command", "mkdir id; echo $$ | tee id/token") + "capture.token.match = '(.+)'\n",
        hook("setup", "exec", "mkdir inside"),
        hook(
            "ready",
            "command",
            "grep -x {captured.token} id/token; mkdir ready",
        ),
    ];
    let text = run(&place, 0, &system(&place, "", &hooks.concat()));
    assert_no_obstacle(&text);
}

#[test]
#[ignore = "needs namespaces"]
fn a_reset_does_not_follow_a_link_that_has_replaced_the_data_directory() {
    let place = Place::new();
    shell(&place, "mkdir n1 n2 n3; echo mine >n1/notes");
    let test = system(&place, "rmdir $DATA; ln -s $PWD/$NODE $DATA", "");
    place.expect(
        0,
        &format!("{test} {OPTIONS} --steps only --time-limit 5m --round-limit 3"),
    );
    assert_eq!(shell(&place, "find n1 n2 n3 -type f"), "n1/notes\n");
}

#[test]
#[ignore = "needs namespaces, strace"]
fn a_node_that_cannot_be_traced_gets_timed_faults() {
    require(&[STRACE]);
    let place = Place::new();
    let text = run(&place, 0, &system(&place, "strace -o /dev/null true", ""));
    assert!(
        text.contains(CANNOT_STEP) && text.contains("uses ptrace"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_timed_part_finds_no_time_from_a_stepped_round() {
    require(&[PYTHON]);
    let place = Place::new();
    place.write("clocks.py", CHECK_CLOCKS);
    let text = run(&place, 0, &system(&place, "python3 -S clocks.py $NODE.mark", ""));
    assert_no_obstacle(&text);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn nodes_that_are_left_running_keep_the_data_the_setup_and_the_time_of_their_round() {
    require(&[PYTHON]);
    let place = Place::new();
    place.write("clocks.py", CHECK_CLOCKS);
    let script = "python3 -S clocks.py $DATA/mark; echo start >>$DATA/starts";
    let test = system(&place, script, &hook("ready", "command", "mkdir ready"));
    let steps = place.write("steps.json", r#"{"steps": [{"do": "wait", "node": "n1"}]}"#);
    let arguments = format!("{test} --schedule {steps} --leave-db-running");
    let stderr = place.write("stderr", "");
    let mut command = place.command(&Vec::from_iter(arguments.split(' ')));
    command
        .stdout(Stdio::null())
        .stderr(File::create(&stderr).unwrap());
    let (mut child, text) = (command.spawn().unwrap(), || fs::read_to_string(&stderr).unwrap());
    wait_until("the nodes are left running", || {
        assert_eq!(child.try_wait().unwrap(), None, "{}", text());
        text().contains("stop     Ctrl-C")
    });
    let starts = fs::read_to_string(place.latest().join("nodes/n1/data/starts"));
    kill(Pid::from_raw(child.id() as i32), Signal::SIGTERM).unwrap();
    child.wait().unwrap();
    assert_eq!(starts.unwrap(), "start\nstart\n");
    assert!(!place.latest().join(".layers").exists());
}
