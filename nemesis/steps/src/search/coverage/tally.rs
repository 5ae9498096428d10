//! Adds up the rounds of each rule, and turns the sums into the rows that users see.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Copies, Coverage, Gap, Need, Occurrence, Rule, SEE_MANUAL, progress};
use crate::search::merge::{Merge, merge_fields};
use crate::search::{SearchReport, Sufficiency};
use crate::stepper::Options;

/// Numbers of rounds, by the name of the rule.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct Tally {
    occurred: BTreeMap<String, usize>,
    exercised: BTreeMap<String, usize>,
}

/// A rule with its rounds so far.
pub(crate) struct Standing {
    pub(crate) rule: &'static Rule,
    pub(crate) occurred: usize,
    pub(crate) exercised: usize,
    /// The needs that the run or the system lacks.
    lacks: Vec<Need>,
}

impl Tally {
    pub(crate) fn add(&mut self, round: impl IntoIterator<Item = Occurrence>) {
        for Occurrence { rule, is_exercised } in round {
            *self.occurred.entry(rule.name.to_owned()).or_default() += 1;
            *self.exercised.entry(rule.name.to_owned()).or_default() += usize::from(is_exercised);
        }
    }

    /// A rule that lacks a need has no rounds, although the order of some events may have resembled its situation.
    pub(crate) fn standing(&self, rule: &'static Rule, lacks: impl Fn(Need) -> bool) -> Standing {
        let is_refuted = |need: Need| need.is_inferred() && self.occurred.contains_key(rule.name);
        let lacks = Vec::from_iter(
            rule.needs
                .iter()
                .copied()
                .filter(|&it| lacks(it) && !is_refuted(it)),
        );
        let rounds = |counts: &BTreeMap<String, usize>| match counts.get(rule.name) {
            Some(&rounds) if lacks.is_empty() => rounds,
            _ => 0,
        };
        Standing {
            rule,
            occurred: rounds(&self.occurred),
            exercised: rounds(&self.exercised),
            lacks,
        }
    }
}

impl Merge for Tally {
    fn merge(&mut self, before: &Tally, after: &Tally) {
        merge_fields!(self, before, after: occurred, exercised);
    }
}

impl Standing {
    /// Why the situation cannot occur.
    pub(crate) fn obstacle(&self) -> Option<Need> {
        self.lacks.iter().copied().find(|need| !need.is_inferred())
    }

    fn row(&self, options: &Options) -> Coverage {
        let mut row = Coverage::counted(self.rule.text, self.occurred, self.exercised, self.rule.enough);
        row.plan = Some(self.rule.name.to_owned());
        match self.lacks.first() {
            Some(Need::Crashes) if options.may_kill => {
                row.gap = Some(Gap::new("the search could not restart a node", SEE_MANUAL).about("restarts"));
            }
            Some(need) => {
                row.gap = Some(Gap {
                    additions: self.lacks.iter().map(|need| need.addition()).collect(),
                    ..need.gap()
                });
            }
            None => {}
        }
        row
    }
}

/// One row for each rule, followed by the rows about progress. `served` is the number of rounds with a passed liveness check.
pub(crate) fn rows(
    standings: &[Standing],
    copies: &Copies,
    saves: Vec<Coverage>,
    served: usize,
    report: &SearchReport,
    options: &Options,
) -> Vec<Coverage> {
    let mut rows = Vec::from_iter(standings.iter().map(|it| it.row(options)));
    if let Sufficiency::Futile(_) | Sufficiency::Unrecognised = report.sufficiency() {
        let gap = report.weakness().map(|reason| Gap::new(&reason, SEE_MANUAL));
        for (row, _) in rows.iter_mut().zip(standings).filter(|it| it.1.exercised == 0) {
            row.gap.clone_from(&gap);
        }
    }
    rows.extend(saves);
    rows.extend(copies.row(options));
    rows.extend(progress::rows(served, report, options));
    rows
}
