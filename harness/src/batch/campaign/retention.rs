//! Run retention: keeps the smallest run of each group of similar findings, and the first few undecided
//! runs. All other runs are deleted immediately, so that the disk does not fill up.

use super::document::{Campaign, run_path};
use crate::batch::child;
use results::Outcome;
use std::collections::HashSet;
use std::path::Path;

/// Number of kept runs with the verdict unknown or an error. A few show the cause, and all could fill the disk.
const UNDECIDED_MAX: usize = 5;

/// Removes the directories of the runs that are no longer needed from the document, and returns them. The
/// findings must be up to date.
pub fn take_obsolete(campaign: &mut Campaign) -> Vec<String> {
    let smallest: HashSet<u64> = campaign
        .findings
        .iter()
        .map(|finding| finding.smallest.seed)
        .collect();
    let (mut undecided, mut obsolete) = (0, Vec::new());
    for run in campaign.runs.iter_mut().filter(|run| run.directory.is_some()) {
        let mut is_needed = smallest.contains(&run.seed);
        if !is_needed && matches!(run.verdict, Outcome::Unknown | Outcome::Error) {
            undecided += 1;
            is_needed = undecided <= UNDECIDED_MAX;
        }
        obsolete.extend(run.directory.take_if(|_| !is_needed));
    }
    obsolete
}

/// Deletes the run in the directory `system/id` of a campaign.
pub fn delete(campaign_directory: &Path, directory: &str) {
    if let Some(path) = run_path(campaign_directory, directory) {
        child::remove_run(&path);
    }
}

#[cfg(test)]
mod tests {
    use super::super::document::tests::{campaign, run};
    use super::*;

    #[test]
    fn the_smallest_run_of_each_violation_and_a_few_undecided_ones_are_kept() {
        let root = tempfile::tempdir().unwrap();
        let mut campaign = campaign();
        let mut add = |index, verdict, violations: &[(&str, usize)]| {
            let mut row = run(&campaign, index, verdict, violations);
            let directory = format!("mydb/{index}");
            std::fs::create_dir_all(root.path().join(&directory)).unwrap();
            row.directory = Some(directory);
            campaign.runs.push(row);
            campaign.update_findings();
            for directory in take_obsolete(&mut campaign) {
                delete(root.path(), &directory);
            }
        };
        add(0, Outcome::Invalid, &[("stale", 4)]);
        add(1, Outcome::Invalid, &[("stale", 5)]);
        add(2, Outcome::Invalid, &[("stale", 2)]);
        add(3, Outcome::Invalid, &[("set.lost", 7)]);
        (4..12).for_each(|index| add(index, Outcome::Unknown, &[]));
        let is_kept = |index: &u64| root.path().join(format!("mydb/{index}")).exists();
        let kept: Vec<u64> = (0..12).filter(is_kept).collect();
        assert_eq!(kept, [2, 3, 4, 5, 6, 7, 8]);
        let named = campaign.runs.iter().filter(|run| run.directory.is_some());
        assert_eq!(named.map(|run| run.index).collect::<Vec<u64>>(), kept);
        let smallest = campaign
            .findings
            .iter()
            .map(|finding| finding.smallest.directory.as_deref());
        assert_eq!(
            smallest.collect::<Vec<_>>(),
            [Some("mydb/3"), Some("mydb/2")],
            "lost, stale"
        );
    }

    #[test]
    fn only_runs_of_the_campaign_are_deleted() {
        let root = tempfile::tempdir().unwrap();
        let (own, other) = (root.path().join("campaign"), root.path().join("other/run"));
        for path in [&own.join("mydb/1"), &other] {
            std::fs::create_dir_all(path).unwrap();
        }
        std::os::unix::fs::symlink("../other", own.join("link")).unwrap();
        for directory in [
            "",
            "link/run",
            ".",
            "mydb",
            "../other/run",
            "../other",
            other.to_str().unwrap(),
        ] {
            delete(&own, directory);
        }
        assert!(own.join("mydb/1").exists() && other.exists());
        delete(&own, "mydb/1");
        assert!(!own.join("mydb/1").exists());
    }
}
