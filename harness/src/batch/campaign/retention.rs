//! Run retention: keeps the smallest run of each distinct violation or crash, and the first few undecided
//! runs. All other runs are deleted immediately, so that the disk does not fill up.

use super::document::Campaign;
use crate::batch::child;
use results::Outcome;
use std::collections::HashSet;
use std::path::{Component, Path};

/// Number of kept runs with the verdict unknown or an error.
const UNDECIDED_MAX: usize = 5;

/// Deletes the runs that are no longer needed from the campaign's directory. The findings must be
/// up to date.
pub fn delete_obsolete(campaign: &mut Campaign, campaign_directory: &Path) {
    let smallest: HashSet<u64> = campaign
        .findings
        .iter()
        .map(|finding| finding.smallest.seed)
        .collect();
    let mut undecided = 0;
    for run in campaign.runs.iter_mut().filter(|run| run.directory.is_some()) {
        let mut is_needed = smallest.contains(&run.seed);
        if !is_needed && matches!(run.verdict, Outcome::Unknown | Outcome::Error) {
            undecided += 1;
            is_needed = undecided <= UNDECIDED_MAX;
        }
        if !is_needed && let Some(directory) = run.directory.take() {
            delete(campaign_directory, &directory);
        }
    }
}

/// Deletes the run in the directory `system/id`. A resumed campaign may come from another machine, so its
/// file must not be able to name any other directory.
fn delete(campaign_directory: &Path, directory: &str) {
    let directory = Path::new(directory);
    let is_plain = directory
        .components()
        .all(|part| matches!(part, Component::Normal(_)));
    if is_plain && directory.components().count() == 2 {
        child::remove_run(&campaign_directory.join(directory));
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
            delete_obsolete(&mut campaign, root.path());
        };
        add(0, Outcome::Invalid, &[("stale", 4)]);
        add(1, Outcome::Invalid, &[("stale", 5)]);
        add(2, Outcome::Invalid, &[("stale", 2)]);
        add(3, Outcome::Invalid, &[("lost", 7)]);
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
        for directory in [
            "",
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
