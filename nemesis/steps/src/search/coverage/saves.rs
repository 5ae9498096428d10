//! The rules about saves, which apply to every protocol whose nodes have files.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Coverage, Gap, Need};
use crate::saves::Saves;
use crate::search::merge::{Merge, merge_fields};
use crate::stepper::Options;
use crate::trace::{Hold, SavePlace, Trace};
use history::text::counted;

/// The name and the text of each rule, and its rounds. The benchmark has no mutant that saves, so these are not calibrated.
const RULES: [(&str, &str, usize); 2] = [
    ("interrupted-save", "a crash while a node saves its state", 5),
    ("slow-save", "input while a node saves its state", 15),
];
const BYPASSES_MAX: usize = 5;
const NAMED_FILES_MAX: usize = 5;

/// For each of the [`RULES`], its numbers of rounds.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct SaveRounds {
    occurred: [usize; 2],
    /// The rounds in which a later call has also succeeded, or that have a finding.
    exercised: [usize; 2],
    /// The held calls during which a message has arrived at their node, whether or not the node has taken it.
    pub(crate) holds_with_input: usize,
    /// The rounds with each way of writing that cannot be held.
    bypasses: BTreeMap<String, usize>,
}

impl SaveRounds {
    pub(crate) fn count(&mut self, trace: &Trace, saves: Option<&Saves>) {
        let has_crashed = |hold: &Hold| hold.ended.is_some_and(|step| trace.is_restart(step));
        let has_gone_on = |hold: &Hold| trace.has_gone_on(hold);
        let situations: [&dyn Fn(&Hold) -> bool; 2] = [&has_crashed, &has_gone_on];
        for (rule, is_in_situation) in situations.into_iter().enumerate() {
            let mut holds = trace.holds.iter();
            if let Some(hold) = holds.find(|it| it.held.is_some() && is_in_situation(it)) {
                let mut later = trace
                    .calls
                    .iter()
                    .filter(|it| hold.ended.is_some() && it.ended >= hold.ended);
                self.occurred[rule] += 1;
                self.exercised[rule] += usize::from(trace.has_finding() || later.any(|it| it.is_ok()));
            }
        }
        self.holds_with_input += trace.holds.iter().filter(|it| trace.has_had_input(it)).count();
        for bypass in saves.iter().flat_map(|it| &it.bypasses) {
            if self.bypasses.len() < BYPASSES_MAX {
                *self.bypasses.entry(bypass.clone()).or_default() += 1;
            }
        }
    }

    /// `places` is the number of places, once the search has looked for them. `missed` has the places that each rule lacks.
    /// `ignored` has the changed files without places.
    pub(crate) fn rows(
        &self,
        options: &Options,
        places: Option<usize>,
        missed: [Vec<&SavePlace>; 2],
        ignored: &[&str],
    ) -> Vec<Coverage> {
        let mut rows = Vec::new();
        for (rule, (name, text, enough)) in RULES.into_iter().enumerate() {
            let mut row = Coverage::counted(text, self.occurred[rule], self.exercised[rule], enough);
            row.plan = Some(name.to_owned());
            let is_about_crashes = rule == 0;
            if places == Some(0) && ignored.is_empty() {
                row.gap = Some(Gap::not_applicable("no node changed a file in a step"));
            } else if is_about_crashes && Need::Crashes.is_denied_by(options) {
                row.gap = Some(Gap {
                    additions: Some(Vec::from_iter(Need::Crashes.addition())),
                    ..Need::Crashes.gap()
                });
            } else if places == Some(0) {
                row.gap = Some(Gap::not_applicable(
                    "the nodes changed only files that they did not read",
                ));
            } else if let [first, ..] = missed[rule][..] {
                let count = counted(missed[rule].len(), "place");
                row.gap = Some(Gap {
                    additions: Some(Vec::new()),
                    ..Gap::new(
                        &format!("not tried at {count}, such as {}", first.phrase()),
                        Gap::MORE_ROUNDS,
                    )
                });
            } else if !is_about_crashes
                && places.is_some()
                && self.occurred[rule] == 0
                && self.holds_with_input > 0
            {
                row.gap = Some(Gap::not_applicable(&format!(
                    "the nodes do nothing else while they save; input arrived during {}",
                    counted(self.holds_with_input, "save")
                )));
            }
            rows.push(row);
        }
        if !self.bypasses.is_empty() {
            let ways = Vec::from_iter(self.bypasses.keys().map(String::as_str)).join(", ");
            rows.push(Coverage {
                plan: Some("unheld-write".to_owned()),
                ..Coverage::untested(
                    "a crash between writes that cannot be held",
                    &format!("the nodes write with {ways}"),
                    "timed kills and crash points can interrupt these writes",
                )
            });
        }
        rows.extend(ignored_files(options, ignored));
        rows
    }
}

fn ignored_files(options: &Options, files: &[&str]) -> Option<Coverage> {
    let mut names = files.get(..files.len().clamp(1, NAMED_FILES_MAX))?.join(", ");
    if files.len() > NAMED_FILES_MAX {
        names += &format!(" and {}", counted(files.len() - NAMED_FILES_MAX, "other file"));
    }
    let remedy = if options.may_crash() {
        "a diagnostic log needs no test; hold the writes to any other file in a step file"
    } else {
        "a diagnostic log needs no test; with kills, a restart shows which files the nodes read"
    };
    Some(Coverage {
        plan: Some("ignored-file".to_owned()),
        ..Coverage::untested(
            &format!("a crash between writes to {names}"),
            "no node has read or synced such a file",
            remedy,
        )
    })
}

impl Merge for SaveRounds {
    fn merge(&mut self, before: &SaveRounds, after: &SaveRounds) {
        merge_fields!(self, before, after: occurred, exercised, holds_with_input, bypasses);
    }
}
