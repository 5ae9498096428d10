//! The search on several clusters.

use steps::{Fork, Search, Stepper};

use crate::cluster::Cluster;
use crate::style::STYLES;

pub fn sent(fork: &Fork) -> Fork {
    serde_json::from_str(&serde_json::to_string(fork).unwrap()).unwrap()
}

#[test]
fn rounds_that_run_at_once_play_different_plans_and_a_lost_round_is_played_again() {
    for style in &STYLES[..3] {
        let mut cluster = Cluster::new(*style, None, 1);
        let mut search = Search::new(cluster.search_options(false), 1);
        assert!(search.fork().is_none(), "all rounds depend on the survey");
        (0..4).for_each(|_| search.run_round(&mut cluster).unwrap());
        let lost = search.fork().unwrap();
        search.join(&lost, &lost);
        for fork in [(); 20].map(|()| search.fork().unwrap()) {
            search.join(&fork, &sent(&sent(&fork).play(&mut cluster)));
            assert!(!cluster.trace().has_finding());
        }
        let report = search.report();
        assert!(
            report.rounds == 24 && report.plans_not_played.is_empty() && report.plans_reached.len() > 10,
            "{report:?}"
        );
    }
}
