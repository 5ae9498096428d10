//! Coverage depends on the trace alone, and tells the situation of each rule from a similar situation.

use std::collections::BTreeSet;

use steps::{Options, Search, Sequence, StepFile, Stepper};

use crate::cluster::{Cluster, Replica};
use crate::multi_paxos::MultiPaxos;
use crate::raft::Raft;
use crate::run::options;
use crate::styles::{CALLS_IN_TURN, HABITS, Habit, OPERATED, PRINTS, STYLES, Setup, Transport};

/// Datagrams outlive a restart of their receiver.
const DATAGRAMS: Setup = Setup {
    transport: Transport::Datagrams,
    ..STYLES[1]
};

/// A search that has played its surveys.
fn recognise(setup: Setup) -> (Search, Cluster<Raft>) {
    let mut cluster = Cluster::new(setup, 1, i64::MAX);
    cluster.options = Options {
        may_retry: true,
        ..options(setup)
    };
    let mut search = Search::new(cluster.options.clone(), 1);
    (0..2).for_each(|_| search.run_round(&mut cluster).unwrap());
    (search, cluster)
}

#[test]
fn each_rule_counts_its_situation_and_not_a_similar_one() {
    let text = include_str!("rules.txt");
    let rows = Vec::from_iter(text.lines().filter(|it| !it.is_empty() && !it.starts_with('#')));
    let mut wrong = Vec::new();
    let mut names = BTreeSet::new();
    for row in rows.chunks(3) {
        let (rule, system) = row[0].split_once(": ").unwrap();
        let (mut search, mut cluster) = recognise(match system {
            "textbook" => DATAGRAMS,
            "five" => Setup {
                nodes: 5,
                ..DATAGRAMS
            },
            "operated" => Setup {
                habit: Habit::Prints,
                ..OPERATED
            },
            _ => panic!("{system}"),
        });
        for (line, sign) in row[1..].iter().zip(["+ ", "- "]) {
            let sequence = &Sequence::parse_list(line.strip_prefix(sign).unwrap()).unwrap()[0];
            // Verbs make random choices, so one play may miss its situation. No play may count by mistake.
            let plays = (0..3).map(|_| {
                assert!(search.run_sequence(&mut cluster, sequence).unwrap(), "{line}");
                search.exercised_rules(cluster.trace()).contains(&rule)
            });
            let counted = plays.filter(|&counts| counts).count();
            wrong.extend(((counted > 0) != (sign == "+ ")).then(|| format!("{rule}: {line}: {counted}")));
        }
        names.insert(rule.to_owned());
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let all = recognise(STYLES[1])
        .0
        .coverage()
        .into_iter()
        .filter_map(|it| it.plan);
    assert_eq!(names, all.collect());
}

#[test]
fn an_election_counts_alike_whichever_moves_have_won_it() {
    let [by_election, by_messages] =
        ["elect b c", "timer b, exchange b c, timer b, exchange b c"].map(|election| {
            let (mut search, mut cluster) = recognise(STYLES[1]);
            let text = format!("elect a c, write a, {election}, commit b c, succeed a c");
            search
                .run_sequence(&mut cluster, &Sequence::parse_list(&text).unwrap()[0])
                .unwrap();
            search.exercised_rules(cluster.trace())
        });
    assert!(by_election.contains(&"longer-log"), "{by_election:?}");
    assert_eq!(by_election, by_messages);
}

fn assert_replays_count_alike<R: Replica>(setup: Setup) {
    let mut cluster = Cluster::<R>::new(setup, 1, i64::MAX);
    let mut search = Search::new(options(setup), 1);
    let mut replayed = Vec::new();
    for _ in 0..12 {
        let mut twin = cluster.twin();
        search.run_round(&mut cluster).unwrap();
        steps::replay(&StepFile::from_trace(cluster.trace()), &mut twin).unwrap();
        replayed.extend(search.exercised_rules(twin.trace()));
    }
    assert!(
        BTreeSet::from_iter(&replayed).len() >= 5,
        "{}: {replayed:?}",
        setup.name
    );
    let skipped = search.report().plans_skipped;
    for row in search.coverage() {
        if let Some(rule) = row.plan.filter(|it| !skipped.contains_key(it)) {
            let count = replayed.iter().filter(|it| **it == rule).count();
            assert_eq!(row.rounds.unwrap().exercised, count, "{}: {rule}", setup.name);
        }
    }
}

#[test]
fn rounds_and_the_replays_of_their_steps_count_alike() {
    for setup in [STYLES[0], PRINTS, STYLES[3], HABITS[1], CALLS_IN_TURN] {
        assert_replays_count_alike::<Raft>(setup);
    }
    assert_replays_count_alike::<MultiPaxos>(STYLES[4]);
}
