//! The one command that would add most to a run whose search has found nothing.

use super::advice::doctor_arguments;
use super::{Outcome, Results, RunInfo};
use crate::text::{count, line, listed};
use evidence::table;
use steps::{NextSearch, Sufficiency};

pub(crate) struct NextStep {
    /// A printable sentence that ends with a colon.
    pub purpose: String,
    /// The arguments of `harness`.
    pub arguments: Vec<String>,
}

impl Results {
    /// `None` if the run has a finding or other advice, or if no command would add anything.
    pub(crate) fn next_step(&self) -> Option<NextStep> {
        let run = self.run.as_ref()?;
        let search = self.search.as_ref()?;
        if self.verdict != Outcome::Valid && self.reason.code != table::STEPPED_PLANS_REACHED {
            return None;
        }
        if let Sufficiency::Futile(_) = search.sufficiency() {
            return Some(NextStep {
                purpose: "To see what keeps the search from testing this system:".to_owned(),
                arguments: doctor_arguments(run)?,
            });
        }
        let next = self.next_search.as_ref()?;
        let is_at_limit = run
            .number("round_limit")
            .is_some_and(|limit| search.rounds as f64 >= limit);
        let cause = if is_at_limit {
            "--round-limit ended this search. "
        } else {
            ""
        };
        let mut additions = Vec::from_iter(next.faults.iter().map(|fault| format!("`{fault}`")));
        additions.extend(next.node_count.map(|nodes| format!("{nodes} nodes")));
        let with = if additions.is_empty() {
            String::new()
        } else {
            format!(", with {}", listed(&additions, "and"))
        };
        // The user may have left out kills on purpose, as the advice for a stall after restarts says.
        let adds_restarts = next.faults.iter().any(|fault| fault == "kill");
        let effect = if adds_restarts {
            " (kills also test a restart of all nodes at once)"
        } else {
            ""
        };
        Some(NextStep {
            purpose: line(&format!(
                "{cause}To cover more, search for about {} rounds{with}{effect}:",
                count(next.rounds)
            )),
            arguments: arguments(run, next),
        })
    }
}

/// The arguments of the run with the proposed changes. They have no seed, because the same seed repeats the same rounds.
fn arguments(run: &RunInfo, next: &NextSearch) -> Vec<String> {
    let mut changes = vec![
        ("--steps", "only".to_owned()),
        ("--time-limit", format!("{}m", next.minutes)),
    ];
    // The limit may come from a file or a variable, so leaving it out would not lift it.
    changes.extend(
        run.number("round_limit")
            .map(|_| ("--round-limit", next.rounds.to_string())),
    );
    changes.extend(next.node_count.map(|nodes| ("--node-count", nodes.to_string())));
    if !next.faults.is_empty() {
        let present = run.text("nemesis").filter(|text| *text != "none");
        let faults = present.into_iter().chain(next.faults.iter().map(String::as_str));
        changes.insert(0, ("--nemesis", Vec::from_iter(faults).join(",")));
    }
    let end = run.argv.iter().position(|word| word == "--");
    let (own, of_nodes) = run.argv.split_at(end.unwrap_or(run.argv.len()));
    let mut kept = Vec::new();
    let mut words = own.iter();
    while let Some(word) = words.next() {
        if word == "--seed" || changes.iter().any(|(flag, _)| flag == word) {
            words.next();
        } else {
            kept.push(word.clone());
        }
    }
    kept.extend(
        changes
            .into_iter()
            .flat_map(|(flag, value)| [flag.to_owned(), value]),
    );
    [&kept, of_nodes].concat()
}
