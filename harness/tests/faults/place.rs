//! Test fixtures: a temporary directory for each test, runs in it, and access to their results.

use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

pub const HARNESS: &str = env!("CARGO_BIN_EXE_harness");

/// A temporary directory with a store in it.
pub struct Place {
    directory: tempfile::TempDir,
}

impl Drop for Place {
    fn drop(&mut self) {
        test_support::keep_if_failed(self.directory.path());
    }
}

impl Place {
    pub fn new() -> Place {
        Place {
            directory: tempfile::tempdir().unwrap(),
        }
    }

    /// A directory in `/dev/shm`, which nodes with simulated clocks replace with a private mount.
    pub fn in_shared_memory() -> Place {
        Place {
            directory: tempfile::tempdir_in("/dev/shm").unwrap(),
        }
    }

    /// Writes a file and returns its path.
    pub fn write(&self, name: &str, text: &str) -> String {
        let path = self.directory.path().join(name);
        fs::write(&path, text).unwrap();
        path.display().to_string()
    }

    pub fn store(&self) -> PathBuf {
        self.directory.path().join("store")
    }

    /// Runs `harness test` with these arguments to completion.
    pub fn output(&self, arguments: &[&str]) -> Output {
        let mut command = Command::new(HARNESS);
        test_support::isolate(&mut command)
            .arg("test")
            .args(arguments)
            .arg("--store")
            .arg(self.store());
        test_support::omit_search(&mut command);
        let output = command.stdin(Stdio::null()).output().unwrap();
        test_support::assert_no_command_hung();
        output
    }

    /// Like `output`, but the run must store results.
    pub fn run(&self, arguments: &[&str]) -> Run {
        let output = self.output(arguments);
        let text = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it).into_owned());
        let text = text.concat();
        let directory = fs::canonicalize(self.store().join("latest"))
            .unwrap_or_else(|error| panic!("{arguments:?} left no run: {error}\n{text}"));
        let results = fs::read(directory.join("results.json")).unwrap();
        Run {
            code: output.status.code(),
            results: serde_json::from_slice(&results).unwrap(),
            text,
            directory,
        }
    }

    /// A run with exactly these faults.
    pub fn run_schedule(&self, faults: &Value, arguments: &[&str]) -> Run {
        let file = self.write("faults.json", &json!({ "faults": faults }).to_string());
        self.run(&[&["--schedule", &file], arguments].concat())
    }
}

/// A finished run.
pub struct Run {
    pub code: Option<i32>,
    pub results: Value,
    /// The run's stdout and stderr.
    pub text: String,
    pub directory: PathBuf,
}

impl Run {
    /// Checks that the checker found the history valid. A short run on a busy machine may fail the evidence
    /// rules.
    #[track_caller]
    pub fn assert_no_violation(&self) {
        assert_eq!(self.results["checks"][0]["verdict"], "valid", "{}", self.text);
        assert_eq!(
            self.results["crashes"].as_array().map_or(0, Vec::len),
            0,
            "{}",
            self.text
        );
    }

    /// The faults of `results.json`.
    pub fn faults(&self) -> &[Value] {
        self.results["faults"].as_array().unwrap()
    }

    /// The fault with this ID.
    pub fn fault(&self, id: u64) -> &Value {
        let found = self.faults().iter().find(|fault| fault["id"] == id);
        found.unwrap_or_else(|| panic!("no fault {id}:\n{}", self.text))
    }

    /// The evidence of a fault, joined into one string.
    pub fn evidence(fault: &Value) -> String {
        let texts = fault["evidence"].as_array().unwrap().iter();
        texts
            .map(|text| text.as_str().unwrap())
            .collect::<Vec<_>>()
            .join("; ")
    }

    /// Whether an evidence rule is satisfied, and its description.
    pub fn rule(&self, name: &str) -> (bool, String) {
        let rules = self.results["coverage"]["evidence"].as_array().unwrap();
        let rule = rules.iter().find(|rule| rule["rule"] == name);
        let rule = rule.unwrap_or_else(|| panic!("no rule {name}:\n{}", self.text));
        (rule["ok"] == true, rule["value"].as_str().unwrap().to_owned())
    }

    /// When the main phase began, in seconds.
    pub fn main_phase_s(&self) -> f64 {
        let phases = self.results["phases"].as_array().unwrap();
        let run = phases.iter().find(|phase| phase["name"] == "run").unwrap();
        run["start_s"].as_f64().unwrap()
    }

    /// The steps of faults in the history, in their order.
    pub fn steps(&self) -> Vec<Value> {
        let history = fs::read_to_string(self.directory.join("history.jsonl")).unwrap();
        let lines = history
            .lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap());
        let steps = lines.filter(|line| line["process"] == "nemesis");
        steps.map(|mut line| line["value"].take()).collect()
    }

    /// A file of the run's directory.
    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.directory.join(name)).unwrap()
    }
}
