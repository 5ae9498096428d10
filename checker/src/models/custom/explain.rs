//! Explains a violation of a custom model by its states: the first operation that no order explains, the states
//! that it may have met, and the operations that led to them.

use super::allowed::{self, Allowed};
use super::memo::StateSet;
use super::object::MachineObject;
use super::refusal::{self, MachineCall, Refusal};
use crate::objects::object::Object;
use crate::proof::focus::Focus;
use crate::proof::format::Subject;
use crate::proof::parts::{self, letter};
use crate::proof::shrink::relaxation;
use crate::search::calls::select;
use crate::verdict::kind::kinds;
use crate::verdict::sentence::{self, unmarked};
use crate::{
    Budget, Explanation, Frontier, Limit, PossibleStates, Reason, ReasonKind, SequentialSpec, ShrinkEnd,
    Violation,
};
use history::text::{beside, count, counted};
use std::collections::BTreeSet;
use std::time::Instant;

/// Numbers of the last changes of the state that are shown: usually, and after a state that fits the result.
const CHANGES_SHOWN: usize = 3;
const CHANGES_SHOWN_MAX: usize = 4;
/// Maximum number of operations that are shown because they have seen the effect of the refused one.
const LATER_SHOWN_MAX: usize = 3;
/// Maximum number of possible states that each get a sentence.
const STATES_DESCRIBED_MAX: usize = 3;
/// Maximum number of earlier states in which the refused result is tried.
const EARLIER_STATES_MAX: usize = 200;
const VALUE_CHARS_MAX: usize = 80;
const HEADLINE_VALUE_CHARS_MAX: usize = 40;

pub fn explain(
    machine: &MachineObject<'_>,
    subject: &Subject<'_>,
    calls: &[MachineCall],
    suspects: &[u32],
    budget: &Budget,
) -> Violation {
    let began = Instant::now();
    let case = refusal::find(machine, calls, budget).and_then(|it| Case::new(machine, subject, it));
    let mut violation = match case {
        Some(case) => case.as_stale_read(calls, budget).unwrap_or(case).violation(calls),
        None => unexplained(machine, subject, &select(calls, suspects), calls.len(), budget),
    };
    let is_member = |call: &MachineCall| violation.core.iter().any(|it| it.operation == call.number);
    let members = (0u32..).zip(calls).filter(|(_, call)| is_member(call));
    let members: Vec<u32> = members.map(|(index, _)| index).collect();
    violation.weakened = relaxation(machine, calls, &members);
    violation.shrink.steps.dedup();
    violation.shrink.minimal = false;
    violation.shrink.took = began.elapsed();
    violation
}

/// The suspects of the search, if a limit has prevented an explanation.
fn unexplained(
    machine: &MachineObject<'_>,
    subject: &Subject<'_>,
    suspects: &[MachineCall],
    from: usize,
    budget: &Budget,
) -> Violation {
    let numbers: BTreeSet<u32> = suspects.iter().map(|call| call.number).collect();
    let numbers = Vec::from_iter(numbers);
    let Explanation { code, sentence, .. } = Explanation::general(&subject.name, numbers.len());
    let mut violation = parts::violation(subject.key, code, &sentence, &numbers, from);
    let end = if machine.reached_limit() == Limit::Memory {
        ShrinkEnd::Memory
    } else if budget.is_late() || machine.is_late() {
        ShrinkEnd::Time
    } else {
        ShrinkEnd::Steps
    };
    violation.shrink.ended_early = Some(end);
    violation
}

struct Case<'a, 'h> {
    machine: &'a MachineObject<'h>,
    subject: &'a Subject<'a>,
    refusal: Refusal,
    /// The state before each call of the order, and after the last.
    path: Vec<StateSet>,
    /// The possible states as JSON, beginning with the end of `path`.
    states: Vec<String>,
    /// The position in the order of the call that ended the last state which fits the refused result.
    outdated_by: Option<usize>,
}

