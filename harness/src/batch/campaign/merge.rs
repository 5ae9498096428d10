//! Merges the shards of a campaign that ran on several machines.

use super::copy::copy_run;
use super::document::Campaign;
use super::{page, retention};
use crate::plan::shard::Shard;
use anyhow::{Context, Result, bail, ensure};
use results::text::listed;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// Merges the shards. A run that occurs in several shards counts once.
pub fn merge(parts: Vec<Campaign>) -> Result<Campaign> {
    let missing = missing_parts(&parts)?;
    let mut parts = parts.into_iter();
    let mut merged = parts.next().context("there are no parts to merge")?;
    for part in parts {
        ensure!(
            part.has_same_runs(&merged),
            "{} and {} are not parts of the same campaign: they differ in --seed, or in systems, workloads and faults",
            merged.id,
            part.id
        );
        let known: HashSet<u64> = merged.runs.iter().map(|run| run.index).collect();
        let new_runs = part.runs.into_iter().filter(|run| !known.contains(&run.index));
        merged.runs.extend(new_runs);
        merged.disk_steps.add(part.disk_steps);
        merged.took_s += part.took_s;
        merged.complete &= part.complete;
        merged.remarks.extend(part.remarks);
    }
    merged.shard = None;
    merged.complete &= missing.is_none();
    merged.remarks.extend(missing);
    merged.update_findings();
    Ok(merged)
}

/// Stores a merged campaign like any other, with its report and copies of the kept runs. The runs must have
/// been [located](Campaign::locate_runs), and are located in `directory` afterwards.
pub fn store(merged: &mut Campaign, directory: &Path) -> Result<()> {
    let shown = directory.display();
    std::fs::create_dir_all(directory).with_context(|| format!("cannot create {shown}"))?;
    let mut entries = std::fs::read_dir(directory).with_context(|| format!("cannot read {shown}"))?;
    ensure!(
        entries.next().is_none(),
        "--merge-into {shown}: the directory is not empty; name a new one"
    );
    // The shards keep their own copies.
    retention::take_obsolete(merged);
    for path in merged.runs.iter_mut().filter_map(|run| run.directory.as_mut()) {
        let from = PathBuf::from(&*path);
        // A located path ends with `system/id`.
        let name: PathBuf = from.iter().skip(from.iter().count() - 2).collect();
        copy_run(&from, &directory.join(&name))?;
        *path = name.display().to_string();
    }
    if let Some(name) = directory.file_name() {
        merged.id = name.to_string_lossy().into_owned();
    }
    merged.update_findings();
    page::save(merged, directory)?;
    merged.locate_runs(directory);
    Ok(())
}

/// A remark that lists the missing shards, for example after a failed CI job.
fn missing_parts(parts: &[Campaign]) -> Result<Option<String>> {
    let shards: Vec<Shard> = parts.iter().filter_map(|part| part.shard).collect();
    // An unsharded campaign has all runs.
    let Some(first) = shards.first().filter(|_| shards.len() == parts.len()) else {
        return Ok(None);
    };
    if let Some(other) = shards.iter().find(|shard| shard.parts != first.parts) {
        bail!("{first} and {other} have different totals; merge only parts of the same campaign");
    }
    let is_missing = |part: &u32| shards.iter().all(|shard| shard.part != *part);
    let missing: Vec<String> = (1..=first.parts)
        .filter(is_missing)
        .map(|part| part.to_string())
        .collect();
    let (noun, verb) = match missing.len() {
        0 => return Ok(None),
        1 => ("Part", "is"),
        _ => ("Parts", "are"),
    };
    Ok(Some(format!(
        "{noun} {} of {} {verb} missing.",
        listed(&missing, "and"),
        first.parts
    )))
}

#[cfg(test)]
mod tests {
    use super::super::document::tests::{campaign, run};
    use super::*;
    use results::Outcome;

    /// A finished shard with the same violation in every run.
    fn part(part: u32, parts: u32) -> Campaign {
        let mut campaign = campaign();
        campaign.shard = Some(Shard { part, parts });
        let rows = campaign.pending().map(|index| {
            let operations = 20 - index as usize;
            run(&campaign, index, Outcome::Invalid, &[("stale", operations)])
        });
        campaign.runs = rows.collect();
        campaign.complete = true;
        campaign
    }

    #[test]
    fn all_parts_together_are_the_whole_campaign() {
        let merged = merge(vec![part(2, 3), part(1, 3), part(3, 3), part(1, 3)]).unwrap();
        let mut indexes: Vec<u64> = merged.runs.iter().map(|run| run.index).collect();
        indexes.sort_unstable();
        assert_eq!(indexes, (0..12).collect::<Vec<u64>>(), "each run once");
        assert_eq!((merged.complete, merged.remarks.len()), (true, 0));
        assert_eq!(merged.findings.len(), 1);
        let finding = &merged.findings[0];
        assert_eq!((finding.invalid, finding.runs), (12, 12));
        assert_eq!(finding.smallest.operations, Some(9), "the smallest of all parts");
    }

    #[test]
    fn missing_parts_are_named() {
        let merged = merge(vec![part(2, 4), part(4, 4)]).unwrap();
        assert_eq!(merged.remarks, ["Parts 1 and 3 of 4 are missing."]);
        assert!(!merged.complete);
    }

    #[test]
    fn parts_of_different_campaigns_are_refused() {
        let mut other = part(2, 2);
        other.seed += 1;
        let refused = |parts| merge(parts).unwrap_err().to_string();
        assert!(refused(vec![part(1, 2), other]).contains("not parts of the same campaign"));
        let mut other = part(2, 2);
        other.combinations.pop();
        assert!(refused(vec![part(1, 2), other]).contains("not parts of the same campaign"));
        assert!(refused(vec![part(1, 2), part(2, 3)]).contains("1/2 and 2/3"));
        assert!(refused(Vec::new()).contains("no parts"));
    }
}
