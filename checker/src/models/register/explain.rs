//! Explanations of violations of a register: the kind and its sentence.
//!
//! With repeated values, a core does not show which write a read returned, or which value is newer. Each
//! sentence is therefore checked against the history, and replaced by a general sentence if it does not hold.
//!
//! Read next: `facts` for these checks, `order` for the reasons for an order.

mod facts;
mod order;

pub use order::explain_order;

use super::definition::kinds;
use super::{Op, Register, Response};
use crate::Call;
use crate::objects::names::upper_first;
use crate::objects::object::Object;
use crate::objects::recorded;
use crate::proof::explain::Explanation;
use crate::proof::format::{after_comma, gap, plain, through, value_beside};
use crate::verdict::sentence;
use history::{Outcome, Value};
use std::cmp::Reverse;

type RegisterCall = Call<Op, Response>;

/// Larger cores are not classified, because they rarely show a single kind of violation.
const CLASSIFIED_MAX: usize = 12;

pub const WRITTEN_FIRST: &str = "A value must be written before it can be read.";
const LATEST_WRITE: &str = "A read returns the latest value written before it began, or a newer one.";
pub const REPLACED_STAYS: &str = "A value that was replaced comes back only if it is written again.";

/// The value that the register held when a call took effect.
pub fn value_found(call: &RegisterCall) -> Option<Value> {
    match (call.input, call.output) {
        (Op::Read, Some(Response::Value(value))) => Some(value),
        (Op::Cas(old, _), Some(Response::Done)) => Some(old),
        _ => None,
    }
}

/// The value that a call wrote, if it took effect.
pub fn value_written(call: &RegisterCall) -> Option<Value> {
    match (call.input, call.output) {
        (Op::Write(value), _) => Some(value),
        (Op::Cas(_, new), output) if output != Some(Response::Failed) => Some(new),
        _ => None,
    }
}

/// Explains a core: returns the kind of violation, its sentence and the violated rule.
pub fn explain(register: &Register, name: &str, core: &[&RegisterCall]) -> Explanation {
    if core.len() > CLASSIFIED_MAX {
        return Explanation::general(name, core.len());
    }
    let case = Case { register, name, core };
    let explanation = case
        .unwritten()
        .or_else(|| case.two_winners())
        .or_else(|| case.failed_wrongly())
        .or_else(|| case.going_back())
        .or_else(|| case.missed_write())
        .unwrap_or_else(|| Explanation::general(name, core.len()));
    let initial = register.initial;
    if !initial.is_null() && core.iter().any(|call| value_found(call) == Some(initial)) {
        with_initial(explanation, LATEST_WRITE, name, &case.show(initial))
    } else {
        explanation
    }
}

/// See [`Object::describe_loss`].
pub fn describe_loss(register: &Register, name: &str, core: &[&RegisterCall]) -> Option<String> {
    Case { register, name, core }.loss()
}

/// Adds the initial value of `name` to the rule of an explanation, or to `default` if it has no rule.
pub fn with_initial(mut explanation: Explanation, default: &str, name: &str, initial: &str) -> Explanation {
    let rule = if explanation.rule.is_empty() {
        default
    } else {
        &explanation.rule
    };
    explanation.rule = format!("{rule} At first, {name} held {initial}.");
    explanation
}

/// A core to explain, with its register and the register's name in sentences.
struct Case<'a> {
    register: &'a Register<'a>,
    name: &'a str,
    core: &'a [&'a RegisterCall],
}

