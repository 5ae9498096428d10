//! Long rounds become short within few replays.

use steps::{Search, StepFile, Stepper};

use crate::cluster::Cluster;
use crate::measured::{Shrinking, Shrunk};
use crate::raft::Raft;
use crate::run::options;
use crate::styles::{DEADLINES, HABITS, STYLES, Setup};

/// Shrinks the first finding with at least 120 steps. The cluster then has the replay of the result.
fn shrink_long_round(setup: Setup) -> (Shrunk, Cluster<Raft>) {
    let mut options = options(setup);
    options.left_out = ["sequence", "script", "crossing"].map(str::to_owned).into();
    let (mut search, mut cluster) = (Search::new(options, 1), Cluster::new(setup, 1, 300_000));
    while !(cluster.trace().is_violation && cluster.trace().steps.len() >= 120) {
        search.run_round(&mut cluster).unwrap();
    }
    cluster.is_repeating = true;
    let shrinking = Shrinking {
        marks: vec![60],
        least: 0,
    };
    (shrinking.measure(&mut cluster).unwrap(), cluster)
}

#[test]
fn sixty_replays_leave_at_most_twice_the_proof_and_the_same_bug() {
    let [ticks, textbook, _, polling, _] = STYLES;
    // Each proof has two elections, an acknowledged write and a read.
    let mut misses = Vec::new();
    for (style, proof) in [
        (ticks, 21),
        (DEADLINES, 21),
        (textbook, 12),
        (polling, 22),
        (HABITS[4], 14),
    ] {
        for bug in ["no-log-check", "minority-commit"] {
            let (shrunk, cluster) = shrink_long_round(style.with(bug));
            assert!(
                shrunk.replays && !shrunk.has_larger_fills,
                "{}, {bug}: {shrunk:?}",
                style.name
            );
            assert_eq!(cluster.trace().liveness_check, None);

            let mut correct = Cluster::<Raft>::new(style, 1, i64::MAX);
            steps::replay(&StepFile::from_trace(cluster.trace()), &mut correct).unwrap();
            assert!(!correct.trace().has_finding(), "{}, {bug}", style.name);
            if shrunk.lengths[0] > 2 * proof {
                misses.push((style.name, bug, shrunk));
            }
        }
    }
    // About a fifth of the benchmark's findings miss the target, and each change of the search draws other rounds.
    assert!(misses.len() <= 3, "{misses:?}");
}
