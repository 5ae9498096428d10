//! Judges a round of single-decree Paxos: looks for the `situations` of the `rules`, and for a later decision to compare.

mod rules;
mod situations;

use super::{Occurrence, Rule};
use crate::search::decree::Entry;
use crate::trace::Trace;
use rules::{DecreeRule, RULES};

pub(crate) fn rules() -> impl Iterator<Item = &'static Rule> {
    RULES.iter().map(|it| &it.rule)
}

/// `journal` says what the steps mean in Paxos. It is empty if the phases are unknown, and the calls alone are judged then.
pub(crate) fn judge(trace: &Trace, journal: &[Entry]) -> Vec<Occurrence> {
    let moments = situations::moments(trace, journal);
    let last_result = situations::decisions(trace).max();
    let occurrence = |it: &'static DecreeRule| {
        let crux = it.crux.unwrap_or(it.situation);
        let is_seen = |step| trace.is_violation || trace.results() >= 2 && last_result >= Some(step);
        let has_occurred = moments
            .iter()
            .any(|at| [it.situation, crux].contains(&at.situation));
        has_occurred.then(|| Occurrence {
            rule: &it.rule,
            is_exercised: moments
                .iter()
                .any(|at| at.situation == crux && !at.is_settled && is_seen(at.step)),
        })
    };
    RULES.iter().filter_map(occurrence).collect()
}