impl<'a, 'h> Case<'a, 'h> {
    fn new(machine: &'a MachineObject<'h>, subject: &'a Subject<'a>, refusal: Refusal) -> Option<Self> {
        let step =
            |state: &StateSet, call: &MachineCall| machine.step(state, &call.input, call.output.as_ref());
        let mut path = vec![machine.initial()];
        for call in &refusal.order {
            path.push(step(path.last()?, call)?);
        }
        let sets = path.last().into_iter().chain(refusal.states.iter().flatten());
        let states: indexmap::IndexSet<_> = sets.flat_map(|set| machine.states(set)).collect();
        let outdated_by = machine.within(EARLIER_STATES_MAX, || {
            let mut changes = changes(&path).rev().take(EARLIER_STATES_MAX);
            changes.find(|position| step(&path[*position], &refusal.call).is_some())
        });
        Some(Case {
            machine,
            subject,
            refusal,
            path,
            states: states.iter().map(|state| state.to_string()).collect(),
            outdated_by,
        })
    }

    /// The case with another order, if the refused call is a read that fits a state of that order alone.
    fn as_stale_read(&self, calls: &[MachineCall], budget: &Budget) -> Option<Self> {
        let read = &self.refusal.call;
        if self.outdated_by.is_some() || !self.machine.is_pure(&read.input, None) {
            return None;
        }
        let refusal = Refusal {
            order: refusal::order_through_result(self.machine, calls, read, budget)?,
            later: Vec::new(),
            ..self.refusal.clone()
        };
        Case::new(self.machine, self.subject, refusal)
    }

    /// The first call from `outdated_by` on that had completed when the refused call began.
    fn witness(&self) -> Option<usize> {
        let mut positions = self.outdated_by?..self.refusal.order.len();
        positions.find(|position| self.refusal.order[*position].precedes(&self.refusal.call))
    }

    /// The positions in the order of the calls to show. Most calls that change nothing would only distract.
    fn shown_positions(&self) -> BTreeSet<usize> {
        let last_changes = changes(&self.path).rev();
        let Some(outdated_by) = self.outdated_by else {
            let last = self.refusal.order.len().checked_sub(1);
            return last_changes.take(CHANGES_SHOWN).chain(last).collect();
        };
        let origin = last_changes.clone().find(|position| *position < outdated_by);
        let since = last_changes.take_while(|position| *position > outdated_by);
        let since = since.take(CHANGES_SHOWN_MAX);
        since
            .chain([outdated_by])
            .chain(origin)
            .chain(self.witness())
            .collect()
    }

    fn violation(&self, calls: &[MachineCall]) -> Violation {
        let (refused, positions) = (&self.refusal.call, self.shown_positions());
        let is_read = self.machine.is_pure(&refused.input, None);
        let later = self
            .refusal
            .later
            .iter()
            .filter(|it| it.is_required() && !is_read);
        let earlier = positions.iter().map(|position| &self.refusal.order[*position]);
        let members = earlier.chain([refused]).chain(later.take(LATER_SHOWN_MAX));
        let mut core: Vec<u32> = members.map(|call| call.number).collect();
        core.sort_unstable();
        let index = |call: &MachineCall| core.partition_point(|number| *number < call.number);

        let described = self.states.iter().take(STATES_DESCRIBED_MAX);
        let allowed = Vec::from_iter(described.map(|state| allowed::find(self.machine, state, refused)));
        let headline = self.headline(&allowed[0]);
        let mut violation = parts::violation(
            self.subject.key,
            kinds::GENERAL.code,
            &headline,
            &core,
            calls.len(),
        );
        let members = calls
            .iter()
            .filter(|call| core.binary_search(&call.number).is_ok());
        let describe = |call| self.subject.describe_call(self.machine, index(call), call);
        violation.detail = members.map(describe).collect();
        violation.reasons = self.refusal_reasons(index(refused), &allowed);
        violation.reasons.extend(self.earlier_state_reasons(&index));
        violation.frontier = Some(self.frontier(&positions, &allowed[0], &index));
        violation.possible = Some(self.possible(calls, index(refused)));
        violation
    }

    fn output(&self) -> String {
        let output = self.refusal.call.output.unwrap_or(history::Value::NULL);
        self.machine.history.values.json(output).into_owned()
    }

