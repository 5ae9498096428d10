//! A directory with a store for each test, and access to the files of its runs.

use serde_json::Value;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, Instant};

pub const HARNESS: &str = env!("CARGO_BIN_EXE_harness");
pub const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
/// Cache of the Go compiler, which otherwise compiles the standard library for each test.
pub const GO_CACHE: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/go");

/// Operations per second for runs that are not about their load. With the default, a run would keep
/// all processors of a small machine busy.
pub const LIGHT: &str = "300";

/// Checks that a run has no violation, and that each function succeeded at least once. Its evidence
/// may not suffice, since that depends on the machine.
pub fn nothing_is_wrong(results: &Value, functions: &[&str]) {
    let wrong = results["violations"].as_array().map(Vec::len);
    assert_eq!(wrong, Some(0), "{results}");
    were_of_use(results, functions);
}

/// Checks that each function succeeded at least once.
pub fn were_of_use(results: &Value, functions: &[&str]) {
    for f in functions {
        let ok = results["ops"]["by_f"][f]["ok"].as_u64();
        assert!(ok > Some(0), "{f}: {ok:?} of them ok: {results}");
    }
}

/// The PATH with Python itself in place of a launcher. That of pyenv takes eight times as long as Python to start, for
/// every client and node.
static PATH: LazyLock<OsString> = LazyLock::new(|| {
    let mut folders: Vec<PathBuf> = std::env::split_paths(&std::env::var_os("PATH").unwrap()).collect();
    let question = ["-c", "import os, sys; print(os.path.dirname(sys.executable))"];
    let first = folders.iter().position(|folder| folder.join("python3").is_file());
    if let (Some(first), Ok(answer)) = (first, Command::new("python3").args(question).output()) {
        folders.insert(first, out(&answer).trim().into());
    }
    std::env::join_paths(folders).unwrap()
});

/// The directory of a test.
pub struct Place {
    pub folder: tempfile::TempDir,
}

impl Place {
    pub fn new() -> Place {
        Place {
            folder: tempfile::tempdir().unwrap(),
        }
    }

    pub fn store(&self) -> PathBuf {
        self.folder.path().join("store")
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(HARNESS);
        command.args(arguments).env("PATH", &*PATH);
        if !arguments.iter().any(|it| {
            [
                "doctor",
                "docs",
                "init",
                "schema",
                "completions",
                "man",
                "--help",
                "--version",
            ]
            .contains(it)
        }) {
            command.arg("--store").arg(self.store());
        }
        command.stdin(Stdio::null());
        command
    }

    pub fn run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().unwrap()
    }

    /// Runs a test that reaches a verdict. Returns its exit code and its results.
    pub fn tested(&self, arguments: &[&str]) -> (Option<i32>, Value) {
        let output = self.run(arguments);
        let told = format!("{}{}", out(&output), err(&output));
        assert!(matches!(output.status.code(), Some(0..=2)), "{told}");
        (output.status.code(), self.results())
    }

    pub fn latest(&self) -> PathBuf {
        fs::canonicalize(self.store().join("latest")).unwrap()
    }

    /// A validator for the JSON Schema of a format.
    pub fn schema(&self, format: &str) -> jsonschema::Validator {
        let schema = self.run(&["schema", format]).stdout;
        jsonschema::validator_for(&serde_json::from_slice(&schema).unwrap()).unwrap()
    }

    /// Reads a file of the latest run.
    pub fn read(&self, file: &str) -> String {
        fs::read_to_string(self.latest().join(file)).unwrap()
    }

    pub fn results(&self) -> Value {
        serde_json::from_str(&self.read("results.json")).unwrap()
    }

    pub fn write(&self, name: &str, text: &str) -> String {
        let path = self.folder.path().join(name);
        fs::write(&path, text).unwrap();
        path.display().to_string()
    }
}

/// Whether `harness doctor` succeeded, and its output. Its probes take half a second, so all tests
/// share them.
static DOCTOR: LazyLock<(bool, String)> = LazyLock::new(|| {
    let doctor = Command::new(HARNESS).arg("doctor").output().unwrap();
    (doctor.status.success(), out(&doctor))
});

/// Whether this machine supports runs. Otherwise the test prints why it is skipped, and fails in
/// CI.
pub fn has_sandbox() -> bool {
    let (is_fine, told) = &*DOCTOR;
    *is_fine || skip(&told.replace('\n', " "))
}

/// Whether this machine supports disks that can lose power. Otherwise the test is skipped.
pub fn has_disks() -> bool {
    DOCTOR.1.contains("✓ disk: ") || skip("no disks that can lose power")
}

fn skip(why: &str) -> bool {
    assert!(std::env::var_os("CI").is_none(), "skipped: {why}");
    println!("skipped: {why}");
    false
}

/// Whether a program is installed. Otherwise the test is skipped.
pub fn has(program: &str, argument: &str) -> bool {
    let output = Command::new(program).arg(argument).output();
    let found = output.is_ok_and(|output| output.status.success());
    found || skip(&format!("there is no {program}"))
}

/// Whether a file or directory exists. Otherwise the test is skipped.
pub fn has_file(path: &str) -> bool {
    Path::new(path).exists() || skip(&format!("there is no {path}"))
}

pub fn out(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

pub fn err(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Command lines with the directory of this test: those of the harness, its reaper and its nodes.
pub fn processes_of(place: &Place) -> Vec<String> {
    let name = place.folder.path().display().to_string();
    let entries = fs::read_dir("/proc").unwrap().flatten();
    let lines = entries.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    lines
        .map(|line| String::from_utf8_lossy(&line).replace('\0', " "))
        .filter(|line| line.contains(&name))
        .collect()
}

/// Tests each case, two at a time. For runs that mostly wait, and together need less than a processor.
pub fn two_at_a_time<T: Send>(cases: impl IntoIterator<Item = T>, test: impl Fn(T) + Sync) {
    let cases = Mutex::new(Vec::from_iter(cases).into_iter());
    let next = || cases.lock().unwrap().next();
    let work = || std::iter::from_fn(next).for_each(&test);
    std::thread::scope(|scope| {
        scope.spawn(work);
        work();
    });
}

/// Waits for at most a minute.
pub fn wait_until(what: &str, mut is_so: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !is_so() {
        assert!(Instant::now() < deadline, "it never came: {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Waits until a node of Paxos runs. A fault may have killed all of them for a moment.
pub fn wait_for_a_node(place: &Place) {
    wait_until("a running node", || {
        processes_of(place).iter().any(|line| line.contains("paxos-node"))
    });
}

/// The descriptor of a system whose nodes never communicate. All clients use the first one.
pub fn loners(read_path: &str) -> String {
    format!(
        r#"
name = "loners"
description = "nodes that never talk to each other"
[node]
command = ["{{harness}}", "paxos-node", "--id", "{{node}}", "--listen", "{{ip}}:7000", "--data", "{{data}}", "--peers", "{{node}}={{ip}}:7001"]
[node.ready]
url = "http://{{ip}}:7000/health"
[workload.decree.propose]
method = "POST"
url = "http://10.0.0.1:7000/decrees/{{key}}/propose"
headers = {{ content-type = "application/json" }}
body = '{{"value": {{value}}}}'
answers = [ {{ status = 200, outcome = "ok", value = "/value" }} ]
[workload.decree.read]
method = "GET"
url = "http://10.0.0.1:7000/{read_path}/{{key}}"
answers = [ {{ status = 200, outcome = "ok", value = "/value" }} ]
"#
    )
}
