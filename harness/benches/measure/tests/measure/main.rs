//! Short real measurements. They need the program `harness` beside `measure`, so run them with `--workspace`.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on ends")]

mod scorecard;
mod speed;

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

/// A measurement with this store.
fn measure(name: &str, store: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_measure"));
    command.arg(name).arg("--store").arg(store).args(arguments);
    test_support::isolate(&mut command).stdin(Stdio::null());
    command
}

fn err(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// The processes that have `word` and the directory `place` in their command line.
fn processes_with(word: &str, place: &Path) -> Vec<String> {
    let names_it = |pid: fs::DirEntry| {
        let line = fs::read(pid.path().join("cmdline")).ok()?;
        let line = String::from_utf8_lossy(&line).replace('\0', " ");
        (line.contains(word) && line.contains(place.to_str()?)).then_some(line)
    };
    fs::read_dir("/proc")
        .unwrap()
        .flatten()
        .filter_map(names_it)
        .collect()
}

fn eventually(what: &str, mut condition: impl FnMut() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(
            began.elapsed() < Duration::from_secs(60),
            "timed out waiting for: {what}"
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}
