//! Explanations of violations of several registers. Most violations get a general explanation, but a register
//! that returns to an older value gets a specific one.

use super::definition::kinds;
use super::{MultiRegister, Step, read_values};
use crate::objects::object::Object;
use crate::objects::recorded::{operation, wait};
use crate::objects::rollback;
use crate::proof::format::value_beside;
use crate::verdict::sentence;
use crate::{CallOf, Explanation};
use history::{NEVER, Operation, Outcome, Value};

/// Larger cores get a general explanation, because each pair of transactions takes a pass over the history.
const CLASSIFIED_MAX: usize = 12;

type Transaction<'h> = CallOf<MultiRegister<'h>>;

impl MultiRegister<'_> {
    /// Explains a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&Transaction<'_>]) -> Explanation {
        let compared = if core.len() <= CLASSIFIED_MAX { core } else { &[] };
        let pairs = compared
            .iter()
            .flat_map(|first| compared.iter().map(move |second| (*first, *second)));
        let mut explanation = pairs
            .filter(|(first, second)| first.precedes(second))
            .find_map(|(first, second)| self.explain_pair(first, second))
            .unwrap_or_else(|| Explanation::general(name, core.len()));
        if let Some(initial) = self.initial.first().copied().flatten() {
            let rule = match explanation.rule.is_empty() {
                true => "A read returns the latest value.",
                false => &explanation.rule,
            };
            explanation.rule = format!(
                "{rule} At first, every register held {}.",
                self.show(initial, initial)
            );
        }
        explanation
    }

    /// Explains a register that went back: `first` read a value, and the later `second` read an older value.
    fn explain_pair(&self, first: &Transaction<'_>, second: &Transaction<'_>) -> Option<Explanation> {
        let found = read_values(&first.input, first.output.as_ref());
        let later = read_values(&second.input, second.output.as_ref());
        let (register, newer, older) = found.iter().find_map(|(register, newer)| {
            let mut later = later.iter();
            let (_, older) = later.find(|(other, older)| other == register && older != newer)?;
            self.is_newer(*register, *newer, *older)
                .then_some((*register, *newer, *older))
        })?;
        let name = self.transactions.register_name(register, &self.values);
        let from = operation(self.history, first);
        let is_rolled_back = self.is_rolled_back(from, register, newer, older);
        let (newer, older) = (self.show(newer, older), self.show(older, newer));
        let (kind, sentence, rule) = match is_rolled_back {
            true => (
                kinds::DIRTY_READ,
                format!(
                    "Client {} read {newer} from {name}, but it was never committed:{} later {name} was back at {older}.",
                    self.history.client(from),
                    wait(self.history, first, second)
                ),
                "Only committed values are read.",
            ),
            false => (
                kinds::GOING_BACK,
                format!("{name} went back from {newer} to {older} without a write of {older} in between."),
                "A value that was replaced comes back only if it is written again.",
            ),
        };
        Some(kind.explanation(sentence, rule))
    }

    /// Whether all writes of one value had completed before the first write of the other began.
    fn is_newer(&self, register: u32, newer: Value, older: Value) -> bool {
        let writes = |value: Value| {
            let may_write = move |operation: &&Operation| {
                operation.outcome != Outcome::Fail
                    && self.writes(operation, register, |written| written == value)
            };
            self.history.operations.iter().filter(may_write)
        };
        let first = writes(newer).map(|write| write.invoke).min();
        writes(older).all(|write| Some(write.complete) < first) && first.is_some()
    }

    /// Whether `newer`, which the transaction `found` read, was rolled back to `older`: no write of `newer`
    /// was acknowledged, and all other reads returned `older` until the next acknowledged write.
    fn is_rolled_back(&self, found: &Operation, register: u32, newer: Value, older: Value) -> bool {
        let operations = self.history.operations.iter();
        let operations: Vec<&Operation> = operations
            .filter(|operation| operation.outcome == Outcome::Ok)
            .collect();
        let replacing = operations.iter().filter(|operation| {
            self.writes(operation, register, |written| {
                written == newer || !operation.precedes(found)
            })
        });
        let replaced = replacing.map(|write| write.invoke).min().unwrap_or(NEVER);
        rollback::is_rolled_back(&operations, |operation| {
            let (input, output) = self.parse(operation).ok()??;
            let read = read_values(&input, output.as_ref());
            match read.iter().find(|(other, _)| *other == register)?.1 {
                found if found == newer => Some(true),
                found if found == older && operation.complete < replaced => Some(false),
                _ => None,
            }
        })
    }

    fn writes(&self, operation: &Operation, register: u32, is_wanted: impl Fn(Value) -> bool) -> bool {
        let transaction = self.transactions.op(operation.input);
        transaction.iter().flat_map(|steps| steps.iter()).any(
            |step| matches!(*step, Step::Write(other, written) if other == register && is_wanted(written)),
        )
    }

    /// Formats and marks a value for comparison with `other`.
    fn show(&self, shown: Value, other: Value) -> String {
        sentence::value(&value_beside(&self.values, shown, [other]))
    }
}
