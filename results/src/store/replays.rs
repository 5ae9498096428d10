//! `replays.jsonl`, which has one line for each replay of a run.

use super::{RunDir, StoreError};
use crate::document::Replay;

/// The file in the original run's directory.
const FILE: &str = "replays.jsonl";
/// Maximum file size to read, enough for tens of thousands of replays.
const BYTES_MAX: u64 = 8 << 20;

impl RunDir {
    /// The step file that repeats the run. `None` if the run's timed faults repeat it.
    pub fn step_file(&self) -> Option<std::path::PathBuf> {
        let file = self.file(super::STEPS_FILE);
        (file.is_file()
            && self
                .results()
                .is_none_or(|results| results.is_repeated_by_steps()))
        .then_some(file)
    }

    /// Reads the results of the replays of this run, in order. Invalid lines, such as a truncated
    /// one, are skipped.
    pub fn replays(&self) -> Vec<Replay> {
        crate::files::json_lines(&self.file(FILE), BYTES_MAX).collect()
    }

    /// Adds the result of a replay of this run.
    pub fn add_replay(&self, replay: &Replay) -> Result<(), StoreError> {
        self.append(FILE, replay)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncated_line_is_skipped() {
        let directory = tempfile::tempdir().unwrap();
        let run = RunDir::at(directory.path());
        assert_eq!(run.replays(), []);
        let one = Replay::new(None);
        run.add_replay(&one).unwrap();
        run.append("replays.jsonl", b"{\"run\":\"2026\n").unwrap();
        run.add_replay(&one).unwrap();
        assert_eq!(run.replays(), [one.clone(), one]);
    }
}
