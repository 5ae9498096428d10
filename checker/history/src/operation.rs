//! A history in memory: one row per operation, with its invocation and its completion.
//!
//! [`crate::read`] builds it from files. Arguments and results are [`Value`]s, whose text is in
//! [`History::values`]; names of functions, nodes and objects are indices into tables.

use crate::{Cause, Header, Note, Promises, Subscription, Value, Values, WatchEvent};
use indexmap::IndexSet;
use rustc_hash::{FxHashMap, FxHashSet};

pub use crate::outcome::{NEVER, Outcome};

/// One operation. Its number is its index in [`History::operations`].
///
/// Real time is the order of *events* in the file, not of their timestamps: `a` precedes `b`
/// exactly when `a.complete < b.invoke`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The argument.
    pub input: Value,
    /// The result of an `ok`; null otherwise.
    pub output: Value,
    /// Time of the invocation, in nanoseconds on the run's clock.
    pub start_ns: u64,
    /// Time of the completion (also for `info`); `u64::MAX` if none was recorded.
    pub end_ns: u64,
    /// Event number of the invocation.
    pub invoke: u32,
    /// Event number of the completion; [`NEVER`] for `info`, which may still take effect.
    pub complete: u32,
    /// The logical process.
    pub process: u32,
    /// The object, as an index into [`History::keys`]. Histories without keys have the single key
    /// null.
    pub key: u32,
    /// The node that the client called, as an index into [`History::nodes`]; `u16::MAX` if unknown.
    pub node: u16,
    /// The function, as an index into [`History::functions`].
    pub f: u8,
    /// How the operation ended.
    pub outcome: Outcome,
}

impl Operation {
    /// Whether this operation completed before `other` was invoked.
    pub fn precedes(&self, other: &Operation) -> bool {
        self.complete < other.invoke
    }

    /// Time of the completion, or of the invocation if no completion was recorded.
    #[inline]
    pub fn known_end_ns(&self) -> u64 {
        match self.end_ns {
            u64::MAX => self.start_ns,
            end_ns => end_ns,
        }
    }
}

/// A truncated last line, as a killed run leaves behind. Readers accept the file and report the line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TornTail {
    /// Line number in the file, from 1.
    pub line: usize,
    /// Length of the truncated line in bytes.
    pub bytes: usize,
}

/// An event with an earlier timestamp than the event on the line before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutOfOrderEvent {
    /// Line number in the file, from 1.
    pub line: usize,
    /// Event number.
    pub event: u32,
    /// Difference in nanoseconds.
    pub by_ns: u64,
}

/// A whole history in memory.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The header line, if the file has one.
    pub header: Option<Header>,
    /// The system's guarantees where they differ from the model's, from the header line.
    pub promises: Promises,
    /// The roles and rounds of the run.
    pub setup: crate::Setup,
    /// All operations, in the order of their invocations.
    pub operations: Vec<Operation>,
    /// Faults, phases and exits, each with its time in nanoseconds, in order.
    pub notes: Vec<(u64, Note)>,
    /// The text behind each [`Value`].
    pub values: Values,
    /// The objects, in the order of their first operation.
    pub keys: Vec<Value>,
    /// Names of functions, in the order of their first use.
    pub functions: Vec<String>,
    /// Names of nodes: the header's first, then others in the order of their first operation.
    pub nodes: Vec<String>,
    /// Error texts of `fail` and `info` completions, by operation number.
    pub errors: FxHashMap<u32, Box<str>>,
    /// Why operations did not succeed, by operation number, where the file records it.
    pub causes: FxHashMap<u32, Cause>,
    /// Numbers of the operations marked as `redelivered`.
    pub redelivered: FxHashSet<u32>,
    /// The revision that an operation created or saw, by operation number, where the file has one.
    pub revisions: FxHashMap<u32, u64>,
    /// The subscriptions, in the order of their invocations.
    pub subscriptions: Vec<Subscription>,
    /// The events of all subscriptions, in the order of their arrival.
    pub watch_events: Vec<WatchEvent>,
    /// The clients as the file names them, by process, as JSON. A process that has its number from the file needs no entry.
    pub client_names: FxHashMap<u32, std::sync::Arc<str>>,
    /// Whether the history is for a model that the user has written, so that the names in [`crate::functions`] have no meaning.
    pub has_own_model: bool,
    /// The actions of another tool's nemesis, in the order of their lines.
    pub nemesis_actions: Vec<crate::NemesisAction>,
    /// The positions of the events in the file. Only [`Import`](crate::Import) records them.
    pub lines: crate::SourceLines,
    /// Number of events in the file, including notes but not the header.
    pub events: usize,
    /// The truncated last line, if there was one.
    pub torn: Option<TornTail>,
    /// The first ten thousand events with an out-of-order timestamp.
    pub backwards: Vec<OutOfOrderEvent>,
    /// Whether `drain` operations were expanded into dequeues.
    pub has_drains: bool,
    /// Assumptions of the reader to report to the user, as complete sentences.
    pub remarks: Vec<String>,
}