    fn state_text(&self, set: &StateSet) -> String {
        self.machine.states(set).join(" or ")
    }

    /// The part of the states that the refused call is about.
    fn focus(&self) -> Focus {
        let output = self.output();
        // A long result is compared with the whole state.
        if output.len() > VALUE_CHARS_MAX {
            return Focus::default();
        }
        let argument = self.machine.history.values.json(self.refusal.call.input.1);
        let Some(position) = self.outdated_by else {
            return Focus::on(&format!("{argument} {output}"));
        };
        let [before, after] = [position, position + 1].map(|it| self.state_text(&self.path[it]));
        Focus::on(&argument).with_change(&before, &after)
    }

    fn has_one_state(&self) -> bool {
        self.states.len() == 1 && self.refusal.states.is_some()
    }

    fn headline(&self, allowed: &Allowed) -> String {
        let short =
            |text: &str, other: &str| sentence::value(&beside(text, [other], HEADLINE_VALUE_CHARS_MAX));
        let has_name = !self.machine.history.keys[self.subject.key as usize].is_null();
        let mut call = self.machine.show_input(&self.refusal.call.input);
        if has_name {
            call = format!("{call} on {}", self.subject.name);
        }
        let (output, state) = (self.output(), &self.states[0]);
        let was = short(&output, state);
        let shown = sentence::value(&self.focus().show(state, [&*output], HEADLINE_VALUE_CHARS_MAX));
        match allowed {
            _ if !self.has_one_state() && self.witness().is_some() => {
                format!("{call} returned {was}, which fits only an earlier state.")
            }
            _ if !self.has_one_state() => format!("{call} returned {was}, which no possible state allows."),
            Allowed::Result(result) => {
                let (was, must) = (short(&output, result), short(result, &output));
                format!("{call} returned {was}, but the model allows {must}.")
            }
            Allowed::Nothing => format!("{call} succeeded, but the model refuses it in the state {shown}."),
            Allowed::Effect(_) | Allowed::Unknown => {
                format!("{call} returned {was}, which the model refuses in the state {shown}.")
            }
        }
    }

    /// The possible states, each with what the model allows there. `refused` is the index in the core.
    fn refusal_reasons(&self, refused: usize, allowed: &[Allowed]) -> Vec<Reason> {
        let (label, output) = (letter(refused), self.output());
        let first = format!("{label} is the first operation that no order explains.");
        let mut sentences = vec![match (&self.refusal.states, self.states.len()) {
            (Some(_), 1) => format!("{first} Only one state was possible before it."),
            (Some(_), states) if states <= allowed.len() => {
                format!("{first} {} states were possible before it.", count(states))
            }
            (Some(_), states) => {
                format!(
                    "{first} {} states were possible before it; the first {STATES_DESCRIBED_MAX} follow.",
                    count(states)
                )
            }
            (None, _) => format!("{first} This is one of the states that were possible before it."),
        }];
        for (state, allowed) in self.states.iter().zip(allowed) {
            let others = self.states.iter().take(STATES_DESCRIBED_MAX).chain([&output]);
            let shown = sentence::value(&self.focus().show(
                state,
                others.map(String::as_str),
                VALUE_CHARS_MAX,
            ));
            let refuses = format!(
                "the model refuses {label}'s result {}",
                marked(&output, [&**state])
            );
            let clause = match allowed {
                Allowed::Result(result) if result == state => format!("{label} may return this state"),
                Allowed::Result(result) => format!("{label} may return {}", marked(result, [&*output])),
                Allowed::Nothing => format!("the model refuses {label}, whatever it returns"),
                Allowed::Effect(next) if next != state => {
                    format!("{refuses}; {label} would lead to {}", marked(next, [&**state]))
                }
                Allowed::Effect(_) | Allowed::Unknown => refuses,
            };
            sentences.push(format!("In the state {shown}, {clause}."));
        }
        let short = format!("no order explains {label}");
        let reason = |text: &String| parts::reason(refused, refused, ReasonKind::Value, text, &short);
        sentences.iter().map(reason).collect()
    }

