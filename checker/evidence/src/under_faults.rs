//! The rule that each kind of operation succeeded within each kind of fault.
//!
//! A success counts only if the operation began and ended while the fault was fully active. Without such a success, a kind
//! of fault fails the rule if it left a quorum for longer than a failover and the client's timeout. Otherwise it is not
//! judged. Faults of clients are exempt, because stopped clients send no requests.

use crate::coverage::{Coverage, KindCoverage};
use crate::{Rule, SetAside, table};
use history::History;
use history::text::fault::noun;
use history::text::{count, listed, visible};

const NAME: &str = table::WORKED_UNDER_FAULTS;

enum Finding {
    Worked,
    NoQuorum,
    /// With a clause about the function that had no success.
    TooShort(String),
    Failed(String),
}

fn judge(kind: &KindCoverage) -> Finding {
    let failed = kind.by_function.iter().filter(|(_, tally)| tally.ok == 0);
    // A function that was tried says more than one that was not.
    let Some((function, tally)) = failed.min_by_key(|(_, tally)| tally.total() == 0) else {
        return Finding::Worked;
    };
    let (function, fault) = (visible(function, 40), noun(&kind.kind));
    let clause = match tally.total() {
        0 => format!("no {function} was tried during a {fault} that left a quorum"),
        tried => format!(
            "no {function} succeeded while a {fault} was active (0 of {})",
            count(tried)
        ),
    };
    if kind.active_with_quorum_ns == 0 {
        Finding::NoQuorum
    } else if kind.active_beyond_failover_ns == 0 {
        Finding::TooShort(clause)
    } else {
        Finding::Failed(clause)
    }
}

fn findings<'a>(
    requested: &'a [String],
    coverage: &'a Coverage,
) -> impl Iterator<Item = (&'a KindCoverage, Finding)> {
    let kinds = coverage.kinds.iter();
    let kinds =
        kinds.filter(|kind| requested.contains(&kind.kind) && kind.installed > 0 && !kind.is_of_clients);
    kinds.map(|kind| (kind, judge(kind)))
}

pub fn worked(requested: &[String], coverage: &Coverage) -> Rule {
    let (mut worked, mut without_quorum, mut too_short) = (Vec::new(), Vec::new(), Vec::new());
    for (kind, finding) in findings(requested, coverage) {
        match finding {
            Finding::Worked => worked.push(format!("a {}", noun(&kind.kind))),
            Finding::NoQuorum => without_quorum.push(noun(&kind.kind)),
            Finding::TooShort(_) => too_short.push(noun(&kind.kind)),
            Finding::Failed(clause) => return Rule::new(NAME, false, clause),
        }
    }
    let mut clauses = Vec::new();
    if !without_quorum.is_empty() {
        clauses.push(format!(
            "there was never a quorum during a {}",
            without_quorum.join(" or a ")
        ));
    }
    if !too_short.is_empty() {
        clauses.push(format!("no {} lasted long enough", too_short.join(" or ")));
    }
    match (worked.is_empty(), clauses.is_empty()) {
        (true, true) => Rule::not_applicable(NAME, "no fault was active"),
        (true, false) => Rule::not_applicable(NAME, clauses.join("; ")),
        (false, true) => Rule::new(
            NAME,
            true,
            "every kind of operation succeeded under every kind of fault",
        ),
        (false, false) => {
            let (worked, others) = (listed(&worked, "and"), clauses.join("; "));
            let value = format!("every kind of operation succeeded during {worked}; {others}");
            if too_short.is_empty() {
                Rule::new(NAME, true, value)
            } else {
                Rule::not_applicable(NAME, value)
            }
        }
    }
}

/// The kinds of fault that had no success, but were too short to be judged.
pub(crate) fn set_aside(history: &History, coverage: &Coverage) -> Vec<SetAside> {
    let Some(header) = history.header.as_ref().filter(|_| !history.setup.rounds) else {
        return Vec::new();
    };
    let entry = |(kind, finding): (&KindCoverage, Finding)| {
        let was_tried = kind.by_function.values().any(|it| it.ok == 0 && it.total() > 0);
        let (Finding::TooShort(clause), true) = (finding, was_tried) else {
            return None;
        };
        let (fault, limit) = (noun(&kind.kind), coverage.progress.allowance.describe());
        let text = format!("{clause}, but no {fault} clearly outlasted {limit}");
        Some(table::set_aside(table::SHORT_FAULT, text).about(&kind.kind))
    };
    findings(&header.nemesis, coverage).filter_map(entry).collect()
}