impl History {
    /// The index of a function, if any operation uses it.
    pub fn function(&self, name: &str) -> Option<u8> {
        self.functions.iter().position(|f| f == name).map(|i| i as u8)
    }

    /// The function name of an operation.
    pub fn function_name(&self, operation: &Operation) -> &str {
        &self.functions[operation.f as usize]
    }

    /// The name of the node that the client called, if the file records it.
    pub fn node_name(&self, operation: &Operation) -> Option<&str> {
        self.nodes.get(operation.node as usize).map(String::as_str)
    }

    /// The client that ran an operation: its process number, modulo the number of clients if that is known.
    pub fn client(&self, operation: &Operation) -> u64 {
        self.client_of(operation.process)
    }

    /// The client of an operation as the file names it, as JSON; null for a record without a client. Only a
    /// history with [its own model](History::has_own_model) keeps names; others have [`History::client`], or the
    /// process if the requests of the run had that number.
    pub fn recorded_client(&self, operation: &Operation) -> String {
        let name = self.client_names.get(&operation.process);
        match name.filter(|_| self.has_own_model) {
            Some(name) => name.to_string(),
            None if self.setup.clients_are_processes => operation.process.to_string(),
            None => self.client(operation).to_string(),
        }
    }

    pub(crate) fn client_of(&self, process: u32) -> u64 {
        let process = u64::from(process);
        match &self.header {
            Some(header) if header.clients > 0 => process % header.clients,
            _ => process,
        }
    }

    /// Why the operation with this number did not succeed. `None` if the file does not record the cause, as in
    /// the histories of other tools.
    pub fn cause(&self, number: u32) -> Option<Cause> {
        self.causes.get(&number).copied()
    }

    /// The name of an object as JSON text.
    pub fn key_name(&self, key: u32) -> String {
        self.values.json(self.keys[key as usize]).into_owned()
    }

    /// Makes the outcome of an operation unknown, and records `reason` as its error.
    ///
    /// The operation's process may still have later operations, which other tools do not accept.
    pub fn set_unknown(&mut self, number: u32, reason: &str) {
        let operation = &mut self.operations[number as usize];
        operation.outcome = Outcome::Info;
        (operation.output, operation.complete) = (Value::NULL, NEVER);
        self.errors.insert(number, reason.into());
        self.causes.insert(number, Cause::Other);
        self.redelivered.remove(&number);
        self.revisions.remove(&number);
    }

    /// Keeps only the operations on the named object. `name` is JSON text, or a string without its quotes.
    ///
    /// Notes are kept, and operations are renumbered. Returns false, and changes nothing, if there is no such
    /// object.
    pub fn keep_object(&mut self, name: &str) -> bool {
        let quoted = serde_json::Value::from(name).to_string();
        let find = |name: &str| (0..self.keys.len() as u32).find(|key| self.key_name(*key) == name);
        let Some(key) = find(name).or_else(|| find(&quoted)) else {
            return false;
        };
        let mut numbers = Vec::with_capacity(self.operations.len());
        let mut kept = Vec::new();
        for operation in &self.operations {
            numbers.push((operation.key == key).then_some(kept.len() as u32));
            if operation.key == key {
                kept.push(Operation { key: 0, ..*operation });
            }
        }
        (self.operations, self.keys) = (kept, vec![self.keys[key as usize]]);
        self.renumber_details(|number| *numbers.get(number as usize)?);
        self.keep_subscriptions(self.keys[0]);
        true
    }

