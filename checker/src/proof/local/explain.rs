//! Describes a local counterexample: the possible states, the updates that were pending since then, and the
//! operations that fit none of these states.

use super::LocalProof;
use crate::proof::focus::Focus;
use crate::proof::format::{Subject, VALUE_CHARS_MAX};
use crate::proof::parts;
use crate::proof::shrink::relaxation;
use crate::verdict::kind::kinds;
use crate::verdict::sentence::{lower_first, response, unmarked};
use crate::{CallOf, PossibleStates, Reason, ReasonKind, SequentialSpec, Violation};
use history::text::listed;
use std::time::Duration;

/// A sentence that would exceed this length omits the pending updates.
const CHARS_MAX: usize = 110;
/// Maximum number of states that a sentence lists. Above that, it gives only their count.
const STATES_NAMED_MAX: usize = 3;
/// Maximum number of updates that a sentence lists. Above that, it gives only their count.
const UPDATES_NAMED_MAX: usize = 2;

/// Explains a local counterexample. `took` is the time that it took to find.
pub(in crate::proof) fn explain<S: SequentialSpec + ?Sized>(
    spec: &S,
    subject: &Subject<'_>,
    calls: &[CallOf<S>],
    proof: LocalProof<S::State>,
    took: Duration,
) -> Violation {
    let case = Case {
        spec,
        subject,
        calls,
        proof: &proof,
    };
    let known = format!("{} {} {}", case.moment(), case.name(), case.states());
    let (updates, result) = (case.updates(), case.result());
    let whole = format!("{known}; since then {updates}; {result}.");
    let is_short = unmarked(&whole).chars().count() <= CHARS_MAX;
    let sentence = if is_short {
        whole
    } else {
        format!("{known}; {result}.")
    };
    let justification = case.justification();
    let core = proof.core.iter().enumerate();
    let described = core.map(|(index, call)| subject.describe_call(spec, index, case.call(*call)));
    let mut detail: Vec<String> = described.collect();
    if !is_short {
        detail.push(format!("Since then {}.", unmarked(&updates)));
    }
    detail.push(justification.clone());
    let core: Vec<u32> = proof.core.iter().map(|index| case.call(*index).number).collect();
    let mut violation = parts::violation(
        subject.key,
        kinds::IMPOSSIBLE_RESPONSE.code,
        &sentence,
        &core,
        calls.len(),
    );
    violation.detail = detail;
    violation.reasons = vec![case.reason(&known)];
    violation.weakened = relaxation(spec, calls, &proof.core);
    violation.shrink.steps.dedup();
    violation.shrink.checks = proof.checks;
    violation.shrink.took = took;
    violation.shrink.minimal = false;
    violation.shrink.verified = true;
    violation.possible = Some(case.possible(justification));
    violation
}

struct Case<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    subject: &'a Subject<'a>,
    calls: &'a [CallOf<S>],
    proof: &'a LocalProof<S::State>,
}

