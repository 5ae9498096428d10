//! Finds nodes that never converge, although each of their final reads is individually possible.
//!
//! An update with an unknown outcome may or may not have taken effect. But once a read has returned it, every
//! node must eventually return it, as in Jepsen's `set-full`. This module therefore compares the final reads
//! with each other. A read counts only if it started long enough after the last update.

use super::definition::kinds;
use super::{Eventual, is_read};
use crate::model::anomalies::{self, Anomaly, marked};
use crate::model::loss::{Absence, Ending, Replicas};
use crate::models::counter::result;
use crate::proof::format::plain;
use crate::search::groups::Groups;
use crate::verdict::severity;
use crate::{Analysis, Diagnoses, Diagnosis, Evidence, Fate, KeyCounts};
use history::replicas::{Outages, Replica};
use history::timeline::{CATCH_UP_NS, settled_ns};
use history::{History, Operation, Outcome, Value};
use rustc_hash::{FxHashMap, FxHashSet};

/// After this time, an update with an unknown outcome is assumed to have taken effect or been dropped.
const RESOLVED_NS: u64 = 5 * CATCH_UP_NS;

const ALL_AGREE: &str = "Eventually all nodes show the same updates.";

/// Adds a violation to `analysis` for each otherwise valid object on which nodes diverged.
pub(super) fn add(object: &Eventual, history: &History, analysis: &mut Analysis, diagnoses: &mut Diagnoses) {
    let is_update = |it: &&Operation| !is_read(history, it) && it.outcome != Outcome::Fail;
    let updates = || history.operations.iter().filter(is_update);
    // Reads from this time on are final.
    let Some(settled_ns) = settled_ns(history, updates(), CATCH_UP_NS) else {
        return;
    };
    let last_ns = updates().map(Operation::known_end_ns).max().unwrap_or(0);
    let resolved_ns = settled_ns.max(last_ns + RESOLVED_NS);
    let outages = Outages::new(history);
    let (by_key, mut history) = (Groups::by_key(history), history.clone());
    let mut found: Vec<(u32, Anomaly)> = Vec::new();
    let invalid: FxHashSet<u32> = analysis.invalid_keys.iter().copied().collect();
    for key in (0..history.keys.len() as u32).filter(|key| !invalid.contains(key)) {
        let numbers = by_key.get(key);
        let reads = numbers.iter().filter(|number| {
            let operation = &history.operations[**number as usize];
            operation.outcome == Outcome::Ok && is_read(&history, operation)
        });
        let reads: Vec<u32> = reads.copied().collect();
        let is_final = |read: &u32| {
            let read = &history.operations[*read as usize];
            if read.start_ns < settled_ns {
                return false;
            }
            // Sums do not show which update is missing, so no update may be delayed.
            let disturbance = outages.around(read, CATCH_UP_NS);
            let mut updates = numbers.iter().map(|it| &history.operations[*it as usize]);
            matches!(object, Eventual::Set)
                || !outages.may_delay(read, CATCH_UP_NS)
                || !updates.any(|it| {
                    !is_read(&history, it) && it.outcome != Outcome::Fail && disturbance.may_withhold(it)
                })
        };
        let finals: Vec<u32> = reads.iter().copied().filter(is_final).collect();
        let anomaly = match object {
            Eventual::Counter => different_sums(&history, &finals, resolved_ns),
            Eventual::Set => missing_element(&mut history, &outages, numbers, &reads, &finals, resolved_ns),
        };
        if let Some(Anomaly { kind, operations, .. }) = &anomaly
            && let [update @ .., other, read] = operations.as_slice()
        {
            let witness = finals.contains(other).then_some(*other);
            let evidence = Some(Evidence {
                fate: match witness {
                    Some(_) => Fate::Diverged,
                    None if *kind == kinds::VANISHED => Fate::Lost,
                    None => Fate::Undecided,
                },
                update: update.first().copied(),
                read: *read,
                witness,
                last_reads: finals,
                lag_ns: 0,
            });
            diagnoses.objects.insert(
                key,
                Diagnosis {
                    family: kind.family,
                    evidence,
                },
            );
        }
        found.extend(anomaly.map(|anomaly| (key, anomaly)));
    }
    let invalid = analysis.keys.invalid + found.len();
    analysis.keys = KeyCounts::new(analysis.keys.total, invalid, analysis.keys.unknown);
    analysis.verdict = analysis.keys.verdict();
    for (key, anomaly) in found {
        analysis.invalid_keys.push(key);
        severity::count(&mut analysis.findings, *anomaly.kind.family);
        if analysis.violations.len() < Analysis::VIOLATIONS_MAX {
            analysis
                .violations
                .push(anomalies::violation(&history, anomaly, 0));
        }
    }
}

/// Two final reads of a counter with different results.
fn different_sums(history: &History, finals: &[u32], resolved_ns: u64) -> Option<Anomaly> {
    let operation = |read: &u32| &history.operations[*read as usize];
    let mut finals = finals
        .iter()
        .filter(|read| operation(read).start_ns >= resolved_ns);
    let first = finals.next()?;
    let sum = |read: &u32| result(history, operation(read));
    let other = finals.find(|read| sum(read) != sum(first))?;
    let [one, two] = [first, other].map(|read| marked(&history.values.json(operation(read).output)));
    let sentence = match [first, other].map(|read| history.node_name(operation(read)).map(plain)) {
        [Some(a), Some(b)] if a != b => {
            format!("Nodes diverged permanently: in the end, {a} returned {one}, and {b} returned {two}.")
        }
        _ => format!("The final reads disagree: one returned {one}, and another {two}."),
    };
    Some(kinds::COUNTER_DIVERGED.anomaly(sentence, ALL_AGREE, &[*first, *other]))
}

