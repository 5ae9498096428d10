//! The table below the verdict of a valid run with a search: what was checked, under which faults, and for which rules.

use crate::document::phases::STEPS;
use crate::document::{Outcome, Results};
use crate::render::summary;
use crate::text::{counted, listed, visible};

pub struct Scope {
    /// Labels and their sentences.
    pub rows: Vec<(&'static str, String)>,
    /// The same for the rules of the protocol.
    pub coverage: Vec<(&'static str, String)>,
}

impl Scope {
    /// `None` for any other run, whose few sentences need no table.
    pub fn new(results: &Results) -> Option<Scope> {
        let search = results
            .search_summary()
            .filter(|_| results.verdict == Outcome::Valid)?;
        let calls = results
            .ops
            .by_f
            .iter()
            .map(|(f, row)| format!("{} of `{f}`", counted(row.ok + row.fail + row.info, "call")));
        let system = summary::system(results).map_or(String::new(), |system| format!(" System: {system}."));
        let checked = format!(
            "The responses to {}.{system}",
            listed(&Vec::from_iter(calls), "and")
        );
        let time = results
            .phase_s(STEPS)
            .map_or(String::new(), |time_s| format!(" for {time_s:.1} s"));
        let stepped =
            format!("The harness chose the order of all messages, timeouts and faults{time}, in {search}.");
        let timed = if results.is_only_stepped() {
            "None; the nodes never ran in real time.".to_owned()
        } else if results.reason.detail.is_empty() {
            "None.".to_owned()
        } else {
            let mut faults = results.reason.detail.join(" ");
            if let Some(initial) = faults.get_mut(..1) {
                initial.make_ascii_lowercase();
            }
            format!(
                "The nodes then ran in real time for {:.1} s, {faults}",
                results.duration_s
            )
        };
        let rows = [("Checked", checked), ("Search", stepped), ("Timed faults", timed)];
        Some(Scope {
            rows: rows.map(|(label, text)| (label, visible(&text, 600))).into(),
            coverage: results.coverage_lines(),
        })
    }
}
