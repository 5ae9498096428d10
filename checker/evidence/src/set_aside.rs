//! The record of all evidence that a run has set aside, and the rule that doubts do not recur.
//!
//! Code that excuses an observation makes a [`SetAside`] of it, and never counts the observation as passed. A run writes
//! these entries as notes, or [`all`] derives them from the history. Every output shows the entries.
//!
//! Read next: [`table::EXCUSES`] for the reasons to set evidence aside.

use crate::{Coverage, Failure, Rule, SetAside, crashes, rounds, standstill, table, under_faults};
use checker::{Diagnoses, Model};
use history::History;
use history::notes;
use history::text::{count, visible};
use std::collections::BTreeMap;

/// So many doubts at one node are no longer isolated.
pub const RECURRING: usize = 3;

/// Everything that the check of a history sets aside, doubts first.
pub fn all(history: &History, model: Model, diagnoses: &Diagnoses, coverage: &Coverage) -> Vec<SetAside> {
    let mut entries = Vec::from_iter(notes!(history, SetAside).cloned());
    entries.extend(delayed_read(history, diagnoses));
    entries.extend(coverage.progress.set_aside.iter().cloned());
    entries.extend(under_faults::set_aside(history, coverage));
    entries.extend(standstill::unread_objects(history, model));
    entries.extend(crashes::set_aside(history, &coverage.faults));
    entries.extend(crate::silent_nodes::set_aside(history, coverage));
    entries.extend(rounds::set_aside(history));
    entries.extend(crate::agreement::set_aside(history));
    entries.extend(crate::exceptions::set_aside(history));
    merged(entries)
}

/// The violation that the last reads would show without the faults.
fn delayed_read(history: &History, diagnoses: &Diagnoses) -> Option<SetAside> {
    let violation = diagnoses.excused.as_ref()?;
    let operations = violation
        .core
        .iter()
        .map(|it| &history.operations[it.operation as usize]);
    let (excuse, reason) = if diagnoses.may_be_lost {
        (
            table::POSSIBLE_LOSS,
            "updates may be lost, but a fault may also hide them, because the file names no nodes",
        )
    } else {
        (
            table::DELAYED_READ,
            "a fault may have delayed an update, so this is no violation",
        )
    };
    let text = format!("{reason}: {}", violation.sentence.trim_end_matches('.'));
    Some(table::set_aside(excuse, text).at(operations.filter_map(|it| history.node_name(it))))
}

fn merged(entries: impl IntoIterator<Item = SetAside>) -> Vec<SetAside> {
    let mut merged: Vec<SetAside> = Vec::new();
    let mut indices = BTreeMap::new();
    for entry in entries.into_iter().filter(|it| it.count > 0) {
        let key = (entry.excuse.clone(), entry.nodes.clone(), entry.subject.clone());
        let index = *indices.entry(key).or_insert(merged.len());
        match merged.get_mut(index) {
            Some(first) => first.count = first.count.saturating_add(entry.count),
            None => merged.push(entry),
        }
    }
    merged.sort_by_key(|entry| !entry.is_doubt);
    merged
}

/// The number of observations that are doubts.
pub fn doubts(entries: &[SetAside]) -> usize {
    let doubts = entries.iter().filter(|it| it.is_doubt);
    doubts.fold(0, |sum, it| sum.saturating_add(it.count))
}

/// The node with the most doubts, their number and their first entry, if they recur. Doubts without nodes count as the doubts
/// of one node without a name. A possible loss lasts, so one is enough.
pub fn recurring(entries: &[SetAside]) -> Option<(Option<&str>, usize, &SetAside)> {
    if let Some(loss) = entries.iter().find(|it| it.excuse == table::POSSIBLE_LOSS) {
        return Some((None, loss.count, loss));
    }
    let mut by_node: BTreeMap<Option<&str>, (usize, &SetAside)> = BTreeMap::new();
    for entry in entries.iter().filter(|it| it.is_doubt) {
        let nodes = entry.nodes.iter().map(|node| Some(node.as_str()));
        for node in nodes.chain(entry.nodes.is_empty().then_some(None)) {
            let (sum, _) = by_node.entry(node).or_insert((0, entry));
            *sum = sum.saturating_add(entry.count);
        }
    }
    let (node, (sum, first)) = by_node.into_iter().rev().max_by_key(|(_, (sum, _))| *sum)?;
    (sum >= RECURRING).then_some((node, sum, first))
}

/// The failed rule if doubts recur. Isolated doubts have no rule, because they must not look like a pass.
pub fn rule(entries: &[SetAside]) -> Option<Rule> {
    let (node, sum, first) = recurring(entries)?;
    let place = node.map_or(String::new(), |node| format!(" at {}", visible(node, 40)));
    let text = visible(&first.text, 400);
    let value = if first.excuse == table::POSSIBLE_LOSS {
        text
    } else {
        format!("{} doubts{place} are too many for chance: {text}", count(sum))
    };
    Some(Rule::of_system(
        Failure::Suspected,
        table::NO_RECURRING_DOUBT,
        false,
        value,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn doubt(nodes: &[&str], text: &str) -> SetAside {
        table::set_aside("of a later version", text).at(nodes.iter().copied())
    }

    #[test]
    fn equal_entries_are_merged_and_keep_their_first_text() {
        let remark = SetAside {
            is_doubt: false,
            ..doubt(&[], "r")
        };
        let entries = merged([
            remark,
            doubt(&["n1", "n2"], "a"),
            doubt(&["n2", "n1"], "b").times(4),
            doubt(&["n1", "n2"], "c").about("other"),
            doubt(&["n3"], "d").times(0),
        ]);
        let clauses = Vec::from_iter(entries.iter().map(SetAside::clause));
        assert_eq!(clauses, ["a (5 times)", "c", "r"]);
        assert_eq!(doubts(&entries), 6);
    }

    #[test]
    fn only_doubts_that_recur_at_one_node_fail_the_rule() {
        let mut entries = vec![doubt(&["n1"], "a").times(2), doubt(&["n2"], "b").times(2)];
        entries.push(SetAside {
            is_doubt: false,
            ..doubt(&["n1"], "r").times(100)
        });
        assert_eq!(rule(&entries), None);
        entries.push(doubt(&["n2", "n3"], "c"));
        let value = rule(&entries).unwrap().value;
        assert_eq!(value, "3 doubts at n2 are too many for chance: b");
        assert!(rule(&[doubt(&[], "a").times(RECURRING)]).is_some());
    }
}