    /// Moves errors, causes, redeliveries and revisions to the new numbers of their operations. `None` drops them.
    pub(crate) fn renumber_details(&mut self, new: impl Fn(u32) -> Option<u32>) {
        let errors = self.errors.drain();
        self.errors = errors.filter_map(|(old, it)| Some((new(old)?, it))).collect();
        let causes = self.causes.drain();
        self.causes = causes.filter_map(|(old, it)| Some((new(old)?, it))).collect();
        let revisions = self.revisions.drain();
        self.revisions = revisions.filter_map(|(old, it)| Some((new(old)?, it))).collect();
        self.redelivered = self.redelivered.drain().filter_map(new).collect();
    }

    /// Renames functions, and merges functions that get the same name.
    pub(crate) fn rename_functions(&mut self, new_name: impl Fn(&str) -> String) {
        let mut functions: IndexSet<String> = IndexSet::new();
        let new_index = |name: &String| functions.insert_full(new_name(name)).0 as u8;
        let new_indices: Vec<u8> = self.functions.iter().map(new_index).collect();
        self.functions = functions.into_iter().collect();
        for operation in &mut self.operations {
            operation.f = new_indices[operation.f as usize];
        }
    }

    /// The client behind a subscription, like [`History::client`].
    pub fn subscriber(&self, subscription: &Subscription) -> u64 {
        self.client_of(subscription.process)
    }

    /// Keeps the subscriptions to one key, and renumbers them in their events.
    fn keep_subscriptions(&mut self, key: Value) {
        let mut numbers = vec![NEVER; self.subscriptions.len()];
        let mut kept = Vec::new();
        for (number, subscription) in std::mem::take(&mut self.subscriptions).into_iter().enumerate() {
            if subscription.key == Some(key) {
                numbers[number] = kept.len() as u32;
                kept.push(subscription);
            }
        }
        self.subscriptions = kept;
        self.watch_events.retain_mut(|event| {
            event.subscription = numbers[event.subscription as usize];
            event.subscription != NEVER
        });
    }

    /// Whether the events have timestamps. Some histories of other tools only record the order.
    pub fn has_times(&self) -> bool {
        // Usually the first operation decides.
        self.operations
            .iter()
            .any(|operation| operation.known_end_ns() > 0)
            || self.notes.iter().any(|(time_ns, _)| *time_ns > 0)
            || self.watch_events.iter().any(|event| event.time_ns > 0)
    }

    /// The latest time in the history, in nanoseconds.
    pub fn end_ns(&self) -> u64 {
        let operations = self.operations.iter().map(Operation::known_end_ns);
        let notes = self.notes.iter().map(|(time_ns, _)| *time_ns);
        let events = self.watch_events.iter().map(|event| event.time_ns);
        operations.chain(notes).chain(events).max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    const TWO_OBJECTS: &str = r#"{"process":0,"type":"invoke","f":"propose","key":1,"value":17}
{"process":1,"type":"invoke","f":"propose","key":"b","value":5}
{"process":0,"type":"ok","f":"propose","key":1,"value":17}
{"process":1,"type":"info","f":"propose","key":"b","value":5,"error":"timeout"}
"#;

    #[test]
    fn keeping_one_object_keeps_the_errors_of_its_operations() {
        let mut history = crate::read_bytes(TWO_OBJECTS.as_bytes()).unwrap();
        assert!(!history.keep_object("c"));
        assert_eq!(history.operations.len(), 2, "nothing was changed");
        assert!(history.keep_object("b"));
        assert_eq!((history.operations.len(), history.keys.len()), (1, 1));
        assert_eq!(history.key_name(history.operations[0].key), "\"b\"");
        assert_eq!(history.errors[&0].as_ref(), "timeout");
        assert!(history.keep_object("\"b\""), "the name may have quotes");
    }
}
