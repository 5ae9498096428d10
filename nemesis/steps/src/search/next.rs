//! Proposes the one further search that would add most to the coverage of a finished search.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Addition, Coverage, NextSearch, SearchReport, Sufficiency};

/// Most rules have enough after this many rounds. If a rule has had none by then, more time is no remedy.
const USUAL_ROUNDS: usize = 300;
/// One rare situation must not ask for hours.
const ROUNDS_MAX: usize = 2000;
/// A proposal exceeds this time only to double the last search.
const TIME_MAX: Duration = Duration::from_secs(1800);
/// Later rounds are longer, and restarts and further nodes slow down every round.
const MARGIN: f64 = 1.25;
const MARGIN_WITH_ADDITIONS: f64 = 2.0;

/// `None` if no search would add anything. `rules` may name only additions that the machine and the system allow.
pub fn next_search(report: &SearchReport, elapsed: Duration, rules: &[Coverage]) -> Option<NextSearch> {
    let played = report.rounds.max(1);
    let mut faults = BTreeSet::new();
    let mut node_counts = Vec::new();
    // For each rule that the same nodes can cover further, the rounds that it needs.
    let mut needs = Vec::new();
    match report.sufficiency() {
        Sufficiency::Futile(_) => return None,
        Sufficiency::Unrecognised if played < ROUNDS_MAX => needs.push(USUAL_ROUNDS),
        _ => {}
    }
    for (rounds, additions) in rules
        .iter()
        .filter_map(|it| Some((it.rounds?, it.gap.as_ref()?.additions.as_ref()?)))
    {
        for addition in additions {
            match *addition {
                Addition::Fault(fault) => drop(faults.insert(fault.to_owned())),
                Addition::Nodes(count) => node_counts.push(count),
            }
        }
        needs.extend(match (additions.first(), rounds.exercised) {
            (Some(Addition::Nodes(_)), _) => None,
            (Some(Addition::Fault(_)), _) => Some(USUAL_ROUNDS),
            (None, 0) => (played < USUAL_ROUNDS).then_some(USUAL_ROUNDS),
            (None, exercised) => Some(played * rounds.enough / exercised),
        });
    }
    // Further nodes take time from all other rules.
    if node_counts.len() < needs.len() {
        node_counts.clear();
    }
    needs.extend(node_counts.iter().map(|_| USUAL_ROUNDS));
    needs.sort_unstable();
    let for_most_rules = *needs.get(needs.len() * 3 / 4)?;
    let margin = if faults.is_empty() && node_counts.is_empty() {
        MARGIN
    } else {
        MARGIN_WITH_ADDITIONS
    };
    let round_s = margin * elapsed.as_secs_f64() / played as f64;
    let affordable = (TIME_MAX.as_secs_f64() / round_s) as usize;
    let rounds = for_most_rules
        .next_multiple_of(50)
        .min(ROUNDS_MAX)
        .min(affordable)
        .max(2 * played);
    Some(NextSearch {
        rounds,
        minutes: (round_s * rounds as f64 / 60.0).ceil().max(1.0) as u64,
        faults: faults.into_iter().collect(),
        node_count: node_counts.into_iter().max(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::{Gap, Protocol, RuleRounds};

    /// Each rule needs 20 rounds, and has had some.
    fn next(rounds: usize, seconds: u64, rules: &[(usize, &[Addition])]) -> Option<NextSearch> {
        let report = SearchReport {
            rounds,
            rounds_with_messages: rounds,
            rounds_compared: rounds,
            protocol: Some(Protocol::default()),
            ..SearchReport::default()
        };
        let rules = Vec::from_iter(rules.iter().map(|&(exercised, additions)| Coverage {
            rounds: Some(RuleRounds {
                occurred: exercised,
                exercised,
                enough: 20,
            }),
            gap: Some(Gap {
                additions: Some(additions.to_vec()),
                ..Gap::default()
            }),
            ..Coverage::default()
        }));
        next_search(&report, Duration::from_secs(seconds), &rules)
    }

    #[test]
    fn the_time_follows_from_the_speed_and_the_missing_rounds() {
        let minutes = |seconds, exercised| next(50, seconds, &[(exercised, &[])]).unwrap().minutes;
        assert_eq!(
            [minutes(60, 5), minutes(120, 5), minutes(60, 19), minutes(600, 1)],
            [5, 10, 3, 30]
        );
    }

    #[test]
    fn a_long_search_is_not_repeated_for_a_situation_that_never_occurs() {
        assert!(next(50, 60, &[(0, &[])]).is_some());
        assert_eq!(next(400, 60, &[(0, &[])]), None);
    }

    #[test]
    fn further_nodes_come_after_faults_and_time() {
        let five: (usize, &[Addition]) = (0, &[Addition::Nodes(5)]);
        let first = next(50, 60, &[five, (0, &[Addition::Fault("kill")]), (3, &[])]).unwrap();
        assert_eq!((first.faults, first.node_count), (vec!["kill".to_owned()], None));
        assert_eq!(next(400, 60, &[five]).unwrap().node_count, Some(5));
    }
}
