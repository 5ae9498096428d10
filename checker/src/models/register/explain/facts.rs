//! Facts about a register that follow from the whole history. An explanation may claim only these facts.

use super::{Case, RegisterCall, value_found, value_written};
use crate::models::register::Op;
use crate::objects::object::Object;
use crate::objects::{recorded, rollback};
use history::{NEVER, Operation, Outcome, Value};

impl Case<'_> {
    /// Whether `old`, which `reader` observed, is older than the value of `write`: every possible writer of
    /// `old` completed before `write` was invoked.
    pub(super) fn is_older(&self, old: Value, write: &RegisterCall, reader: &RegisterCall) -> bool {
        let (write, end) = (self.operation(write), self.operation(reader).complete);
        let mut writers = self.writers(reader, old).filter(|writer| writer.invoke < end);
        writers.all(|writer| writer.precedes(write))
    }

    /// Whether `value` was certainly written after all writes of `other`.
    pub(super) fn is_newer(&self, call: &RegisterCall, value: Value, other: Value) -> bool {
        let last_end = self.writers(call, other).map(|writer| writer.complete).max();
        self.writers(call, value)
            .any(|writer| Some(writer.invoke) > last_end)
    }

    /// Whether `value`, which `call` observed, was rolled back to `older`: no write of `value` was
    /// acknowledged, and all other calls observed `older` until the next acknowledged write.
    pub(super) fn is_rolled_back(&self, call: &RegisterCall, value: Value, older: Value) -> bool {
        let Some(first_try) = self
            .operations(call)
            .find(|it| self.value_written(it) == Some(value))
        else {
            return false;
        };
        let calls = recorded::calls(self.register, self.register.history, call);
        // Acknowledged writes of the value itself, or that may have replaced it.
        let is_replacing = |write: &&RegisterCall| {
            write.is_required()
                && value_written(write).is_some_and(|new| new == value || !write.precedes(call))
        };
        let replaced = calls.iter().find(is_replacing).map_or(NEVER, |it| it.invoke);
        self.writers(call, older).all(|writer| writer.precedes(first_try))
            && rollback::is_rolled_back(self.register.history, &calls, |other| {
                let found = value_found(other)?;
                (found == value || found == older && other.complete < replaced).then_some(found == value)
            })
    }

    /// The first value other than `value` that was observed after `call`.
    pub(super) fn value_after(&self, call: &RegisterCall, value: Value) -> Option<Value> {
        let later = self
            .operations(call)
            .filter(|it| self.operation(call).precedes(it));
        let mut found = later.filter_map(|operation| self.value_found(operation));
        found.find(|other| *other != value)
    }

    /// Whether a write of the value was pending between the start of `newer` and the end of `last`.
    pub(super) fn may_be_written_between(
        &self,
        value: Value,
        newer: &RegisterCall,
        last: &RegisterCall,
    ) -> bool {
        let (start, end) = (self.operation(newer).invoke, self.operation(last).complete);
        self.writers(last, value)
            .any(|writer| writer.invoke < end && writer.complete > start)
    }

    /// A write of the value to another key, if only that key had received the value when `reader` completed.
    /// The value may have leaked from that key.
    pub(super) fn write_to_other_key(&self, reader: &RegisterCall, value: Value) -> Option<&Operation> {
        let at = self.operation(reader);
        let operations = self.register.history.operations.iter();
        let mut writes = operations
            .take_while(|operation| operation.invoke < at.complete)
            .filter(|operation| operation.key != at.key && operation.outcome != Outcome::Fail)
            .filter(|operation| self.value_written(operation) == Some(value));
        let first = writes.next()?;
        writes.all(|other| other.key == first.key).then_some(first)
    }

    /// Whether the register held a value during at most one interval: either it has only one possible writer,
    /// or it is the initial value and was never written.
    pub(super) fn is_unique(&self, call: &RegisterCall, value: Value) -> bool {
        let writers = self.writers(call, value).take(2).count();
        writers + usize::from(value == self.register.initial) <= 1
    }

    fn writers(&self, call: &RegisterCall, value: Value) -> impl Iterator<Item = &Operation> {
        self.operations(call).filter(move |operation| {
            operation.outcome != Outcome::Fail && self.value_written(operation) == Some(value)
        })
    }

    /// The value that an operation writes if it takes effect.
    pub(super) fn value_written(&self, operation: &Operation) -> Option<Value> {
        match self.register.op(operation)? {
            Op::Write(new) | Op::Cas(_, new) => Some(new),
            Op::Read => None,
        }
    }

    pub(super) fn value_found(&self, operation: &Operation) -> Option<Value> {
        let needs = self.register.access(operation).needs;
        needs.filter(|_| operation.outcome == Outcome::Ok)
    }

    pub(super) fn operations(&self, call: &RegisterCall) -> impl Iterator<Item = &Operation> {
        recorded::on_same_object(self.register.history, call)
    }

    pub(super) fn operation(&self, call: &RegisterCall) -> &Operation {
        recorded::operation(self.register.history, call)
    }
}
