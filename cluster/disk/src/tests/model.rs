//! Compares the volume with a model: random operations, followed by a power failure.
//!
//! The model knows the possible values of every byte, and which directory changes are durable. It works in
//! the opposite direction: the volume *undoes* changes, while the model *redoes* the durable changes on an
//! empty tree.
//!
//! Read next: `run` for the steps, `state` for the model.

mod run;
mod state;

use crate::journal::Id;
use crate::power::{LossDraw, LossPolicy};
use proptest::prelude::*;
use run::{FileAction, Run, steps};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Reads a directory tree. Files map to their content, and directories to `None`.
fn read_tree(dir: &Path) -> BTreeMap<PathBuf, Option<Vec<u8>>> {
    let mut found = BTreeMap::new();
    let mut pending = vec![dir.to_owned()];
    while let Some(at) = pending.pop() {
        for entry in std::fs::read_dir(at).unwrap() {
            let entry = entry.unwrap();
            let path = entry.path().strip_prefix(dir).unwrap().to_owned();
            if entry.file_type().unwrap().is_dir() {
                pending.push(entry.path());
                found.insert(path, None);
            } else {
                found.insert(path, Some(std::fs::read(entry.path()).unwrap()));
            }
        }
    }
    found
}

fn check(steps: &[FileAction], policy: LossPolicy, seed: u64) -> Result<(), TestCaseError> {
    let mut run = Run::new();
    let mut once_durable = BTreeSet::new();
    for step in steps {
        run.step(step);
        once_durable.extend(run.model.tree(0).into_values().flatten());
    }
    // Regardless of the detailed rules, a rename alone never loses a durable file.
    let durable: BTreeSet<Id> = run.model.tree(0).into_values().flatten().collect();
    for file in once_durable {
        prop_assert!(
            durable.contains(&file) || run.model.was_removed(file),
            "{file} was durable, and nobody removed it"
        );
    }
    let unsynced = run.model.changes.iter().filter(|(_, durable)| !durable).count();
    let lost = run
        .fixture
        .volume
        .lose_unsynced(&mut LossDraw::new(policy, seed, 0))
        .unwrap();
    let found = read_tree(&run.fixture.data());
    let names: Vec<&PathBuf> = found.keys().collect();
    let most_kept = if policy == LossPolicy::Everything {
        0
    } else {
        unsynced
    };
    let tree = (0..=most_kept)
        .map(|kept| run.model.tree(kept))
        .find(|tree| tree.keys().collect::<Vec<_>>() == names);
    let Some(_) = tree else {
        let durable = run.model.tree(0);
        return Err(TestCaseError::fail(format!(
            "found {names:?}, synced was {durable:?}"
        )));
    };
    // Several trees can have the same names. At least one of these trees must also match the contents.
    let fits = |tree: &BTreeMap<PathBuf, Option<Id>>| -> Result<(), String> {
        for (path, inode) in tree {
            let Some(inode) = inode else { continue };
            let content = found[path].as_ref().ok_or("a directory in the place of a file")?;
            let model = &run.model.files[inode];
            if policy == LossPolicy::Everything && content != &model.synced {
                return Err(format!("{path:?} is not as it was synced"));
            }
            model
                .allows(content)
                .map_err(|error| format!("{path:?}: {error}"))?;
        }
        Ok(())
    };
    let verdicts: Vec<Result<(), String>> = (0..=most_kept)
        .map(|kept| run.model.tree(kept))
        .filter(|tree| tree.keys().collect::<Vec<_>>() == names)
        .map(|tree| fits(&tree))
        .collect();
    prop_assert!(verdicts.iter().any(Result::is_ok), "{verdicts:?}");
    if !lost.anything() {
        prop_assert!(
            fits(&run.model.tree(unsynced)).is_ok(),
            "nothing lost, but not as it was"
        );
    }
    let removed = std::fs::read_dir(run.fixture.dir.path().join("removed"))
        .unwrap()
        .count();
    prop_assert_eq!(removed, 0, "nothing is left of what was removed");
    Ok(())
}

/// Found by the random test below: a file that is moved into a directory depends only on the directory's
/// current location, not on earlier locations.
#[test]
fn the_original_location_of_a_moved_directory_need_not_survive() {
    let steps = [
        FileAction::MakeDir(0, 2),
        FileAction::MakeDir(1, 0),
        FileAction::Remove(0, 0),
        FileAction::MakeDir(2, 2),
        FileAction::Create(0, 1),
        FileAction::Rename(2, 2, 0, 0),
        FileAction::Rename(0, 1, 3, 0),
        FileAction::SyncDir(0),
    ];
    check(&steps, LossPolicy::Everything, 0).unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    fn losing_everything_leaves_exactly_the_synced_state(steps in steps()) {
        check(&steps, LossPolicy::Everything, 0)?;
    }

    #[test]
    #[ignore = "needs a long run"]
    fn soak_a_random_loss_leaves_a_state_that_a_disk_could_hold(steps in steps(), seed in any::<u64>()) {
        check(&steps, LossPolicy::Random, seed)?;
    }
}
