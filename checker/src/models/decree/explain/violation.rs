//! Explains each kind of contradiction: the core, the reasons that form a cycle, and where each order
//! breaks. Letters A and B are the operations of the core in the order of their invocations.

use super::Case;
use crate::models::decree::Op;
use crate::models::decree::definition::kinds;
use crate::proof::format::{gap, value_beside};
use crate::proof::parts::{self, letter};
use crate::verdict::sentence::{self, lower_first, unmarked};
use crate::{BrokenOrder, CoreOperation, Kind, ReasonKind, SequentialSpec, Violation};
use history::{Operation, Outcome, Value};

const PROPOSED_FIRST: &str = "A value must be proposed before it is decided.";

impl Case<'_> {
    pub(super) fn null_response(&self, proposal: u32) -> Violation {
        let proposed = self.show(self.operation(proposal).input);
        let name = lower_first(&self.subject.name);
        let sentence = format!("A proposal of {proposed} to {name} returned no value.");
        let rule = "A proposal returns the decision.";
        let violation = self.violation(kinds::NULL_ANSWER, &sentence, rule, &[proposal]);
        let reason = "returned no value, but a proposal returns the decision";
        self.alone(violation, reason, "a proposal returns the decision")
    }

    /// An operation returned a value that no client had proposed.
    pub(super) fn unproposed(&self, response: u32) -> Violation {
        let decided = self.show(self.operation(response).output);
        let name = &self.subject.name;
        let sentence = format!("{name} was decided as {decided}, which no client had proposed.");
        let violation = self.violation(kinds::UNPROPOSED, &sentence, PROPOSED_FIRST, &[response]);
        let reason = format!("returned {decided}, which no client had proposed");
        self.alone(violation, &reason, "no client had proposed it")
    }

    /// An operation returned a value that only a failed proposal had proposed.
    pub(super) fn failed_took_effect(&self, failed: u32, response: u32) -> Violation {
        let value = self.operation(response).output;
        let (name, decided) = (&self.subject.name, self.show(value));
        let sentence = format!("{name} was decided as {decided}, whose proposal had failed.");
        let rule = "An operation that failed has no effect.";
        let mut violation = self.violation(kinds::FAILED_TOOK_EFFECT, &sentence, rule, &[failed, response]);
        let [proposal, reader] = if failed < response { [0, 1] } else { [1, 0] };
        let (a, b) = (letter(proposal), letter(reader));
        let no_effect = format!("{a} failed, so it never took effect");
        let never = format!("{a} cannot come before {b}: {no_effect}.");
        let only = format!("{b} returned {decided}, which only {a} proposed.");
        violation.reasons = vec![
            parts::by_value(proposal, reader, &only),
            parts::reason(reader, proposal, ReasonKind::Value, &never, &no_effect),
        ];
        let why = format!("its only proposal, {a}, failed");
        violation.orders = vec![self.impossible_response(&[reader], reader, value, &why)];
        violation
    }

    /// An operation returned a value before the first proposal of it began.
    pub(super) fn proposed_later(&self, response: u32, proposals: &[u32]) -> Violation {
        let value = self.operation(response).output;
        let (name, decided) = (&self.subject.name, self.show(value));
        let sentence = format!("{name} was decided as {decided} before any client proposed it.");
        let numbers = [&[response], proposals].concat();
        let mut violation = self.violation(kinds::PROPOSED_LATER, &sentence, PROPOSED_FIRST, &numbers);
        for proposal in &mut violation.core[1..] {
            proposal.answer_counts = false;
        }
        let (a, b) = (letter(0), letter(1));
        let why = format!("{a} returned {decided}, which {b} was the first to propose.");
        violation.reasons = vec![
            parts::by_real_time(&self.subject, (0, response), (1, proposals[0])),
            parts::by_value(1, 0, &why),
        ];
        let why = format!("{b} had not begun");
        violation.orders = vec![self.impossible_response(&[0, 1], 0, value, &why)];
        violation
    }

    /// Two operations returned different values. The first was invoked before the second.
    pub(super) fn two_decisions(&self, first: u32, second: u32) -> Violation {
        let [a, b] = [first, second].map(|number| self.operation(number).output);
        let in_order = self.operation(first).precedes(self.operation(second));
        let (name, first_shown, second_shown) = (&self.subject.name, self.show(a), self.show(b));
        let sentence = if in_order {
            format!("{name} was decided twice: first as {first_shown}, then as {second_shown}.")
        } else {
            format!("{name} was decided twice: as {first_shown} and as {second_shown}.")
        };
        let rule = "A decree is decided once.";
        let mut violation = self.violation(kinds::TWO_DECISIONS, &sentence, rule, &[first, second]);
        let why = |call: String, number: u32, own: &str, other: &str| {
            if self.returned_own_value(number) {
                format!("{call} returned its own value, so nothing had been decided.")
            } else {
                format!("{call} returned {own}, so {other} had not been decided.")
            }
        };
        violation.reasons = vec![
            if in_order {
                parts::by_real_time(&self.subject, (0, first), (1, second))
            } else {
                parts::by_value(0, 1, &why(letter(0), first, &first_shown, &second_shown))
            },
            parts::by_value(1, 0, &why(letter(1), second, &second_shown, &first_shown)),
        ];
        violation.orders = vec![
            self.wrong_response(&[0, 1], 1, a, b),
            self.wrong_response(&[1, 0], 0, b, a),
        ];
        violation
    }

    /// A read returned null after another operation had returned the decision.
    pub(super) fn undone(&self, response: u32, read: u32) -> Violation {
        let value = self.operation(response).output;
        let sentence = format!(
            "{} was decided as {}, but a read{} later found it undecided.",
            self.subject.name,
            self.show(value),
            gap(self.operation(response), self.operation(read))
        );
        let rule = "A decision is never undone.";
        let mut violation = self.violation(kinds::UNDONE, &sentence, rule, &[response, read]);
        let null = self.show(Value::NULL);
        let why = format!("{} returned {null}, so nothing had been decided.", letter(1));
        violation.reasons = vec![
            parts::by_real_time(&self.subject, (0, response), (1, read)),
            parts::by_value(1, 0, &why),
        ];
        violation.orders = vec![
            self.wrong_response(&[0, 1], 1, value, Value::NULL),
            parts::too_early(&[1, 0], 0, 1),
        ];
        violation
    }

    /// A violation with its core and a sentence about each operation in it, but without reasons and
    /// orders.
    fn violation(&self, kind: Kind, sentence: &str, rule: &str, core: &[u32]) -> Violation {
        let mut core = core.to_vec();
        core.sort_by_key(|number| self.operation(*number).invoke);
        let others = self.operations.iter().filter(|number| !core.contains(number));
        let others = others.map(|number| self.operation(*number));
        let (proposals, reads): (Vec<&Operation>, Vec<&Operation>) =
            others.partition(|other| self.decree.is_propose(other));
        let has_taken_effect = proposals.iter().filter(|other| other.outcome != Outcome::Fail);
        let (key, count) = (self.subject.key, self.operations.len());
        let mut violation = parts::violation(key, kind.code, sentence, &core, count);
        violation.weakened.dropped_reads = reads.len();
        violation.weakened.optional_updates = has_taken_effect.count();
        let described = violation.core.iter().map(|member| self.describe(member));
        violation.detail = described.collect();
        violation.rule = self
            .subject
            .states_rule
            .then(|| crate::verdict::sentence::rule(rule));
        violation
    }

    /// Completes a violation that consists of a single impossible operation. `reason` and `why` are sentence
    /// endings.
    fn alone(&self, mut violation: Violation, reason: &str, why: &str) -> Violation {
        let a = letter(0);
        let (reason, short) = (format!("{a} {reason}."), format!("no order explains {a}"));
        violation.reasons = vec![parts::reason(0, 0, ReasonKind::Value, &reason, &short)];
        let returned = self.operation(violation.core[0].operation).output;
        violation.orders = vec![self.impossible_response(&[0], 0, returned, why)];
        violation
    }

    fn describe(&self, member: &CoreOperation) -> String {
        let operation = self.operation(member.operation);
        let op = if self.decree.is_propose(operation) {
            Op::Propose(operation.input)
        } else {
            Op::Read
        };
        let response = match operation.outcome {
            Outcome::Ok => Some(self.decree.show_output(&operation.output)),
            Outcome::Fail => Some("failure".to_owned()),
            Outcome::Info => None,
        };
        let (label, op) = (member.label, self.decree.show_input(&op));
        let number = member.operation;
        unmarked(&self.subject.describe(label, number, &op, response.as_deref()))
    }

    /// An order that breaks at an operation which returned `was` instead of `must`.
    fn wrong_response(&self, order: &[usize], fails_at: usize, must: Value, was: Value) -> BrokenOrder {
        parts::wrong_response(order, fails_at, Some(&self.show(must)), Some(&self.show(was)))
    }

    /// An order that breaks because the response `was` is impossible, for the reason in `why`.
    fn impossible_response(&self, order: &[usize], fails_at: usize, was: Value, why: &str) -> BrokenOrder {
        let (a, wrong) = (letter(fails_at), self.show(was));
        let sentence = format!("{a} cannot return {wrong} here: {why}.");
        parts::broken_order(order, fails_at, None, Some(&wrong), &sentence)
    }

    /// Formats and marks a value. A long value is shortened so that it still differs from the other values of
    /// the decree.
    fn show(&self, shown: Value) -> String {
        let operations = self.operations.iter().map(|number| self.operation(*number));
        let others = operations.flat_map(|operation| [operation.input, operation.output]);
        sentence::value(&value_beside(&self.history.values, shown, others))
    }
}
