//! A power failure leaves only states that a Linux file system can leave, and it does leave the states that
//! `docs/reference/power-failures.md` lists.
//!
//! A model that shares no code with the disk decides whether a state follows the rules. The first command
//! compares the disk with this model after random writes, truncations, punched holes, syncs and failed syncs. The
//! second cuts the power at the crash points of LMDB, and of SQLite in the journal modes
//! `DELETE`, `TRUNCATE`, `PERSIST` and `WAL`:
//!
//! ```text
//! DISK_SEEDS=50000 cargo test -p disk states
//! POWER_FAILURES=200 cargo test --workspace --test world -- --ignored databases
//! ```
//!
//! All states must be allowed, and each database must keep its integrity and every reported commit, with `"journaled"`
//! and with `"posix"`. SQLite runs with `synchronous=FULL`, and with `EXTRA` in `DELETE` mode, where `FULL` can
//! roll the last commit back.
//!
//! Read next: `model` for the allowed states.

mod model;

use super::*;
use DirectorySync::{Journaled, Posix};
use model::{Call, Model, State};
use nix::fcntl::FallocateFlags;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeSet;

/// Makes calls on files with this synced content, cuts the power, and returns what is left.
fn crash(synced: &[Vec<u8>], calls: &[Call], directories: DirectorySync, mut draw: LossDraw) -> State {
    let dir = tempfile::tempdir().unwrap();
    let volume = volume(dir.path(), UndoLimits::default(), directories);
    let fixture = Fixture { dir, volume };
    let volume = &fixture.volume;
    let create = |(number, content): (usize, &Vec<u8>)| {
        let id = fixture.file(ROOT, &number.to_string(), content);
        volume.sync(id, false).unwrap();
        id
    };
    let ids: Vec<Id> = synced.iter().enumerate().map(create).collect();
    volume.sync_dir(ROOT).unwrap();
    let mut created = 0;
    for call in calls {
        match call.clone() {
            Call::Write(file, range, byte) => {
                let written = volume.write(ids[file], range.start as u64, &vec![byte; range.len()]);
                assert_eq!(written, Ok(range.len()));
            }
            Call::Truncate(file, size) => {
                let size = Attributes {
                    size: Some(size as u64),
                    ..Attributes::default()
                };
                volume.set_attributes(ids[file], &size).unwrap();
            }
            Call::Punch(file, range) => {
                let mode = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
                volume
                    .allocate(ids[file], mode, range.start as u64, range.len() as u64)
                    .unwrap();
            }
            Call::Sync(file) => volume.sync(ids[file], true).unwrap(),
            Call::FailedSync(file) => volume.drop_unsynced_content(ids[file]).unwrap(),
            Call::Create => {
                fixture.file(ROOT, &format!("new-{created}"), b"");
                created += 1;
            }
            Call::SyncDirectory => volume.sync_dir(ROOT).unwrap(),
        }
    }
    volume.lose_unsynced(&mut draw).unwrap();
    let read = |number: usize| std::fs::read(fixture.data().join(number.to_string())).unwrap();
    State {
        files: (0..synced.len()).map(read).collect(),
        created: std::fs::read_dir(fixture.data()).unwrap().count() - synced.len(),
    }
}

fn model(synced: &[Vec<u8>], calls: &[Call], directories: DirectorySync) -> Model {
    let mut model = Model::new(synced, directories == Journaled);
    calls.iter().for_each(|call| model.call(call));
    model
}

/// Offsets cluster around a few boundaries of sectors and pages, so that calls interfere.
fn random_offset(random: &mut ChaCha8Rng) -> usize {
    let boundary = [0, 0, 512, 1024, 3584, 4096, 4608, 8192][random.random_range(0..8)];
    boundary + [0, 0, 1, 100, 300, 511][random.random_range(0..6)]
}

