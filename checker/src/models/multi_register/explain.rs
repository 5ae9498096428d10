//! Explanations of violations of several registers. Most violations get a general explanation, but a register
//! that returns to an older value gets a specific one.

use super::definition::kinds;
use super::{MultiRegister, Op, Response, reads, writes};
use crate::models::register::{REPLACED_STAYS, with_initial};
use std::cell::LazyCell;

use crate::objects::recorded::{calls, client, replica, wait};
use crate::objects::rollback;
use crate::proof::format::value_beside;
use crate::verdict::sentence;
use crate::{Call, Explanation};
use history::{NEVER, Value};

/// Larger cores get a general explanation, because each pair of transactions takes a pass over the history.
const CLASSIFIED_MAX: usize = 12;

type Transaction = Call<Op, Response>;

impl MultiRegister<'_> {
    /// Explains a core: returns the kind of violation, its sentence and the violated rule.
    pub(super) fn classify(&self, name: &str, core: &[&Transaction]) -> Explanation {
        let compared = if core.len() <= CLASSIFIED_MAX { core } else { &[] };
        let pairs = compared
            .iter()
            .flat_map(|first| compared.iter().map(move |second| (*first, *second)));
        let explanation = pairs
            .filter(|(first, second)| first.precedes(second))
            .find_map(|(first, second)| self.explain_pair(first, second))
            .unwrap_or_else(|| Explanation::general(name, core.len()));
        let Some(&Some(initial)) = self.initial.first() else {
            return explanation;
        };
        let initial = self.show(initial, initial);
        with_initial(
            explanation,
            "A read returns the latest value.",
            "every register",
            &initial,
        )
    }

    /// Explains a register that went back: `first` read a value, and the later `second` read an older value.
    fn explain_pair(&self, first: &Transaction, second: &Transaction) -> Option<Explanation> {
        let (found, later) = (reads(first), reads(second));
        let calls = LazyCell::new(|| calls(self, self.history, first));
        let (register, newer, older) = found.into_iter().find_map(|(register, newer)| {
            let (_, older) = later
                .iter()
                .find(|(other, older)| *other == register && *older != newer)?;
            is_newer(&calls, (register, newer), (register, *older)).then_some((register, newer, *older))
        })?;
        let is_rolled_back = self.is_rolled_back(&calls, first, register, newer, older);
        let name = self.register_name(register);
        let (newer, older) = (self.show(newer, older), self.show(older, newer));
        Some(if is_rolled_back {
            let (client, wait) = (client(self.history, first), wait(self.history, first, second));
            let sentence = format!(
                "Client {client} read {newer} from {name}, but it did not last:{wait} later {name} was back at {older}."
            );
            kinds::DIRTY_READ.explanation(sentence, "Only committed values are read.")
        } else if replica(self.history, first) != replica(self.history, second) {
            let [one, other] = [first, second].map(|it| client(self.history, it));
            let sentence = format!(
                "Client {other} read {older} from {name}, after client {one} had read the newer {newer}."
            );
            kinds::GOING_BACK.explanation(sentence, REPLACED_STAYS)
        } else {
            let sentence =
                format!("{name} went back from {newer} to {older} without a write of {older} in between.");
            kinds::GOING_BACK.explanation(sentence, REPLACED_STAYS)
        })
    }

    /// Whether `newer`, which the transaction `found` read, was rolled back to `older`: no write of `newer`
    /// was acknowledged, and all other reads returned `older` until the next acknowledged write.
    fn is_rolled_back(
        &self,
        calls: &[Transaction],
        found: &Transaction,
        register: u32,
        newer: Value,
        older: Value,
    ) -> bool {
        let is_replacing = |call: &&Transaction| {
            let mut written = writes(&call.input).filter(|(other, _)| *other == register);
            call.is_required() && written.any(|(_, value)| value == newer || !call.precedes(found))
        };
        let replaced = calls.iter().find(is_replacing).map_or(NEVER, |call| call.invoke);
        rollback::is_rolled_back(self.history, calls, |call| {
            let (_, read) = reads(call).into_iter().find(|(other, _)| *other == register)?;
            (read == newer || read == older && call.complete < replaced).then_some(read == newer)
        })
    }

    /// Formats and marks a value for comparison with `other`.
    fn show(&self, shown: Value, other: Value) -> String {
        sentence::value(&value_beside(&self.values, shown, [other]))
    }
}

/// Whether all writes of one value had completed before the first write of the other began.
fn is_newer(calls: &[Transaction], newer: (u32, Value), older: (u32, Value)) -> bool {
    let writers = |write| {
        calls
            .iter()
            .filter(move |call| writes(&call.input).any(|it| it == write))
    };
    let first = writers(newer).next();
    first.is_some_and(|first| writers(older).all(|call| call.precedes(first)))
}
