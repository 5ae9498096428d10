//! Liveness checks of a decree: no correct style is accused, and an undeclared need for all acceptors is a stall.

use steps::{Finding, Search, StepFile, Stepper, replay};

use crate::cluster::Cluster;
use crate::style::{Bug, Gathering, Habit, STYLES, Style};

#[test]
#[ignore = "needs a long run"]
fn no_correct_style_stalls() {
    let seeds = std::env::var("SEEDS").map_or(1, |seeds| seeds.parse().unwrap());
    for (style, seed) in STYLES
        .into_iter()
        .flat_map(|style| (0..seeds).map(move |seed| (style, seed)))
    {
        let mut cluster = Cluster::new(style, None, seed);
        let mut search = Search::new(cluster.search_options(false), seed);
        for _ in 0..45 {
            search.run_round(&mut cluster).unwrap();
            let trace = cluster.trace();
            assert!(
                !trace.has_finding(),
                "{}, seed {seed}: {}",
                style.name,
                StepFile::from_trace(&steps::Trace {
                    liveness_check: None,
                    ..trace.sampled()
                })
                .to_json()
            );
        }
        let progress = search.report().progress.unwrap();
        assert!(
            progress.passed >= 6 && progress.undecided == 0,
            "{}: {progress:?}",
            style.name
        );
    }
}

#[test]
fn a_proposer_that_needs_every_acceptor_stalls_until_the_fix() {
    let (correct, faulty) = (
        STYLES[1],
        Style {
            gathering: Gathering::Unanimous,
            ..STYLES[1]
        },
    );
    let mut search = Search::new(Cluster::new(correct, None, 1).search_options(false), 1);
    let mut cluster = Cluster::new(faulty, None, 1);
    (0..3).for_each(|_| search.run_round(&mut cluster).unwrap());
    let file = StepFile::from_json(&StepFile::from_trace(cluster.trace()).to_json()).unwrap();
    for (style, finding) in [(faulty, Some(Finding::Stall)), (correct, None)] {
        let mut cluster = Cluster::new(style, None, 2);
        replay(&file, &mut cluster).unwrap();
        assert_eq!(cluster.trace().finding(), finding);
    }
}

#[test]
fn a_known_stall_is_no_finding_and_hides_neither_another_stall_nor_a_wrong_answer() {
    let faulty = Style {
        gathering: Gathering::Unanimous,
        ..STYLES[1]
    };
    let mut search = Search::new(Cluster::new(STYLES[1], None, 1).search_options(false), 1);
    let (mut cluster, mut stalls) = (Cluster::new(faulty, None, 1), 0);
    for _ in 0..60 {
        search.run_round(&mut cluster).unwrap();
        if cluster.trace().has_finding() {
            assert!(search.new_symptom(cluster.trace()).is_some());
            search.add_known_stall(cluster.trace());
            assert_eq!(search.new_symptom(cluster.trace()), None);
            stalls += 1;
        }
    }
    assert!((1..=2).contains(&stalls), "{stalls}");
    // These nodes get stuck in another exchange.
    let mut other = Cluster::new(
        Style {
            habits: &[Habit::Pings],
            ..faulty
        },
        None,
        1,
    );
    assert!(
        (0..200).any(|_| search.run_round(&mut other).is_ok() && search.new_symptom(other.trace()).is_some())
    );
    cluster.bug = Some(Bug::OwnValue);
    assert!((0..10).any(|_| search.run_round(&mut cluster).is_ok() && cluster.trace().is_violation));
}