    /// The earlier state that fits the result, and why the call cannot have met it. `index` is a call's index in
    /// the core.
    fn earlier_state_reasons(&self, index: &dyn Fn(&MachineCall) -> usize) -> Vec<Reason> {
        let Some(position) = self.outdated_by else {
            return Vec::new();
        };
        let (refused, update) = (&self.refusal.call, &self.refusal.order[position]);
        let (label, update_label) = (letter(index(refused)), letter(index(update)));
        let state = self.state_text(&self.path[position]);
        let state = sentence::value(&self.focus().show(&state, [&*self.states[0]], VALUE_CHARS_MAX));
        let mut text = format!("{label}'s result fits the earlier state {state}, before {update_label}.");
        let witness = self.witness().map(|position| &self.refusal.order[position]);
        match witness {
            Some(witness) if witness.number == update.number => {}
            Some(witness) => {
                text += &format!(
                    " {update_label} comes before {} in this order.",
                    letter(index(witness))
                )
            }
            None => text += &format!(" But with {label} there, no order explains the other results."),
        }
        let short = format!("{label} fits the state before {update_label}");
        let fits = parts::reason(index(refused), index(update), ReasonKind::Value, &text, &short);
        let numbered = |call: &MachineCall| (index(call), call.number);
        let real_time = witness.map(|it| parts::by_real_time(self.subject, numbered(it), numbered(refused)));
        [fits].into_iter().chain(real_time).collect()
    }

    fn frontier(
        &self,
        positions: &BTreeSet<usize>,
        allowed: &Allowed,
        index: &dyn Fn(&MachineCall) -> usize,
    ) -> Frontier {
        let order = Vec::from_iter(
            positions
                .iter()
                .map(|position| index(&self.refusal.order[*position])),
        );
        let state_after = |position: &usize| {
            let [before, after] = [*position, position + 1].map(|it| self.state_text(&self.path[it]));
            let state = beside(&after, [&*before], VALUE_CHARS_MAX);
            let previous = positions.range(..position).next_back();
            let between = previous.map(|previous| changes(&self.path[previous + 1..=*position]).count());
            Some(match between {
                None | Some(0) => state,
                Some(omitted) => format!("{state} ({} omitted before it)", counted(omitted, "change")),
            })
        };
        let (refused, output) = (index(&self.refusal.call), self.output());
        let longer = [&order[..], &[refused]].concat();
        let next = match allowed {
            Allowed::Nothing => parts::wrong_response(&longer, refused, None, None),
            _ => parts::wrong_response(&longer, refused, None, Some(&marked(&output, [&*self.states[0]]))),
        };
        Frontier {
            order,
            states: positions.iter().map(state_after).collect(),
            next: vec![next],
        }
    }

    fn possible(&self, calls: &[MachineCall], refused: usize) -> PossibleStates {
        let call = &self.refusal.call;
        let label = unmarked(&letter(refused));
        let sentence = match calls.iter().filter(|it| it.complete < call.complete).count() {
            0 | 1 => format!("The history is legal until {label} completes."),
            earlier => format!(
                "The history is legal until {label} completes, after {} operations.",
                count(earlier)
            ),
        };
        let listed = self.states.iter().take(PossibleStates::LISTED_MAX);
        let show = |state: &String| {
            self.focus()
                .show(state, listed.clone().map(String::as_str), VALUE_CHARS_MAX)
        };
        PossibleStates {
            event: call.complete,
            at_ns: self.subject.times_ns(call.number).map(|(_, end_ns)| end_ns),
            states: listed.clone().map(show).collect(),
            count: self.states.len(),
            updates: Vec::new(),
            since: 0,
            sentence,
        }
    }
}

/// The positions of the calls that change the state, given the states around them.
fn changes(path: &[StateSet]) -> impl DoubleEndedIterator<Item = usize> + Clone {
    (0..path.len() - 1).filter(|position| path[*position] != path[position + 1])
}

/// A value for a sentence. A long value is shortened so that its difference from `others` stays visible.
fn marked<'t>(json: &str, others: impl IntoIterator<Item = &'t str>) -> String {
    sentence::value(&beside(json, others, VALUE_CHARS_MAX))
}
