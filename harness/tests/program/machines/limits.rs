//! Limits of the machine: a full disk, and the number of open files.

use crate::place::{HARNESS, Place, err, out};
use std::fs::File;
use std::process::{Command, Output};
use test_support::NAMESPACES;

/// Runs the harness in the directory of the test, after a shell command that sets a limit.
fn run_with_limit(place: &Place, limit: &str, arguments: &str) -> Output {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("{limit}; exec \"$0\" {arguments}"), HARNESS]);
    shell.current_dir(place.directory.path()).output().unwrap()
}

#[test]
fn lost_output_is_reported_and_fails_a_command_without_a_verdict() {
    let place = Place::new();
    let history = place.write(
        "history.jsonl",
        "{\"process\":0,\"type\":\"invoke\",\"f\":\"read\",\"value\":null}\n\
         {\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":null}\n",
    );
    for (arguments, code) in [
        (&["schema", "descriptor"][..], 255),
        (&["list", "models"], 255),
        (&["init", "--lang", "http", "--print"], 255),
        (&["test", "--print-config"], 255),
        (&["--help"], 255),
        (&["check", &history, "--model", "register"], 0),
        (
            &["check", &history, "--model", "register", "--format", "ndjson"],
            0,
        ),
    ] {
        let full = File::create("/dev/full").unwrap();
        let output = place.command(arguments).stdout(full).output().unwrap();
        let errors = err(&output).matches("cannot write to standard output").count();
        assert_eq!(
            (output.status.code(), errors),
            (Some(code), 1),
            "{arguments:?}: {}",
            err(&output)
        );
    }
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let output = Place::new()
        .command(&["schema", "descriptor"])
        .stdout(writer)
        .output()
        .unwrap();
    assert_eq!((output.status.code(), err(&output).as_str()), (Some(0), ""));
}

#[test]
fn init_leaves_no_file_that_blocks_the_next_attempt() {
    let arguments = "init --lang python --no-check mydb";
    let complete = Place::new();
    assert!(run_with_limit(&complete, ":", arguments).status.success());
    let descriptor_bytes = complete
        .directory
        .path()
        .join("mydb/system.toml")
        .metadata()
        .unwrap()
        .len();
    // The limit counts blocks of 512 bytes. The second limit suffices for the descriptor, but not for all
    // files.
    for blocks in [0, descriptor_bytes.div_ceil(512)] {
        let place = Place::new();
        let failed = run_with_limit(&place, &format!("trap '' XFSZ; ulimit -f {blocks}"), arguments);
        assert_eq!(failed.status.code(), Some(255), "{}", err(&failed));
        assert_eq!(place.directory.path().join("mydb").read_dir().unwrap().count(), 0);
        assert!(run_with_limit(&place, ":", arguments).status.success());
    }
}

const KILLS: &str = "test --node-count 3 --rate 100 --concurrency 12 --nemesis kill --nemesis-interval 300ms \
                     --time-limit 2 --seed 64";

#[test]
fn a_low_hard_limit_on_open_files_is_named_before_the_run() {
    let place = Place::new();
    let output = run_with_limit(&place, "ulimit -n 64", &format!("{KILLS} --network proxy"));
    assert_eq!(output.status.code(), Some(255));
    let text = err(&output);
    let (_, advice) = text.split_once("limit is 64; raise it with `").expect(&text);
    assert!(!place.store().exists());
    let (limit, _) = advice.split_once('`').unwrap();
    let options = "--network proxy --steps off --nemesis none --op-limit 20 --evidence off";
    let output = run_with_limit(
        &place,
        limit,
        &format!("test --node-count 3 --concurrency 12 {options}"),
    );
    assert!(output.status.success(), "{}{}", out(&output), err(&output));
}

#[test]
#[ignore = "needs namespaces"]
fn a_low_soft_limit_on_open_files_is_raised() {
    test_support::require(&[NAMESPACES]);
    let place = Place::new();
    let output = run_with_limit(&place, "ulimit -Sn 48", KILLS);
    assert!(
        matches!(output.status.code(), Some(0 | 2)),
        "{}{}",
        out(&output),
        err(&output)
    );
    assert!(!place.read("history.jsonl").contains("open files"));
}
