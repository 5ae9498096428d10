//! Explains a cycle in words.
//!
//! `A did not see B's append of 5 to x, so it came before B; yet B completed before A began.`

use crate::anomaly::{Anomaly, Edge, Part, Sentence};
use crate::link::Link;
use crate::name::{cyclic_versions, lost_update, members, name};
use crate::record::Record;
use crate::transactions::{NONE, Transactions};
use crate::{DataType, EdgeKind, Level};
use history::Outcome;
use rustc_hash::FxHashMap;

/// Describes a cycle. `seen` maps transactions with an unknown outcome to a reader of their writes.
pub(crate) fn anomaly(
    transactions: &Transactions<'_>,
    seen: &FxHashMap<u32, u32>,
    level: Level,
    cycle: &[Link<'_>],
) -> Anomaly {
    let words = Wording {
        data: transactions.data,
    };
    let mut numbers = members(cycle);
    let records = Record::all(transactions, &numbers);
    let name = name(transactions.data, level, &records, cycle);
    numbers.extend(missing_readers(&records, seen));
    numbers.sort_unstable();
    Anomaly {
        name,
        level,
        sentence: simple_explanation(transactions, level, &records, name, cycle)
            .unwrap_or_else(|| words.cycle(cycle)),
        transactions: numbers,
        edges: cycle.iter().map(|link| words.edge(link)).collect(),
        others: 0,
    }
}

/// Extra readers that prove commits. A member with an unknown outcome needs one unless another member read
/// its writes.
fn missing_readers(members: &[Record<'_>], seen: &FxHashMap<u32, u32>) -> Vec<u32> {
    let is_read = |writer: &Record<'_>| {
        let steps = members.iter().flat_map(|member| &member.steps);
        let mut reads = steps.filter(|step| !step.is_write);
        reads.any(|read| {
            read.values
                .iter()
                .any(|value| writer.has_written(read.key, value))
        })
    };
    let unknown = members
        .iter()
        .filter(|member| member.operation.outcome == Outcome::Info && !is_read(member));
    let readers = unknown.filter_map(|member| seen.get(&member.number).copied());
    let mut readers: Vec<u32> = readers.collect();
    readers.sort_unstable();
    readers.dedup();
    readers
}

/// A sentence for cycles that have a simpler explanation than their edges.
fn simple_explanation(
    transactions: &Transactions<'_>,
    level: Level,
    records: &[Record<'_>],
    name: &str,
    cycle: &[Link<'_>],
) -> Option<Sentence> {
    match name {
        "lost-update" => cycle.iter().find_map(|link| {
            let key = lost_update(records, link)?;
            let (first, second) = (link.from.min(link.to), link.from.max(link.to));
            let mut pair = Link::new(first, second, link.kind);
            pair.key = key;
            let [earlier, later] = [first, second].map(|number| transactions.operation(number));
            Some(if earlier.precedes(later) {
                // The transactions did not overlap, so the cause is not a race; a crash between them could
                // explain it.
                fill_template(&pair, LOST_LATER)
            } else {
                fill_template(&pair, LOST_IN_RACE)
            })
        }),
        "cyclic-versions" => {
            let key = cyclic_versions(level, records, cycle)?;
            Some(Sentence::new(CAME_BACK, &[("key", Part::Key(key.to_owned()))]))
        }
        _ => None,
    }
}

const LOST_LATER: &str = "{key} lost {from}'s write: {to} began later, but read the state before that write.";
const LOST_IN_RACE: &str =
    "{from} and {to} both changed {key} after reading the same state of it, so one update was lost.";
const CAME_BACK: &str =
    "An old value of {key} came back after a newer one was read, but each was written only once.";

/// Fills the placeholders of a template with the fields of a link.
fn fill_template(link: &Link<'_>, text: &'static str) -> Sentence {
    let replaced = if link.replaced.is_empty() {
        "null"
    } else {
        link.replaced
    };
    let parts = [
        ("from", Part::Transaction(link.from)),
        ("to", Part::Transaction(link.to)),
        ("witness", Part::Transaction(link.witness)),
        ("key", Part::Key(link.key.to_owned())),
        ("value", Part::Value(link.value.to_owned())),
        ("replaced", Part::Value(replaced.to_owned())),
    ];
    Sentence::new(text, &parts)
}

/// Builds sentences with the wording for lists or for registers.
struct Wording {
    data: DataType,
}

impl Wording {
    fn edge(&self, link: &Link<'_>) -> Edge {
        let order = match link.kind {
            EdgeKind::Process | EdgeKind::RealTime => "{from} comes before {to}: ",
            _ => "{from} must come before {to}: ",
        };
        let reason = self.clause(link).then(self.because(link));
        let sentence = fill_template(link, order).then(reason).text(".");
        let has_key = !link.key.is_empty();
        Edge {
            from: link.from,
            to: link.to,
            kind: link.kind,
            key: has_key.then(|| link.key.to_owned()),
            value: has_key.then(|| link.value.to_owned()),
            sentence,
        }
    }

    /// A clause that describes the dependency between two transactions.
    fn clause(&self, link: &Link<'_>) -> Sentence {
        let text = match (link.kind, self.data) {
            (EdgeKind::RealTime, _) => "{from} completed before {to} began",
            (EdgeKind::Process, _) => "one process ran {from} and then {to}",
            (EdgeKind::Read, DataType::Lists) => "{to} saw {from}'s append of {value} to {key}",
            (EdgeKind::Read, DataType::Registers) => "{to} read {value} from {key}, which {from} wrote",
            (EdgeKind::RW, DataType::Lists) => "{from} did not see {to}'s append of {value} to {key}",
            (EdgeKind::RW, DataType::Registers) => "{from} read {replaced} from {key} and not {to}'s {value}",
            (EdgeKind::WW, DataType::Lists) if link.is_value_missing => {
                "{witness} read {from}'s {replaced} in list {key}, but {to}'s {value} was missing"
            }
            (EdgeKind::WW, DataType::Lists) => "{from}'s {replaced} came before {to}'s {value} in list {key}",
            (EdgeKind::WW, DataType::Registers) => {
                "{from}'s {replaced} came before {to}'s {value} in register {key}"
            }
        };
        fill_template(link, text)
    }

    /// A clause with the evidence for the order of two writes. Empty if no such order matters, or if it is
    /// obvious.
    fn because(&self, link: &Link<'_>) -> Sentence {
        if link.witness != NONE && !link.is_value_missing {
            return fill_template(link, ", as {witness} read");
        }
        let mut sentence = Sentence::default();
        for (index, reason) in link.observations().into_iter().enumerate() {
            let joined = if index == 0 { ", because " } else { " and " };
            sentence = sentence.text(joined).then(self.clause(reason));
        }
        sentence
    }

    /// The whole cycle in a sentence that begins with the clearest edge.
    fn cycle(&self, cycle: &[Link<'_>]) -> Sentence {
        let ease = |link: &&Link<'_>| match link.kind {
            EdgeKind::RW => 0,
            EdgeKind::Read => 1,
            EdgeKind::WW => 2,
            EdgeKind::Process | EdgeKind::RealTime => 3,
        };
        let Some(first) = cycle.iter().min_by_key(ease) else {
            return Sentence::default();
        };
        let sentence = self
            .clause(first)
            .then(fill_template(first, ", so {from} came before {to}; yet "));
        let others: Vec<&Link<'_>> = cycle.iter().filter(|link| !std::ptr::eq(*link, first)).collect();
        if let [other] = others.as_slice() {
            return sentence.then(self.clause(other)).text(".");
        }
        let mut sentence = sentence.then(fill_template(first, "{to} came before {from} by way of "));
        // List the intermediate transactions. The sentence already names `first.to`.
        let between: Vec<&Link<'_>> = others.into_iter().filter(|link| link.from != first.to).collect();
        for (index, link) in between.iter().enumerate() {
            let text = match index {
                0 => "{from}",
                _ if index + 1 == between.len() => " and {from}",
                _ => ", {from}",
            };
            sentence = sentence.then(fill_template(link, text));
        }
        sentence.text(".")
    }
}