impl<S: SequentialSpec + ?Sized> Case<'_, S> {
    fn call(&self, index: u32) -> &CallOf<S> {
        &self.calls[index as usize]
    }

    /// The name of the object within a sentence.
    fn name(&self) -> String {
        match self.subject.name.strip_prefix("The ") {
            Some(name) => format!("the {name}"),
            None => self.subject.name.clone(),
        }
    }

    /// Time of the moment in nanoseconds, if the history has times.
    fn time_ns(&self) -> Option<u64> {
        let event = self.proof.event;
        let mut calls = self.calls.iter();
        let call = calls.find(|call| call.invoke == event || call.complete == event)?;
        let (start_ns, end_ns) = self.subject.times_ns(call.number)?;
        Some(if call.invoke == event { start_ns } else { end_ns })
    }

    /// The moment, at the beginning of a sentence: "At 9.59 ms".
    fn moment(&self) -> String {
        if let Some(lines) = self.subject.history.map(|history| &history.lines)
            && let (None, Some(position)) = (self.time_ns(), lines.position(self.proof.event))
        {
            return format!("Before {}", lines.cite(position));
        }
        let completed = self.calls.iter().filter(|call| call.complete < self.proof.event);
        match (self.time_ns(), completed.count()) {
            (Some(time_ns), _) => format!("At {}", timestamp(time_ns)),
            (None, 0) => "At first".to_owned(),
            (None, 1) => "After 1 operation".to_owned(),
            (None, count) => format!("After {count} operations"),
        }
    }

    /// The states as sorted text; empty if any state cannot be printed.
    fn state_texts(&self) -> Vec<String> {
        let texts = self.proof.states.iter().map(|state| self.spec.show_state(state));
        let texts: Option<Vec<String>> = texts.map(|text| Some(unmarked(&text?))).collect();
        let mut texts = texts.unwrap_or_default();
        texts.sort_unstable();
        texts.dedup();
        let last = self
            .proof
            .core
            .last()
            .map(|index| self.spec.show_input(&self.call(*index).input));
        let focus = Focus::on(&unmarked(&last.unwrap_or_default()));
        let others = texts.iter().take(PossibleStates::LISTED_MAX).map(String::as_str);
        texts
            .iter()
            .map(|text| focus.show(text, others.clone(), VALUE_CHARS_MAX))
            .collect()
    }

    /// The possible states after the name of the object: "was certainly 1 or 4".
    fn states(&self) -> String {
        let shown: Vec<String> = self.state_texts().iter().map(|text| response(text)).collect();
        match (shown.as_slice(), self.proof.states.len()) {
            ([], 1) => "could be in one state only".to_owned(),
            (texts, count) if texts.is_empty() || texts.len() > STATES_NAMED_MAX => {
                format!("was in one of {count} states")
            }
            (texts, _) => format!("was certainly {}", listed(texts, "or")),
        }
    }

    /// Describes the pending updates, with a verb: "only write(3) was under way".
    fn updates(&self) -> String {
        let updates = &self.proof.updates;
        let shown = updates
            .iter()
            .take(UPDATES_NAMED_MAX)
            .map(|index| self.spec.show_input(&self.call(*index).input));
        let shown: Vec<String> = shown.collect();
        match (shown.as_slice(), updates.len()) {
            ([], _) => "nothing else was under way".to_owned(),
            ([one], _) => format!("only {one} was under way"),
            (all, count) if all.len() == count => format!("only {} were under way", all.join(" and ")),
            (_, count) => format!("{count} other updates were under way"),
        }
    }

    /// The responses that fit none of the states: "client 3 read 2".
    fn result(&self) -> String {
        let [index] = self.proof.core.as_slice() else {
            let count = self.proof.core.len();
            return format!("no order of {count} later operations explains their responses");
        };
        let call = self.call(*index);
        let input = self.spec.show_input(&call.input);
        let output = call
            .output
            .as_ref()
            .map_or_else(String::new, |output| response(&self.spec.show_output(output)));
        match (self.subject.client(call.number), input.as_str()) {
            (Some(client), "read") => format!("client {client} read {output}"),
            (Some(client), _) => format!("{input} by client {client} returned {output}"),
            (None, _) => format!("{input} returned {output}"),
        }
    }

    /// The only reason, an edge from the first operation to itself. `known` describes the possible states.
    fn reason(&self, known: &str) -> Reason {
        let labels = Vec::from_iter((0..self.proof.core.len()).map(parts::letter));
        let outputs = self
            .proof
            .core
            .iter()
            .filter_map(|index| self.call(*index).output.as_ref());
        let outputs = Vec::from_iter(outputs.map(|output| response(&self.spec.show_output(output))));
        let claim = format!(
            "{} cannot return {}",
            listed(&labels, "and"),
            listed(&outputs, "and")
        );
        let known = lower_first(known);
        let sentence = format!("{claim}: {known}.");
        parts::reason(0, 0, ReasonKind::Value, &sentence, &claim)
    }

    /// A sentence that explains why no other state was possible.
    fn justification(&self) -> String {
        let (event, since) = (self.proof.event, self.proof.since);
        let is_counted = |call: &&CallOf<S>| call.invoke < event && call.complete >= since;
        let count = self.calls.iter().filter(is_counted).count();
        match since {
            0 => {
                format!("No legal order of the {count} operations before that moment leads to another state.")
            }
            _ => format!(
                "No legal order of the last {count} operations before that moment leads to another state, \
                 whatever happened earlier."
            ),
        }
    }

    fn possible(&self, sentence: String) -> PossibleStates {
        let mut states = self.state_texts();
        states.truncate(PossibleStates::LISTED_MAX);
        let updates = self.proof.updates.iter();
        PossibleStates {
            event: self.proof.event,
            at_ns: self.time_ns(),
            states,
            count: self.proof.states.len(),
            updates: updates.map(|index| self.call(*index).number).collect(),
            since: self.proof.since,
            sentence,
        }
    }
}

/// A time since the start of the run, short enough for a headline: `9.59 ms`, `31.406 s`.
fn timestamp(time_ns: u64) -> String {
    match time_ns {
        0..1_000_000 => format!("{:.2} µs", time_ns as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.2} ms", time_ns as f64 / 1e6),
        _ => history::text::moment(time_ns),
    }
}
