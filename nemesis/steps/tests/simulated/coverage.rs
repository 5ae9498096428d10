//! Which rounds count for the rules of Paxos.

use std::collections::BTreeSet;

use steps::{Action, Coverage, Crash, Depth, Options, Outcome, Search, Stepper};

use crate::cluster::Cluster;
use crate::style;
use crate::style::{Reading, Style};

/// The rules after a search without some of its parts.
fn coverage(left_out: &[&str], rounds: usize) -> Vec<Coverage> {
    let mut cluster = Cluster::new(style("roles-udp"), None, 1);
    let options = Options {
        left_out: left_out.iter().map(ToString::to_string).collect(),
        ..cluster.search_options(true)
    };
    let mut search = Search::new(options, 1);
    (0..rounds).for_each(|_| search.run_round(&mut cluster).unwrap());
    search.coverage()
}

fn race(rules: &[Coverage]) -> Depth {
    rules
        .iter()
        .find(|it| it.plan.as_deref() == Some("race"))
        .unwrap()
        .depth()
}

#[test]
fn a_rule_has_a_few_rounds_and_then_enough_with_or_without_its_plan() {
    assert_eq!(race(&coverage(&[], 6)), Depth::Few);
    assert_eq!(race(&coverage(&["plans"], 150)), Depth::Enough);
}

#[test]
fn a_search_exercises_every_rule_that_applies() {
    for rule in coverage(&[], 60) {
        assert!(
            matches!(rule.depth(), Depth::Enough | Depth::Few | Depth::NotApplicable),
            "{rule:?}"
        );
    }
}

#[test]
fn without_phases_overlapping_proposals_are_neither_exercised_nor_untested() {
    assert_eq!(race(&coverage(&["recognition"], 10)), Depth::Unchecked);
}

/// Plays a move of `rules.txt`.
fn play(cluster: &mut Cluster, text: &str) {
    let (verb, parties) = text.split_once(' ').unwrap();
    let mut nodes = parties.chars().filter_map(|it| "012ab".find(it));
    let node = nodes.next().unwrap();
    let value = 7 + cluster.trace().calls.len() as i64;
    let action = match verb {
        "propose" | "decide" => Some(Action::Propose { node, value }),
        "read" => Some(Action::Read { node }),
        "timer" => Some(Action::wait(node, 1000)),
        "restart" => Some(Action::Crash {
            node,
            kind: Crash::Kill,
        }),
        "cut" => Some(Action::Crash {
            node,
            kind: Crash::PowerFailure,
        }),
        _ => None,
    };
    action.into_iter().for_each(|it| cluster.perform(it).unwrap());
    let mut deliver = |from, to, is_oldest| {
        let trace = cluster.trace();
        let held = Vec::from_iter(
            trace
                .ready()
                .filter(|&it| (trace.messages[it].from, trace.messages[it].to) == (from, to)),
        );
        if let Some(&message) = if is_oldest { held.first() } else { held.last() } {
            cluster.perform(Action::Deliver { message }).unwrap();
        }
    };
    for acceptor in Vec::from_iter(nodes).repeat(if verb == "decide" { 2 } else { 1 }) {
        if verb != "reply" {
            deliver(node, acceptor, verb == "send-old");
        }
        if !verb.starts_with("send") {
            deliver(acceptor, node, verb == "reply");
        }
    }
}

#[test]
fn each_rule_counts_its_situation_and_not_a_similar_one() {
    let style = Style {
        reading: Reading::Queries,
        resends: 0,
        habits: &[],
        ..style("roles-udp")
    };
    let mut cluster = Cluster::new(style, None, 1);
    let mut search = Search::new(cluster.search_options(true), 1);
    (0..4).for_each(|_| search.run_round(&mut cluster).unwrap());
    let text = include_str!("rules.txt");
    let rows = Vec::from_iter(text.lines().filter(|it| !it.is_empty() && !it.starts_with('#')));
    let mut wrong = Vec::new();
    for row in rows.chunks(3) {
        for (line, sign) in row[1..].iter().zip(["+ ", "- "]) {
            cluster.begin_round().unwrap();
            let moves = line.strip_prefix(sign).unwrap().split(", ");
            moves.for_each(|it| play(&mut cluster, it));
            let counted = search.exercised_rules(cluster.trace());
            // A round without two decisions would count for no rule.
            let is_right = counted.contains(&row[0]) == (sign == "+ ") && decisions(&cluster) >= 2;
            wrong.extend((!is_right).then(|| format!("{}: {line}: {counted:?}", row[0])));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let names = BTreeSet::from_iter(rows.chunks(3).map(|row| row[0].to_owned()));
    assert_eq!(
        names,
        search.coverage().into_iter().filter_map(|it| it.plan).collect()
    );
}

fn decisions(cluster: &Cluster) -> usize {
    let calls = cluster.trace().calls.iter();
    calls
        .filter(|it| matches!(&it.outcome, Outcome::Ok(value) if !value.is_null()))
        .count()
}