impl Case<'_> {
    /// A read of a value that had not been written.
    fn unwritten(&self) -> Option<Explanation> {
        let [reader] = self.core else { return None };
        let read = value_found(reader).filter(|read| *read != self.register.initial)?;
        let (found, shown) = (self.found(reader, read), self.show(read));
        let writes = || {
            let operations = self.operations(reader);
            operations.filter(|operation| self.value_written(operation) == Some(read))
        };
        let completed = self.operation(reader).complete;
        if let Some(first) = writes().find(|write| write.outcome != Outcome::Fail) {
            if first.invoke < completed {
                return self.unmet_condition(&found, read, writes().filter(|write| write.invoke < completed));
            }
            let gap = after_comma(gap(self.operation(reader), first));
            let sentence = format!("{found}{gap} before the first write of {shown} began.");
            return Some(kinds::READ_FROM_NOWHERE.explanation(sentence, WRITTEN_FIRST));
        }
        if writes().any(|write| write.invoke < completed) {
            let is_cas = |write: &history::Operation| self.register.history.function_name(write) == "cas";
            let update = if writes().all(is_cas) {
                "compare-and-set to"
            } else {
                "write of"
            };
            let failed = format!("{found}, but the {update} {shown} failed");
            let (kind, sentence) = match self.value_after(reader, read) {
                Some(older) if self.is_rolled_back(reader, read, older) => {
                    let later = self.back_at(older);
                    (kinds::DIRTY_READ, format!("{failed}, and {later}."))
                }
                _ => (kinds::ABORTED_EFFECT, format!("{failed}.")),
            };
            return Some(kind.explanation(sentence, "An operation that failed has no effect."));
        }
        let source = match self.write_to_other_key(reader, read) {
            None => "had never been written".to_owned(),
            Some(write) => {
                let history = self.register.history;
                let other_key = self.register.name(history, write.key);
                format!("had only been written to {other_key}{}", through(history, write))
            }
        };
        Some(kinds::READ_FROM_NOWHERE.explanation(format!("{found}, but {shown} {source}."), WRITTEN_FIRST))
    }

    /// A read that no order explains, although `writes` of its value had begun. So each of them has failed, or is a
    /// compare-and-set that cannot have found its expected value.
    fn unmet_condition<'o>(
        &self,
        found: &str,
        read: Value,
        writes: impl Iterator<Item = &'o history::Operation>,
    ) -> Option<Explanation> {
        let expected = |write| match self.register.op(write)? {
            Op::Cas(old, _) => Some(old),
            Op::Read | Op::Write(_) => None,
        };
        let writes = writes.filter(|write| write.outcome != Outcome::Fail);
        let expected: Vec<Value> = writes.map(expected).collect::<Option<_>>()?;
        let (shown, name) = (self.show(read), self.name);
        let sentence = match expected[..] {
            [old] => {
                let old = self.show(old);
                format!(
                    "{found}, but only a compare-and-set from {old} could have written {shown}, and {name} cannot have held {old}."
                )
            }
            _ => format!(
                "{found}, but only compare-and-sets whose conditions cannot have held could have written {shown}."
            ),
        };
        let rule = "A compare-and-set takes effect only if the register holds the expected value.";
        Some(kinds::READ_FROM_NOWHERE.explanation(sentence, rule))
    }

    /// Several compare-and-sets that replaced the same value.
    fn two_winners(&self) -> Option<Explanation> {
        let replaced = |call: &&RegisterCall| value_found(call).filter(|_| call.input != Op::Read);
        let replaced: Vec<Value> = self.core.iter().map(replaced).collect::<Option<_>>()?;
        let (first, others) = replaced.split_first()?;
        if others.is_empty() || others.iter().any(|other| other != first) {
            return None;
        }
        let winners = match replaced.len() {
            2 => "Two compare-and-sets both".to_owned(),
            more => format!("{more} compare-and-sets all"),
        };
        Some(kinds::TWO_WINNERS.explanation(
            format!("{winners} replaced {} in {}.", self.show(*first), self.name),
            "A value that was replaced is gone until it is written again.",
        ))
    }

    /// A compare-and-set that failed although the register held the expected value.
    fn failed_wrongly(&self) -> Option<Explanation> {
        let failed = self
            .core
            .iter()
            .find(|call| call.output == Some(Response::Failed))?;
        let Op::Cas(old, _) = failed.input else {
            return None;
        };
        let client = recorded::client(self.register.history, failed);
        let (shown, name) = (self.show(old), self.name);
        Some(kinds::REFUSED_WRONGLY.explanation(
            format!(
                "Client {client} failed to replace {shown} in {name} although {name} held {shown} all the \
                 time."
            ),
            "A compare-and-set fails only if the register holds another value.",
        ))
    }

    /// A value was read, then another, then the first again.
    fn going_back(&self) -> Option<Explanation> {
        let core = self.core;
        let last = latest(core, |call| value_found(call).is_some())?;
        let old = value_found(last)?;
        let newer = latest(core, |call| {
            let is_newer = value_found(call).is_some_and(|read| read != old);
            is_newer && call.input == Op::Read && call.precedes(last)
        })?;
        let read_between = value_found(newer)?;
        let was_there_before = |call: &&RegisterCall| {
            let is_old = value_found(call) == Some(old) || value_written(call) == Some(old);
            is_old && call.invoke < newer.invoke
        };
        let is_initial = old == self.register.initial;
        if !is_initial && !core.iter().any(was_there_before) || self.is_newer(last, old, read_between) {
            return None;
        }
        // A value that is written only once cannot reappear after it was replaced.
        let was_found = |call: &&RegisterCall| value_found(call) == Some(old) && call.precedes(newer);
        let is_used_up = self.is_unique(last, old) && core.iter().any(was_found);
        if !is_used_up && self.may_be_written_between(old, newer, last) {
            return None;
        }
        if self.is_rolled_back(newer, read_between, old) {
            let wait = recorded::wait(self.register.history, newer, last);
            let (found, later) = (self.found(newer, read_between), self.back_at(old));
            let sentence = format!("{found}, but it did not last:{wait} {later}.");
            return Some(kinds::DIRTY_READ.explanation(sentence, "Only committed values are read."));
        }
        let history = self.register.history;
        // Another replica may only lag.
        if recorded::replica(history, newer) != recorded::replica(history, last) {
            let sentence = format!(
                "{}, after client {} had read the newer {}.",
                self.found(last, old),
                recorded::client(history, newer),
                self.show(read_between)
            );
            return Some(kinds::GOING_BACK.explanation(sentence, REPLACED_STAYS));
        }
        let (name, old, newer) = (upper_first(self.name), self.show(old), self.show(read_between));
        let sentence = if is_initial {
            format!("{name} went back from {newer} to {old}, its initial value.")
        } else {
            format!("{name} went back from {newer} to {old} without a write of {old} in between.")
        };
        Some(kinds::GOING_BACK.explanation(sentence, REPLACED_STAYS))
    }

    /// A read that began after a write had completed, but returned an older value.
    fn missed_write(&self) -> Option<Explanation> {
        let mut readers = self.core.to_vec();
        readers.sort_by_key(|call| Reverse(call.invoke));
        let (reader, old, write) = readers.into_iter().find_map(|reader| {
            let old = value_found(reader)?;
            let write = latest(self.core, |call| {
                let is_other = value_written(call).is_some_and(|written| written != old);
                is_other && call.precedes(reader) && self.is_older(old, call, reader)
            })?;
            Some((reader, old, write))
        })?;
        let written = value_written(write)?;
        let update = match write.input {
            _ if self.register.is_deletion(written) => "its deletion".to_owned(),
            Op::Write(_) => format!("the write of {}", self.show(written)),
            _ => format!("the change to {}", self.show(written)),
        };
        let wait = after_comma(recorded::wait(self.register.history, write, reader));
        let sentence = format!("{}{wait} after {update} had completed.", self.found(reader, old));
        Some(kinds::MISSED_UPDATE.explanation(sentence, LATEST_WRITE))
    }

    /// The core is the evidence of [`Object::describe_loss`].
    fn loss(&self) -> Option<String> {
        let [write, reader, dissent @ ..] = self.core else {
            return None;
        };
        let (written, old) = (value_written(write)?, value_found(reader)?);
        let (shown, name) = (self.show(written), self.name);
        if let [current] = dissent {
            let node = |call| self.register.history.node_name(self.operation(call)).map(plain);
            let (one, other) = (node(reader)?, node(current)?);
            let (old, new) = (self.show(old), self.show(value_found(current)?));
            return Some(format!(
                "In the end {one} returned {old} from {name}, but {other} returned {new}."
            ));
        }
        let is_deletion = self.register.is_deletion(written);
        let update = match write.input {
            _ if is_deletion => format!("The deletion of {name} was acknowledged"),
            Op::Write(_) => format!("The write of {shown} to {name} was acknowledged"),
            _ => format!("The change of {name} to {shown} was acknowledged"),
        };
        let mut operations = self.operations(reader);
        let end = if is_deletion || operations.any(|operation| self.value_found(operation) == Some(written)) {
            format!("in the end a read returned {}", self.show(old))
        } else {
            "no later read returned it".to_owned()
        };
        Some(format!("{update}, but {end}."))
    }

    /// Formats and marks a value. A long value is shortened so that it still differs from the other values of
    /// the core.
    fn show(&self, shown: Value) -> String {
        let others = self.core.iter().flat_map(|call| {
            let values = match call.input {
                Op::Read => [None; 2],
                Op::Write(new) => [Some(new), None],
                Op::Cas(old, new) => [Some(old), Some(new)],
            };
            values.into_iter().flatten().chain(value_found(call))
        });
        sentence::value(&value_beside(&self.register.values, shown, others))
    }

    fn back_at(&self, value: Value) -> String {
        format!("later {} was back at {}", self.name, self.show(value))
    }

    /// The start of a sentence about a value that a call found: "Client 7 read 9 from x".
    fn found(&self, call: &RegisterCall, found: Value) -> String {
        let client = recorded::client(self.register.history, call);
        let (shown, name) = (self.show(found), self.name);
        match call.input {
            Op::Read => format!("Client {client} read {shown} from {name}"),
            _ => format!("Client {client} replaced {shown} in {name}"),
        }
    }
}

/// The last-invoked call of a core that satisfies `fits`.
fn latest<'a>(core: &[&'a RegisterCall], fits: impl Fn(&RegisterCall) -> bool) -> Option<&'a RegisterCall> {
    let calls = core.iter().copied().filter(|call| fits(call));
    calls.max_by_key(|call| call.invoke)
}
