//! The interval in which one object lost its last acknowledged value, for registers, sets and lists.
//!
//! An object is left out if its history does not prove such an interval, for example because a removal could
//! explain the missing value.

use super::super::build::bounded;
use super::super::violation::sources::swapped_in;
use checker::{Analysis, Diagnoses, Fate};
use history::timeline::phase_start_ns;
use history::{History, Operation, Outcome, Phase, functions};
use rustc_hash::FxHashSet;
use serde_json::Value;
use std::collections::BTreeMap;

/// The two operations that enclose a loss.
pub struct Interval<'a> {
    pub value: Value,
    /// The last operation that wrote or returned the value.
    pub seen: &'a Operation,
    /// The first read after `seen` that missed the value.
    pub missed: &'a Operation,
}

impl Interval<'_> {
    pub fn start_ns(&self) -> u64 {
        self.seen.start_ns
    }

    pub fn end_ns(&self) -> u64 {
        self.missed.end_ns
    }
}

/// The intervals of the invalid objects that lost data.
pub fn intervals<'a>(history: &'a History, analysis: &Analysis, diagnoses: &Diagnoses) -> Vec<Interval<'a>> {
    let is_lost = |key: &&u32| diagnoses.evidence(**key).is_some_and(|it| it.fate == Fate::Lost);
    let mut keys = analysis.invalid_keys.iter().filter(is_lost).peekable();
    if keys.peek().is_none() || !history.has_times() {
        return Vec::new();
    }
    let final_ns = phase_start_ns(history, Phase::Final).unwrap_or(0);
    // The times of a stepped round mean nothing.
    let keys = keys.filter(|key| !history.setup.is_stepped(history.keys[**key as usize]));
    let mut objects: BTreeMap<u32, Vec<&Operation>> = keys.map(|key| (*key, Vec::new())).collect();
    for operation in history.operations.iter().filter(|it| it.outcome != Outcome::Fail) {
        objects
            .entry(operation.key)
            .and_modify(|object| object.push(operation));
    }
    let objects = objects.into_values().map(|operations| Object {
        history,
        operations,
        final_ns,
    });
    objects.filter_map(|object| object.interval()).collect()
}

/// The operations on one object that may have taken effect, by invocation.
struct Object<'a> {
    history: &'a History,
    operations: Vec<&'a Operation>,
    /// The start of the final reads; 0 if the history does not mark them.
    final_ns: u64,
}

impl<'a> Object<'a> {
    fn interval(&self) -> Option<Interval<'a>> {
        let last = self
            .reads()
            .next_back()
            .filter(|last| last.start_ns >= self.final_ns)?;
        let has_only = |names: &[&str]| {
            let mut used = self.operations.iter().map(|operation| self.function(operation));
            used.all(|name| functions::is_read_only(name) || names.contains(&name))
        };
        let interval = if has_only(&["write", "cas"]) {
            self.of_register(last)
        } else if has_only(&["add", "append", "broadcast"]) {
            self.of_collection(last)
        } else {
            None
        };
        interval.filter(|interval| interval.start_ns() <= interval.end_ns())
    }

    /// The last read must have returned a value that is older than an acknowledged update.
    fn of_register(&self, last: &'a Operation) -> Option<Interval<'a>> {
        // The argument of a versioned compare-and-set is not a pair, and its value is unknown here.
        let written = |update: &Operation| match swapped_in(self.history, update) {
            Some(new) => self.json(update.input).is_array().then_some(new),
            None => Some(self.json(update.input)),
        };
        let old = self.json(last.output);
        let update = self.updates().rfind(|update| update.precedes(last))?;
        let mut sources = self
            .updates()
            .filter(|other| written(other).as_ref() == Some(&old));
        if !sources.all(|source| source.precedes(update)) {
            return None;
        }
        let value = written(update)?;
        let returns = |read: &Operation, value: &Value| self.json(read.output) == *value;
        let (seen, missed) =
            self.enclose(update, |read| returns(read, &value), |read| returns(read, &old))?;
        let input = bounded(self.history, update.input);
        let new = swapped_in(self.history, update).and(input.get(1).cloned());
        let value = new.unwrap_or(input);
        Some(Interval { value, seen, missed })
    }

    /// The last read must lack an acknowledged element.
    fn of_collection(&self, last: &'a Operation) -> Option<Interval<'a>> {
        let elements = |read: &Operation| match self.json(read.output) {
            Value::Array(elements) => Some(elements),
            // A counter, which also has `add`, returns a number.
            Value::Null if self.reads().any(|it| self.json(it.output).is_array()) => Some(Vec::new()),
            _ => None,
        };
        let left: FxHashSet<String> = elements(last)?.iter().map(Value::to_string).collect();
        let is_lost = |update: &Operation| !left.contains(&self.json(update.input).to_string());
        let update = self.updates().rfind(|it| it.precedes(last) && is_lost(it))?;
        let element = self.json(update.input);
        let has = |read: &Operation| {
            self.json(read.output)
                .as_array()
                .is_some_and(|it| it.contains(&element))
        };
        let (seen, missed) = self.enclose(update, has, |read| !has(read))?;
        let value = bounded(self.history, update.input);
        Some(Interval { value, seen, missed })
    }

    /// The last operation that shows the value of an update, and the first later read that misses it. `None` if
    /// a node still has the value in the end.
    fn enclose(
        &self,
        update: &'a Operation,
        shows: impl Fn(&Operation) -> bool,
        misses: impl Fn(&Operation) -> bool,
    ) -> Option<(&'a Operation, &'a Operation)> {
        let later = || self.reads().filter(|read| read.invoke > update.invoke);
        let finals = later().filter(|read| read.start_ns >= self.final_ns);
        let last_by_node: BTreeMap<u16, &Operation> = finals.map(|read| (read.node, read)).collect();
        if self.final_ns > 0 && last_by_node.values().any(|read| shows(read)) {
            return None;
        }
        let seen = later().rfind(|read| shows(read)).unwrap_or(update);
        let missed = later().find(|read| seen.precedes(read) && update.precedes(read) && misses(read))?;
        Some((seen, missed))
    }

    fn reads(&self) -> impl DoubleEndedIterator<Item = &'a Operation> {
        let operations = self.operations.iter().copied();
        operations.filter(|it| it.outcome == Outcome::Ok && self.function(it) == "read")
    }

    fn updates(&self) -> impl DoubleEndedIterator<Item = &'a Operation> {
        let operations = self.operations.iter().copied();
        operations.filter(|it| !functions::is_read_only(self.function(it)))
    }

    fn function(&self, operation: &Operation) -> &'a str {
        functions::canonical(self.history.function_name(operation))
    }

    fn json(&self, value: history::Value) -> Value {
        self.history.values.to_json(value)
    }
}