fn random_call(random: &mut ChaCha8Rng, byte: u8) -> Call {
    let (file, start) = (usize::from(random.random_ratio(1, 4)), random_offset(random));
    let range = start..start + [1, 50, 512, 700, 4096, 6000][random.random_range(0..6)];
    match random.random_range(0..20) {
        0..10 => Call::Write(file, range, byte),
        10..13 => Call::Truncate(file, start),
        13 => Call::Punch(file, range),
        14 | 15 => Call::Sync(file),
        16 => Call::FailedSync(file),
        17 | 18 => Call::Create,
        _ => Call::SyncDirectory,
    }
}

/// Set `DISK_SEEDS=100000` to try more seeds.
#[test]
fn random_calls_leave_only_states_that_the_model_allows() {
    let seeds = std::env::var("DISK_SEEDS").map_or(1500, |count| count.parse().unwrap());
    for seed in 0..seeds {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let synced = [vec![255; random_offset(random)], vec![254; random_offset(random)]];
        let calls: Vec<Call> = (1..random.random_range(2..16))
            .map(|byte| random_call(random, byte))
            .collect();
        let directories = if random.random() { Journaled } else { Posix };
        let policy = if random.random_ratio(1, 8) {
            LossPolicy::Everything
        } else {
            LossPolicy::Random
        };
        let found = crash(&synced, &calls, directories, LossDraw::new(policy, seed, 0));
        assert!(
            model(&synced, &calls, directories).allows(&found),
            "seed {seed}, {directories:?}, sizes {:?}: {calls:?} left {}",
            synced.each_ref().map(Vec::len),
            describe(&found)
        );
    }
}

/// A state as text: `2*512 0*100 | 1*5 +1` has two files and one created file. `2*512` is 512 bytes of value 2.
fn describe(state: &State) -> String {
    let runs = |file: &Vec<u8>| {
        let runs = file
            .chunk_by(u8::eq)
            .map(|run| format!("{}*{}", run[0], run.len()));
        runs.collect::<Vec<_>>().join(" ")
    };
    let files = state.files.iter().map(runs).collect::<Vec<_>>().join(" | ");
    format!("{files} +{}", state.created).trim().to_owned()
}

/// Asserts the exact set of states that power failures leave, given the size of a synced file of ones.
#[track_caller]
fn assert_states(size: usize, calls: &[Call], directories: DirectorySync, expected: &[&str]) {
    let synced = [vec![1; size]];
    let model = model(&synced, calls, directories);
    let crash = |seed| {
        crash(
            &synced,
            calls,
            directories,
            LossDraw::new(LossPolicy::Random, seed, 0),
        )
    };
    let states: BTreeSet<State> = (0..200).map(crash).collect();
    let found: BTreeSet<String> = states.iter().map(describe).collect();
    assert_eq!(found, expected.iter().map(ToString::to_string).collect());
    assert!(states.iter().all(|state| model.allows(state)));
}

#[test]
fn a_sector_survives_as_it_was_at_one_moment() {
    // A slot, and then the selector that points to it.
    let calls = [Call::Write(0, 64..96, 2), Call::Write(0, 0..1, 3)];
    let expected = ["1*512 +0", "1*64 2*32 1*416 +0", "3*1 1*63 2*32 1*416 +0"];
    assert_states(512, &calls, Journaled, &expected);
}

#[test]
fn a_write_is_torn_between_sectors_in_either_order() {
    let expected = ["1*1024 +0", "2*512 1*512 +0", "1*512 2*512 +0", "2*1024 +0"];
    assert_states(1024, &[Call::Write(0, 0..1024, 2)], Journaled, &expected);
}

#[test]
fn a_truncation_survives_completely_or_not_at_all() {
    for directories in [Journaled, Posix] {
        assert_states(2560, &[Call::Truncate(0, 0)], directories, &["1*2560 +0", "+0"]);
        assert_states(
            9000,
            &[Call::Truncate(0, 700)],
            directories,
            &["1*9000 +0", "1*700 +0"],
        );
    }
}

