//! Run retention: keeps the quickest run that found each bug, and every run with an unexpected result. All
//! other runs are deleted immediately, so that the disk does not fill up.

use super::document::{Quickest, RunRow, Scorecard};
use results::Outcome;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A run in the scorecard, with its directory.
#[derive(Debug)]
struct StoredRun {
    /// Index in [`Scorecard::runs`].
    index: usize,
    directory: PathBuf,
}

/// The quickest run of each bug so far.
#[derive(Debug, Default)]
pub struct Retention {
    quickest: BTreeMap<String, StoredRun>,
}

impl Retention {
    /// Adds a run to the scorecard, and deletes the run that is no longer needed: either this run or the
    /// previous quickest. `directory` contains all files of the run.
    pub fn add(&mut self, scorecard: &mut Scorecard, mut run: RunRow, directory: &Path) {
        let stored = StoredRun {
            index: scorecard.runs.len(),
            directory: directory.to_owned(),
        };
        let obsolete = match (&run.bug, run.verdict) {
            (Some(bug), _) if run.found => {
                if self.is_quicker(scorecard, bug, &run) {
                    set_quickest(scorecard, bug, &run);
                    self.quickest.insert(bug.clone(), stored)
                } else {
                    Some(stored)
                }
            }
            (Some(_), Outcome::Valid | Outcome::Unknown) | (None, Outcome::Valid) => Some(stored),
            (_, Outcome::Error) | (None, _) | (Some(_), Outcome::Invalid) => {
                run.directory
                    .get_or_insert_with(|| directory.display().to_string());
                None
            }
        };
        scorecard.runs.push(run);
        if let Some(StoredRun { index, directory }) = obsolete {
            remove_run(&directory);
            scorecard.runs[index].directory = None;
        }
        scorecard.update_scores();
    }

    fn is_quicker(&self, scorecard: &Scorecard, bug: &str, run: &RunRow) -> bool {
        let time = |run: &RunRow| run.time_s.unwrap_or(f64::INFINITY);
        self.quickest
            .get(bug)
            .is_none_or(|quickest| time(run) < time(&scorecard.runs[quickest.index]))
    }
}

fn set_quickest(scorecard: &mut Scorecard, bug: &str, run: &RunRow) {
    let row = scorecard.bugs.iter_mut().find(|row| row.name == bug);
    if let (Some(row), Some(time_s), Some(directory)) = (row, run.time_s, &run.directory) {
        row.quickest = Some(Quickest {
            schedule: run.schedule.clone(),
            seed: run.seed,
            time_s,
            directory: directory.clone(),
        });
    }
}

/// Deletes the directory of a run, and the directory of its bug if that becomes empty. A leftover run only takes up
/// space, so errors are ignored.
pub fn remove_run(directory: &Path) {
    let _ = std::fs::remove_dir_all(directory);
    let _ = directory.parent().map(std::fs::remove_dir);
}

#[cfg(test)]
mod tests {
    use super::super::document::tests::{empty, run};
    use super::*;

    /// Adds a run with a new directory below `root`. Returns the directory.
    fn add(retention: &mut Retention, scorecard: &mut Scorecard, mut row: RunRow, root: &Path) -> PathBuf {
        let directory = root
            .join(row.bug.as_deref().unwrap_or("correct"))
            .join(row.seed.to_string());
        std::fs::create_dir_all(&directory).unwrap();
        row.directory = Some(directory.display().to_string());
        retention.add(scorecard, row, &directory);
        directory
    }

    #[test]
    fn only_the_quickest_run_that_found_a_bug_is_kept() {
        let (mut retention, mut scorecard) = (Retention::default(), empty(&["a"]));
        let root = tempfile::tempdir().unwrap();
        let mut directories = Vec::new();
        for (seed, time_s) in [(1, 3.0), (2, 1.0), (3, 2.0)] {
            directories.push(add(
                &mut retention,
                &mut scorecard,
                run(Some("a"), seed, Some(time_s)),
                root.path(),
            ));
        }
        assert_eq!(
            directories
                .iter()
                .map(|directory| directory.exists())
                .collect::<Vec<_>>(),
            [false, true, false]
        );
        let kept: Vec<bool> = scorecard.runs.iter().map(|run| run.directory.is_some()).collect();
        assert_eq!(kept, [false, true, false]);
        assert_eq!(
            scorecard.bugs[0]
                .quickest
                .as_ref()
                .map(|run| (run.seed, run.time_s)),
            Some((2, 1.0))
        );
    }

    #[test]
    fn runs_with_an_unexpected_result_are_kept() {
        let (mut retention, mut scorecard) = (Retention::default(), empty(&["a"]));
        let root = tempfile::tempdir().unwrap();
        let clean = add(&mut retention, &mut scorecard, run(None, 1, None), root.path());
        let bad = add(
            &mut retention,
            &mut scorecard,
            run(None, 2, Some(4.0)),
            root.path(),
        );
        let mut broken = run(Some("a"), 3, None);
        broken.verdict = Outcome::Error;
        let error = add(&mut retention, &mut scorecard, broken, root.path());
        let missed = add(
            &mut retention,
            &mut scorecard,
            run(Some("a"), 4, None),
            root.path(),
        );
        assert_eq!(
            [&clean, &bad, &error, &missed].map(|directory| directory.exists()),
            [false, true, true, false]
        );
    }
}