/// Finds an element that was added with an unknown outcome, that some read returned, and that a final read
/// misses.
fn missing_element(
    history: &mut History,
    outages: &Outages,
    numbers: &[u32],
    reads: &[u32],
    finals: &[u32],
    resolved_ns: u64,
) -> Option<Anomaly> {
    let unknown = numbers.iter().filter(|number| {
        let operation = &history.operations[**number as usize];
        operation.outcome == Outcome::Info && !is_read(history, operation)
    });
    let unknown: FxHashMap<Value, u32> = unknown
        .map(|number| (history.operations[*number as usize].input, *number))
        .collect();
    if unknown.is_empty() || finals.is_empty() {
        return None;
    }
    let nodes = Vec::from_iter(reads.iter().map(|read| history.operations[*read as usize].node));
    let mut elements = |read: u32| -> FxHashSet<Value> {
        let output = history.operations[read as usize].output;
        let elements = history.values.elements(output).into_iter().flatten();
        elements.filter(|element| unknown.contains_key(element)).collect()
    };
    let shown: Vec<(u32, FxHashSet<Value>)> = finals.iter().map(|read| (*read, elements(*read))).collect();
    let is_missing = |element: &Value| shown.iter().any(|(_, elements)| !elements.contains(element));
    let candidates: FxHashSet<Value> = unknown.keys().copied().filter(is_missing).collect();
    if candidates.is_empty() {
        return None;
    }
    // The latest read that returned each candidate.
    let mut seen: FxHashMap<Value, u32> = FxHashMap::default();
    // The same for each node.
    let mut seen_at: FxHashMap<(Value, u16), u32> = FxHashMap::default();
    for (read, node) in reads.iter().zip(nodes) {
        let found = elements(*read);
        for element in found.intersection(&candidates).filter(|_| !outages.is_empty()) {
            seen_at.insert((*element, node), *read);
        }
        seen.extend(found.intersection(&candidates).map(|element| (*element, *read)));
    }
    let operation = |read: u32| &history.operations[read as usize];
    let pairs = shown.iter().flat_map(|(read, elements)| {
        let missing = seen.iter().filter(|(element, _)| !elements.contains(*element));
        missing.map(|(element, shown_by)| (*read, *element, *shown_by))
    });
    let is_due = |read: u32, shown_by: u32| {
        operation(shown_by).precedes(operation(read)) || operation(read).start_ns >= resolved_ns
    };
    let unless_delayed = |(read, element, shown_by): (u32, Value, u32)| {
        let disturbance = outages.around(operation(read), CATCH_UP_NS);
        if !disturbance.may_withhold(operation(shown_by))
            && !disturbance.may_withhold(operation(unknown[&element]))
        {
            return Some((read, element, shown_by));
        }
        let own = *seen_at.get(&(element, operation(read).node))?;
        outages
            .must_remember(operation(own), operation(read))
            .then_some((read, element, own))
    };
    let (read, element, shown_by) = pairs
        .filter_map(unless_delayed)
        .filter(|(read, _, shown_by)| is_due(*read, *shown_by))
        .min_by_key(|(read, element, _)| (unknown[element], *read))?;
    let (kind, sentence) = if finals.contains(&shown_by) {
        (
            kinds::SET_DIVERGED,
            disagreement(history, element, [shown_by, read].map(operation)),
        )
    } else {
        let shown = marked(&history.values.json(element));
        let one = node(history, operation(shown_by), "a read");
        let other = node(history, operation(read), "another one");
        let replica = |number: &u32| Replica::of(history, operation(*number));
        let absence = Absence {
            origins: Replicas::default(),
            shown_by: Replicas::from_iter([replica(&shown_by)]),
            missed_by: finals.iter().map(replica).collect(),
            is_skipped: false,
        };
        let (kind, fate) = if Ending::new(history, numbers).proves_loss(&absence) {
            (kinds::VANISHED, "was lost")
        } else {
            (kinds::MISSING_AFTER_READ, "is missing")
        };
        (
            kind,
            format!("{shown} {fate}: {one} returned it, but in the end, {other} did not."),
        )
    };
    Some(kind.anomaly(sentence, ALL_AGREE, &[unknown[&element], shown_by, read]))
}

/// The sentence about an element that only the first of two final reads returns.
pub(super) fn disagreement(history: &History, element: Value, reads: [&Operation; 2]) -> String {
    let [one, other] =
        reads.map(|read| node(history, read, &format!("client {}", history.client_name(read))));
    let shown = marked(&history.values.json(element));
    format!("The final reads disagree: {one} returned {shown}, but {other} did not.")
}

pub(super) fn node(history: &History, operation: &Operation, unknown: &str) -> String {
    history
        .node_name(operation)
        .map_or_else(|| unknown.to_owned(), plain)
}
