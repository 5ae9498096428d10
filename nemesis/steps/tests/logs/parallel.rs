//! Searching and shrinking on several clusters. All data passes through JSON, as between processes.

use serde::Serialize;
use serde::de::DeserializeOwned;
use steps::{Clusters, FewerSteps, Search, Stepper, Trace, TrialResult};

use crate::cluster::Cluster;
use crate::raft::Raft;
use crate::run::options;
use crate::styles::{STYLES, Setup};

const CLUSTERS: usize = 8;

fn sent<T: Serialize + DeserializeOwned>(value: &T) -> T {
    serde_json::from_str(&serde_json::to_string(value).unwrap()).unwrap()
}

/// Plays batches of rounds that know nothing of each other, until a round is a violation.
fn search(setup: Setup, batches: usize) -> (Search, Cluster<Raft>) {
    let (mut search, mut cluster) = (Search::new(options(setup), 1), Cluster::new(setup, 1, i64::MAX));
    for _ in 0..batches {
        let mut forks = Vec::new();
        while forks.len() < CLUSTERS {
            match search.fork() {
                Some(fork) => forks.push(fork),
                None => search.run_round(&mut cluster).unwrap(),
            }
        }
        for fork in forks {
            search.join(&fork, &sent(&sent(&fork).play(&mut cluster)));
            if cluster.trace().is_violation {
                return (search, cluster);
            }
        }
    }
    (search, cluster)
}

#[test]
fn clusters_share_one_agenda_and_add_up_their_counts() {
    let report = search(STYLES[0], 3).0.report();
    // That rule has no plan, and only later sequences reach its situation.
    let are_all_played = report.plans_not_played.iter().all(|it| it == "forgotten-vote");
    assert!(are_all_played && report.plans_reached.len() > 12, "{report:?}");
    assert!(
        report.rounds > 3 * CLUSTERS && report.log.unwrap().leader_changes > 20,
        "{report:?}"
    );
}

/// Counts how often its clusters have to play, all at once.
struct Batches {
    cluster: Cluster<Raft>,
    size: usize,
    played: usize,
}

impl Clusters for Batches {
    fn count(&self) -> usize {
        self.size
    }

    fn play(&mut self, trials: Vec<FewerSteps>) -> Vec<TrialResult> {
        assert!(trials.len() <= self.size);
        self.played += 1;
        trials
            .iter()
            .map(|trial| sent(trial).play(&mut self.cluster).map(|it| sent(&it)))
            .collect()
    }
}

#[test]
fn several_clusters_shrink_as_far_as_one_in_a_third_of_the_time() {
    for bug in ["no-log-check", "figure-8"] {
        let [one, several] = [1, CLUSTERS].map(|size| {
            let mut cluster = search(STYLES[0].with(bug), 40).1;
            let found: Trace = cluster.trace().clone();
            cluster.is_repeating = true;
            let mut batches = Batches {
                cluster,
                size,
                played: 0,
            };
            let shrunk = steps::shrink(&found, &mut batches);
            assert!(shrunk.is_violation, "{bug}");
            (shrunk.steps.len(), batches.played)
        });
        assert!(
            several.0 <= one.0 + 4 && 3 * several.1 <= one.1,
            "{bug}: {one:?}, {several:?}"
        );
    }
}