#[test]
fn a_punched_hole_survives_completely_or_not_at_all() {
    assert_states(
        8192,
        &[Call::Punch(0, 0..8192)],
        Posix,
        &["1*8192 +0", "0*8192 +0"],
    );
}

#[test]
fn data_from_before_and_after_a_truncation_is_never_mixed() {
    let calls = [Call::Truncate(0, 0), Call::Write(0, 0..600, 2)];
    let expected = [
        "1*2000 +0",
        "+0",
        "0*600 +0",
        "2*512 0*88 +0",
        "0*512 2*88 +0",
        "2*600 +0",
    ];
    assert_states(2000, &calls, Posix, &expected);
}

#[test]
fn an_append_may_leave_zeros_or_end_at_a_block_boundary() {
    let expected = [
        "1*4000 +0",
        "1*4000 2*96 +0",
        "1*4000 2*200 +0",
        "1*4000 0*200 +0",
        "1*4000 2*96 0*104 +0",
        "1*4000 0*96 2*104 +0",
    ];
    assert_states(4000, &[Call::Write(0, 4000..4200, 2)], Journaled, &expected);
}

#[test]
fn a_single_journal_orders_truncations_and_directory_changes() {
    let calls = [Call::Create, Call::Truncate(0, 0), Call::Create];
    assert_states(9, &calls, Journaled, &["1*9 +0", "1*9 +1", "+1", "+2"]);
    assert_states(
        9,
        &calls,
        Posix,
        &["1*9 +0", "1*9 +1", "1*9 +2", "+0", "+1", "+2"],
    );
}

#[test]
fn a_commit_of_the_journal_makes_the_truncations_of_all_files_durable() {
    let calls = [Call::Truncate(0, 0), Call::Create, Call::SyncDirectory];
    assert_states(9, &calls, Journaled, &["+1"]);
}

#[test]
fn only_an_overwrite_overtakes_a_single_journal() {
    let overwrite = [Call::Create, Call::Write(0, 0..9, 2)];
    assert_states(
        9,
        &overwrite,
        Journaled,
        &["1*9 +0", "1*9 +1", "2*9 +0", "2*9 +1"],
    );
    let append = [Call::Create, Call::Write(0, 9..10, 2)];
    assert_states(
        9,
        &append,
        Journaled,
        &["1*9 +0", "1*9 +1", "1*9 0*1 +1", "1*9 2*1 +1"],
    );
}

#[test]
fn the_model_rejects_impossible_states() {
    let is_allowed = |calls: &[Call], runs: &[(u8, usize)], created| {
        let file = runs
            .iter()
            .flat_map(|(byte, count)| vec![*byte; *count])
            .collect();
        model(&[vec![1; 1024]], calls, Journaled).allows(&State {
            files: vec![file],
            created,
        })
    };
    let (first, second) = (Call::Write(0, 1..2, 2), Call::Write(0, 0..1, 3));
    assert!(!is_allowed(&[first.clone(), second], &[(3, 1), (1, 1023)], 0));
    assert!(!is_allowed(&[first, Call::Sync(0)], &[(1, 1024)], 0));
    let rewrite = [Call::Truncate(0, 0), Call::Write(0, 0..1024, 2)];
    assert!(is_allowed(&rewrite, &[(2, 512), (0, 512)], 0));
    assert!(!is_allowed(&rewrite, &[(1, 512), (0, 512)], 0));
    assert!(!is_allowed(&rewrite, &[(2, 512), (1, 512)], 0));
    assert!(!is_allowed(&rewrite, &[(2, 512)], 0));
    assert!(!is_allowed(&[Call::Create, Call::Truncate(0, 0)], &[], 0));
    assert!(!is_allowed(
        &[Call::Truncate(0, 0), Call::Create],
        &[(1, 1024)],
        1
    ));
}
